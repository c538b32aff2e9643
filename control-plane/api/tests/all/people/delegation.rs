//! Tests that credentials which are created with an API token end with that token.

use crate::support::provider::SsoFixture;
use http::Method;
use hyperverge_control_base::clock;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::tokens;
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

fn secret(token: &Value) -> &str {
    token["token"].as_str().expect("a token")
}

fn path(token: &Value) -> String {
    format!("/api/v1/api-tokens/{}", token["id"].as_str().expect("an ID"))
}

#[tokio::test]
async fn credentials_end_with_the_token_that_created_them() {
    on_both_databases(async |store| {
        let fixture = SsoFixture::new(TestApp::with_store(store)).await;
        let SsoFixture { app, owner_token: owner, organisation, .. } = &fixture;
        let create = async |path: &str, bearer: &str, body: Value| {
            app.post(&format!("/api/v1/{path}"), bearer, body).await.assert_status(201).json()
        };
        let create_token = async |bearer: &str, hours: Option<i64>| {
            let expires_at = hours.map(|hours| clock::wall() + TimeDelta::from_hours(hours));
            let expires_at = expires_at.map(hyperverge_api_types::Timestamp::from);
            let body = json!({ "name": "ci", "role": "admin", "expires_at": expires_at });
            create("api-tokens", bearer, body).await
        };
        let take_over = async |bearer: &str, token: &Value| {
            let path = format!("{}/take-over", path(token));
            app.post(&path, bearer, Value::Null).await.assert_status(204);
        };

        let (_, email) = app.create_user(*organisation, Role::Admin).await;
        let session = app.login(&email).await;
        let leaked = create_token(session["access_token"].as_str().unwrap(), Some(1)).await;
        let child = create_token(secret(&leaked), None).await;
        let grandchild = create_token(secret(&child), Some(2)).await;
        let kept = create_token(secret(&child), None).await;
        let body = json!({ "email": "eve@example.com", "role": "admin" });
        let invitation = create("people", secret(&grandchild), body).await;
        let body = json!({ "region": "east", "expires_in": "2h" });
        let enrolment = create("enrollment-tokens", secret(&grandchild), body).await;
        for credential in [&child, &grandchild, &invitation, &enrolment] {
            assert_eq!(credential["expires_at"], leaked["expires_at"]);
        }

        // Only a signed-in user can make a token independent.
        take_over(secret(&grandchild), &grandchild).await;
        take_over(owner, &kept).await;
        take_over(owner, &leaked).await;
        app.request(Method::DELETE, &path(&leaked), owner, Value::Null).await.assert_status(204);

        for (token, role) in [(&leaked, ""), (&child, ""), (&grandchild, ""), (&kept, "admin")] {
            assert_eq!(fixture.role(secret(token)).await, role);
        }
        assert_eq!(app.get("/api/v1/people", owner).await.json()["invited"], json!([]));
        let mut tx = app.shared.store.read().await.unwrap();
        let now = tx.now().await.unwrap();
        assert_eq!(tokens::count_usable(&mut tx, *organisation, now).await.unwrap(), 0);
    })
    .await;
}
