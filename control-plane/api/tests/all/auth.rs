//! Tests for registration, sign-in, token refresh and sign-out.

use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_store::users;
use hyperverge_test_fixtures::app::{PASSWORD, TestApp};
use serde_json::{Value, json};

fn credentials(email: &str) -> Value {
    json!({ "email": email, "password": PASSWORD })
}

#[tokio::test]
async fn only_first_registration_succeeds_and_becomes_owner() {
    let app = TestApp::new().await;
    let app = &app;
    let mut responses = Vec::new();
    let attempts = (0..5).map(async |n| {
        let body = credentials(&format!("User{n}@Example.com"));
        app.post("/api/v1/auth/register", "", body).await
    });
    responses.extend(futures_util::future::join_all(attempts).await);
    let successful_responses: Vec<_> =
        responses.iter().filter(|response| response.status == 201).collect();
    assert_eq!(successful_responses.len(), 1, "{responses:?}");
    assert!(responses.iter().all(|response| [201, 403].contains(&response.status.as_u16())));
    let owner = successful_responses[0].json();
    assert_eq!(owner["role"], "owner");
    let email = owner["email"].as_str().unwrap();
    assert_eq!(email, email.to_lowercase());

    let rejection =
        app.post("/auth/register", "", credentials("late@example.com")).await.assert_status(403);
    assert_eq!(rejection.json()["type"], "urn:hyperverge:problem:forbidden");
    let tokens = app.login(email).await;
    assert_eq!(tokens["expires_in"], 900);
    assert_eq!(tokens["token_type"], "Bearer");
    assert_eq!(tokens["token"], tokens["access_token"]);
}

#[tokio::test]
async fn invalid_registration_reports_field_errors() {
    let app = TestApp::new().await;
    let body = json!({ "email": "nobody", "password": "short" });
    app.post("/auth/register", "", body)
        .await
        .assert_status(422)
        .assert_field_error("email")
        .assert_field_error("password");
    let body = json!({ "email": "a@example.com", "password": "x".repeat(1025) });
    app.post("/auth/register", "", body).await.assert_status(422).assert_field_error("password");
    let body = json!({ "email": "a@example.com", "pasword": PASSWORD });
    app.post("/auth/register", "", body).await.assert_status(422).assert_field_error("pasword");
    let body = json!({ "email": "a@example.com" });
    app.post("/auth/register", "", body).await.assert_status(422).assert_field_error("password");
    app.post("/auth/register", "", credentials("a@example.com")).await.assert_status(201);
}

#[tokio::test]
async fn failed_logins_are_throttled_and_hide_account_existence() {
    let app = TestApp::new().await;
    app.post("/auth/register", "", credentials("ann@example.com")).await.assert_status(201);
    let wrong_password = json!({ "email": "ann@example.com", "password": "something else" });
    let unknown_user = json!({ "email": "bob@example.com", "password": "something else" });
    let wrong_password_error =
        app.post("/auth/login", "", wrong_password.clone()).await.assert_status(401).json();
    let throttled_response = app.post("/auth/login", "", wrong_password).await.assert_status(429);
    assert!(throttled_response.headers.contains_key("retry-after"));
    let unknown_user_error =
        app.post("/auth/login", "", unknown_user).await.assert_status(401).json();
    assert_eq!(wrong_password_error["detail"], unknown_user_error["detail"]);
}

#[tokio::test]
async fn refresh_token_reuse_revokes_session() {
    let app = TestApp::new().await;
    app.post("/auth/register", "", credentials("ann@example.com")).await.assert_status(201);
    let original_tokens = app.login("ann@example.com").await;
    let refresh = async |tokens: &Value| {
        let body = json!({ "refresh_token": tokens["refresh_token"] });
        app.post("/auth/refresh", "", body).await
    };
    let refreshed_tokens = refresh(&original_tokens).await.assert_status(200).json();
    let access_token = refreshed_tokens["access_token"].as_str().unwrap();
    let other_session = app.login("ann@example.com").await;

    refresh(&original_tokens).await.assert_status(401);
    refresh(&refreshed_tokens).await.assert_status(401);
    app.post("/auth/logout", access_token, Value::Null).await.assert_status(401);
    refresh(&other_session).await.assert_status(200);
    let garbage = json!({ "refresh_token": "hvr1_nonsense" });
    app.post("/auth/refresh", "", garbage).await.assert_status(401);
}

#[tokio::test]
async fn logout_and_role_change_revoke_tokens_immediately() {
    let app = TestApp::new().await;
    let account = app
        .post("/auth/register", "", credentials("ann@example.com"))
        .await
        .assert_status(201)
        .json();
    let tokens = app.login("ann@example.com").await;
    let access_token = tokens["access_token"].as_str().unwrap();
    app.post("/auth/logout", access_token, Value::Null).await.assert_status(204);
    app.post("/auth/logout", access_token, Value::Null).await.assert_status(401);
    let body = json!({ "refresh_token": tokens["refresh_token"] });
    app.post("/auth/refresh", "", body).await.assert_status(401);

    let tokens = app.login("ann@example.com").await;
    let id = |name: &str| account[name].as_str().unwrap().parse().unwrap();
    let mut tx = app.shared.store.begin().await.unwrap();
    let organisation = OrganisationId::from_uuid(id("organisation_id"));
    let user = UserId::from_uuid(id("id"));
    let role_change = users::change_role(&mut tx, organisation, user, Role::Viewer);
    assert!(role_change.await.unwrap());
    tx.commit().await.unwrap();
    let access_token = tokens["access_token"].as_str().unwrap();
    app.post("/auth/logout", access_token, Value::Null).await.assert_status(401);
    let body = json!({ "refresh_token": tokens["refresh_token"] });
    app.post("/auth/refresh", "", body).await.assert_status(401);
}
