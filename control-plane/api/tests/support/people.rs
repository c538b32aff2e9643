//! Helpers for sign-in and invitation tests.

use hyperverge_test_fixtures::app::{TestApp, TestResponse};
use serde_json::{Value, json};

pub(crate) const NEW_PASSWORD: &str = "another long pass phrase";

pub(crate) async fn sign_in(
    app: &TestApp,
    email: &str,
    password: &str,
    code: &str,
) -> TestResponse {
    let body = json!({ "email": email, "password": password, "code": code });
    app.post("/auth/login", "", body).await
}

/// Extracts the token from a link's URL fragment.
pub(crate) fn token_from_link(link: &Value) -> String {
    link.as_str().unwrap().split_once('#').unwrap().1.to_owned()
}

pub(crate) fn unlinked_user_claims(email: &str, verified: Value) -> Value {
    json!({ "sub": "stranger", "email": email, "email_verified": verified, "groups": ["dev"] })
}
