//! Tests for user management, passwords, two-factor authentication, API tokens and the audit log.

mod account_changes;
mod accounts;
mod delegation;
mod linking;
mod providers;

use crate::support::people::{NEW_PASSWORD, sign_in, token_from_link};
use http::Method;
use hyperverge_control_core::people::Role;
use hyperverge_test_fixtures::app::{PASSWORD, TestApp};
use serde_json::{Value, json};

#[tokio::test]
async fn invitation_is_single_use_and_invalidates_earlier_invitations() {
    let app = TestApp::new().await;
    let (organisation, owner) = app.create_organisation().await;
    let admin = app.create_member_token(organisation, Role::Admin).await;
    let invite = async |token: &str, role: &str| {
        let body = json!({ "email": "Ann@Example.com", "role": role });
        app.post("/api/v1/people", token, body).await
    };

    invite(&admin, "owner").await.assert_status(422).assert_field_error("role");
    let first_invitation = invite(&admin, "viewer").await.assert_status(201).json();
    let second_invitation = invite(&owner, "editor").await.assert_status(201).json();
    assert_eq!(second_invitation["mailed"], false, "the server hangs up, and the answer says so");

    let join = async |link: &Value| {
        let body = json!({ "token": token_from_link(&link["invitation"]), "password": PASSWORD });
        app.post("/api/v1/auth/join", "", body).await
    };
    join(&first_invitation).await.assert_status(410);
    let ann_token = join(&second_invitation).await.assert_status(200).json()["access_token"]
        .as_str()
        .unwrap()
        .to_owned();
    join(&second_invitation).await.assert_status(410);
    let me = app.get("/api/v1/me", &ann_token).await.assert_status(200).json();
    assert_eq!((&me["email"], &me["role"]), (&json!("ann@example.com"), &json!("editor")));
    invite(&owner, "viewer").await.assert_status(409).assert_field_error("email");
}

#[tokio::test]
async fn removing_user_revokes_sessions_and_tokens_immediately() {
    let app = TestApp::new().await;
    let (organisation, owner) = app.create_organisation().await;
    let admin = app.create_member_token(organisation, Role::Admin).await;
    let body = json!({ "name": "deploy", "role": "editor" });
    let token = app.post("/api/v1/api-tokens", &admin, body).await.assert_status(201).json();
    let token = token["token"].as_str().unwrap();
    let monitor = json!({ "name": "shop", "target": "https://example.com/" });
    app.post("/api/v1/monitors", token, monitor).await.assert_status(201);
    app.get("/api/v1/people", token).await.assert_status(403);
    app.get("/api/v1/me/sessions", token).await.assert_status(403);
    let identity = app.get("/api/v1/me", token).await.assert_status(200).json();
    assert_eq!((&identity["token"], &identity["role"]), (&json!("deploy"), &json!("editor")));

    let me = app.get("/api/v1/me", &admin).await.json();
    let path = format!("/api/v1/people/{}", me["id"].as_str().unwrap());
    app.request(Method::DELETE, &path, &owner, Value::Null).await.assert_status(204);
    app.get("/api/v1/me", &admin).await.assert_status(401);
    app.get("/api/v1/me", token).await.assert_status(401);

    // The audit log still shows the names of the removed user and their token.
    let log = app.get("/api/v1/audit-log", &owner).await.assert_status(200).json();
    let describe = |entry: &Value| {
        let text = |field: &str| entry[field].as_str().unwrap().to_owned();
        format!("{} {} {} {}", text("actor"), text("action"), text("kind"), text("subject"))
    };
    let entries: Vec<String> = log["items"].as_array().unwrap().iter().map(describe).collect();
    let email = me["email"].as_str().unwrap();
    assert!(entries[0].ends_with(&format!("removed person {email}")), "{entries:?}");
    assert_eq!(entries[1], "token deploy created monitor shop");
    assert_eq!(entries[2], format!("{email} created api-token deploy"));
    assert!(!log.to_string().contains("hv_"), "no entry holds a token");
}

