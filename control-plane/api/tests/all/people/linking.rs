//! Tests for mapping SSO identities to accounts.

use crate::support::people::sign_in;
use crate::support::provider::{Company, OWNER, person};
use http::Method;
use hyperverge_control_core::people::Role;
use hyperverge_test_fixtures::app::{App, PASSWORD};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

#[tokio::test]
async fn person_and_admin_link_deliberately() {
    on_both(async |store| {
        let company = Company::new(App::over(store)).await;
        let (app, owner) = (&company.app, &company.owner);
        let begun = app
            .post("/api/v1/me/provider", owner, json!({ "password": PASSWORD }))
            .await
            .expect(200);
        company.say(json!({ "sub": "boss", "groups": [] }));
        company.come_back(begun.json()["url"].as_str().unwrap(), &begun.headers).await.unwrap();
        let session = company.sign_in(json!({ "sub": "boss" })).await.unwrap();
        assert_eq!(company.role(&session).await, "owner");

        let (_, email) = app.person(company.organisation, Role::Viewer).await;
        let path = format!("{}/provider", company.path_of(&email).await);
        app.call(Method::PUT, &path, owner, json!({ "subject": "boss" }))
            .await
            .expect(422)
            .names("subject");
        app.call(Method::PUT, &path, owner, json!({ "subject": " 17 " })).await.expect(204);
        let session = company.sign_in(json!({ "sub": "17", "groups": ["dev"] })).await.unwrap();
        let me = app.get("/api/v1/me", &session).await.json();
        assert_eq!(
            (&me["email"], &me["role"], &me["linked"]),
            (&json!(email), &json!("editor"), &json!(true))
        );

        let own = format!("{}/provider", company.path_of(OWNER).await);
        let token = company.api_token(owner, "owner").await;
        app.call(Method::PUT, &own, &token, json!({ "subject": "thief" })).await.expect(403);
    })
    .await;
}

#[tokio::test]
async fn account_follows_its_subject_to_a_new_address() {
    let company = Company::new(App::new().await).await;
    company.sign_in(person("ann", &["dev"])).await.unwrap();
    let before = company.member("ann@example.com").await;
    let mut married = person("ann.new", &["dev"]);
    married["sub"] = json!("ann");
    company.sign_in(married).await.unwrap();
    assert_eq!(company.member("ann.new@example.com").await["id"], before["id"]);
}

#[tokio::test]
async fn provider_serves_the_organisation_that_is_named() {
    on_both(async |store| {
        let company = Company::new(App::over(store)).await;
        company.sign_in(person("ann", &["dev"])).await.unwrap();
        let (other, _) = company.app.organisation().await;
        for named in ["Test".to_owned(), other.to_string()] {
            company.configure(|oidc| oidc.organisation = named);
            let session = company.sign_in(person("ben", &["dev"])).await.unwrap();
            assert_eq!(
                company.app.get("/api/v1/me", &session).await.json()["organisation"]["id"],
                json!(other)
            );
        }
        company.sign_in(person("ann", &["dev"])).await.unwrap_err();
        company.configure(|oidc| oidc.passwords = false);
        sign_in(&company.app, OWNER, PASSWORD, "").await.expect(200);
    })
    .await;
}

#[tokio::test]
async fn without_passwords_only_the_provider_signs_in() {
    let company = Company::new(App::new().await).await;
    let app = &company.app;
    let session = app.login(OWNER).await;
    let body = json!({ "email": "guest@example.com", "role": "viewer" });
    let invited = app.post("/api/v1/people", &company.owner, body).await.expect(201).json();

    company.configure(|oidc| oidc.passwords = false);
    sign_in(app, OWNER, PASSWORD, "").await.expect(403);
    app.post("/auth/refresh", "", json!({ "refresh_token": session["refresh_token"] }))
        .await
        .expect(401);
    let joining = json!({ "token": super::token_of(&invited["invitation"]), "password": PASSWORD });
    app.post("/api/v1/auth/join", "", joining).await.expect(403);
    let guest = company.sign_in(person("guest", &[])).await.unwrap();
    assert_eq!(company.role(&guest).await, "viewer");
}
