//! Tests for mapping SSO identities to accounts.

use crate::support::people::sign_in;
use crate::support::provider::{OWNER_EMAIL, SsoFixture, user_claims};
use http::Method;
use hyperverge_control_core::people::Role;
use hyperverge_test_fixtures::app::{PASSWORD, TestApp};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

#[tokio::test]
async fn user_or_admin_can_link_sso_identity() {
    on_both_databases(async |store| {
        let fixture = SsoFixture::new(TestApp::with_store(store)).await;
        let app = &fixture.app;
        let owner = &fixture.owner_token;
        let link_response = app
            .post("/api/v1/me/provider", owner, json!({ "password": PASSWORD }))
            .await
            .assert_status(200);
        fixture.set_claims(json!({ "sub": "boss", "groups": [] }));
        fixture
            .complete_sign_in(link_response.json()["url"].as_str().unwrap(), &link_response.headers)
            .await
            .unwrap();
        let session = fixture.sign_in(json!({ "sub": "boss" })).await.unwrap();
        assert_eq!(fixture.role(&session).await, "owner");

        let (_, email) = app.create_user(fixture.organisation, Role::Viewer).await;
        let path = format!("{}/provider", fixture.user_path(&email).await);
        app.request(Method::PUT, &path, owner, json!({ "subject": "boss" }))
            .await
            .assert_status(422)
            .assert_field_error("subject");
        app.request(Method::PUT, &path, owner, json!({ "subject": " 17 " }))
            .await
            .assert_status(204);
        let session = fixture.sign_in(json!({ "sub": "17", "groups": ["dev"] })).await.unwrap();
        let me = app.get("/api/v1/me", &session).await.json();
        assert_eq!(
            (&me["email"], &me["role"], &me["linked"]),
            (&json!(email), &json!("editor"), &json!(true))
        );

        let owner_path = format!("{}/provider", fixture.user_path(OWNER_EMAIL).await);
        let token = fixture.create_api_token(owner, "owner").await;
        app.request(Method::PUT, &owner_path, &token, json!({ "subject": "thief" }))
            .await
            .assert_status(403);
    })
    .await;
}

#[tokio::test]
async fn email_change_at_sso_provider_keeps_same_account() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    fixture.sign_in(user_claims("ann", &["dev"])).await.unwrap();
    let original_user = fixture.get_user("ann@example.com").await;
    let mut new_claims = user_claims("ann.new", &["dev"]);
    new_claims["sub"] = json!("ann");
    fixture.sign_in(new_claims).await.unwrap();
    assert_eq!(fixture.get_user("ann.new@example.com").await["id"], original_user["id"]);
}

#[tokio::test]
async fn sso_applies_only_to_configured_organisation() {
    on_both_databases(async |store| {
        let fixture = SsoFixture::new(TestApp::with_store(store)).await;
        fixture.sign_in(user_claims("ann", &["dev"])).await.unwrap();
        let (other_organisation, _) = fixture.app.create_organisation().await;
        for name_or_id in ["Test".to_owned(), other_organisation.to_string()] {
            fixture.configure(|oidc| oidc.organisation = name_or_id);
            let session = fixture.sign_in(user_claims("ben", &["dev"])).await.unwrap();
            assert_eq!(
                fixture.app.get("/api/v1/me", &session).await.json()["organisation"]["id"],
                json!(other_organisation)
            );
        }
        fixture.sign_in(user_claims("ann", &["dev"])).await.unwrap_err();
        fixture.configure(|oidc| oidc.passwords = false);
        sign_in(&fixture.app, OWNER_EMAIL, PASSWORD, "").await.assert_status(200);
    })
    .await;
}

#[tokio::test]
async fn disabling_passwords_allows_only_sso_sign_in() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    let app = &fixture.app;
    let session = app.login(OWNER_EMAIL).await;
    let body = json!({ "email": "guest@example.com", "role": "viewer" });
    let invitation =
        app.post("/api/v1/people", &fixture.owner_token, body).await.assert_status(201).json();

    fixture.configure(|oidc| oidc.passwords = false);
    sign_in(app, OWNER_EMAIL, PASSWORD, "").await.assert_status(403);
    app.post("/auth/refresh", "", json!({ "refresh_token": session["refresh_token"] }))
        .await
        .assert_status(401);
    let join_request =
        json!({ "token": super::token_from_link(&invitation["invitation"]), "password": PASSWORD });
    app.post("/api/v1/auth/join", "", join_request).await.assert_status(403);
    let guest = fixture.sign_in(user_claims("guest", &[])).await.unwrap();
    assert_eq!(fixture.role(&guest).await, "viewer");
}