#[tokio::test]
async fn last_owner_is_protected_and_self_promotion_fails() {
    let app = TestApp::new().await;
    let (organisation, owner) = app.create_organisation().await;
    let admin = app.create_member_token(organisation, Role::Admin).await;
    let user_path = async |token: &str| {
        let me = app.get("/api/v1/me", token).await.json();
        format!("/api/v1/people/{}", me["id"].as_str().unwrap())
    };
    let owner_path = user_path(&owner).await;
    let admin_path = user_path(&admin).await;
    let role = |role: &str| json!({ "role": role });

    app.request(Method::PATCH, &owner_path, &owner, role("admin")).await.assert_status(409);
    app.request(Method::DELETE, &owner_path, &owner, Value::Null).await.assert_status(409);
    app.request(Method::PATCH, &owner_path, &admin, role("viewer")).await.assert_status(403);
    app.request(Method::PATCH, &admin_path, &admin, role("owner")).await.assert_status(422);
    app.request(Method::PATCH, &admin_path, &owner, role("owner")).await.assert_status(204);
    app.get("/api/v1/me", &admin).await.assert_status(401);
    app.request(Method::DELETE, &owner_path, &owner, Value::Null).await.assert_status(204);
}

#[tokio::test]
async fn password_change_revokes_other_sessions() {
    let app = TestApp::new().await;
    let (organisation, _) = app.create_organisation().await;
    let (_, email) = app.create_user(organisation, Role::Viewer).await;
    let current_session = app.login(&email).await["access_token"].as_str().unwrap().to_owned();
    let other_session = app.login(&email).await["access_token"].as_str().unwrap().to_owned();
    let sessions = app.get("/api/v1/me/sessions", &current_session).await.assert_status(200).json();
    assert_eq!(sessions["items"].as_array().unwrap().len(), 2);

    let body = json!({ "old": PASSWORD, "new": NEW_PASSWORD });
    app.post("/api/v1/me/password", &current_session, body.clone()).await.assert_status(204);
    app.get("/api/v1/me", &other_session).await.assert_status(401);
    app.get("/api/v1/me", &current_session).await.assert_status(200);
    sign_in(&app, &email, NEW_PASSWORD, "").await.assert_status(200);
    app.post("/api/v1/me/password", &current_session, body)
        .await
        .assert_status(422)
        .assert_field_error("old");
}

#[tokio::test]
async fn audit_log_records_diffs_and_csv_escapes_formulas() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let create_request = app.post("/api/v1/monitors", &owner, json!({
        "name": "shop", "target": "https://example.com/", "http": { "auth": { "bearer": "s3cret" } },
    }));
    let path = format!(
        "/api/v1/monitors/{}",
        create_request.await.assert_status(201).json()["id"].as_str().unwrap()
    );
    let change = json!({ "interval": "30s", "labels": { "note": "=1+1" } });
    app.request(Method::PATCH, &path, &owner, change).await.assert_status(200);

    let log =
        app.get("/api/v1/audit-log?kind=monitor&subject=shop", &owner).await.assert_status(200);
    let items = log.json()["items"].clone();
    let expected = json!({ "interval": ["1m", "30s"], "labels.note": [null, "=1+1"] });
    assert_eq!(items[0]["changes"], expected);
    assert_eq!(items[0]["origin"], "192.0.2.1");
    assert!(!log.text.contains("s3cret"));

    let silence = json!({ "comment": "=2+2", "matchers": { "monitors": ["shop"] }, "ends_at": "2998-12-31T00:00:00Z",
        "starts_at": "2998-12-01T00:00:00Z" });
    app.post("/api/v1/silences", &owner, silence).await.assert_status(201);
    let csv = app.get("/api/v1/audit-log/export?format=csv", &owner).await.assert_status(200).text;
    assert!(csv.contains("\"'=2+2\"") && !csv.contains(",\"="), "{csv}");
    let ndjson = app.get("/api/v1/audit-log/export", &owner).await.assert_status(200).text;
    let entries = ndjson.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    assert_eq!(entries.filter(|entry| entry["kind"] != "sign-in").count(), 3);
}

#[tokio::test]
async fn forgot_password_does_not_reveal_account_existence() {
    let app = TestApp::new().await;
    let (organisation, _) = app.create_organisation().await;
    let (_, email) = app.create_user(organisation, Role::Viewer).await;
    for email in [email.as_str(), "nobody@example.com"] {
        app.post("/api/v1/auth/forgot", "", json!({ "email": email })).await.assert_status(202);
    }
    app.post("/api/v1/auth/forgot", "", json!({ "email": email })).await.assert_status(429);
}
