//! Tests how each kind of credential is affected by each kind of account change.

use crate::support::people::{NEW_PASSWORD, token_from_link};
use crate::support::provider::{SsoFixture, user_claims};
use http::Method;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{EnrollmentTokenId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::auth::opaque;
use hyperverge_control_store::links::{self, Link, PASSWORD_RESET};
use hyperverge_control_store::tokens;
use hyperverge_test_fixtures::app::{PASSWORD, TestApp};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};
use uuid::Uuid;

#[derive(Debug, Clone, Copy)]
enum AccountChange {
    None,
    Demoted,
    Removed,
    PasswordChanged,
    GroupChanged,
    GroupLostAtSignIn,
    GroupLostAtDailyCheck,
    RemovedFromProvider,
}

/// The expected state of each credential after each change: its effective role, `works` (still
/// valid) or `ends` (revoked).
///
/// Linking an account to the SSO provider revokes its password reset link.
#[rustfmt::skip]
const EXPECTED_STATES: [(AccountChange, [&str; 9]); 8] = [
    // Columns: session, refresh token, API token, API token created by that token, two invitations
    // and two enrolment tokens (one of each created by the user and one by a token), and reset
    // link.
    (AccountChange::None,                  ["admin", "works", "admin",  "admin",  "works", "works", "works", "works", "works"]),
    (AccountChange::Demoted,               ["ends",  "ends",  "viewer", "viewer", "ends",  "ends",  "ends",  "ends",  "works"]),
    (AccountChange::Removed,               ["ends",  "ends",  "ends",   "ends",   "ends",  "ends",  "ends",  "ends",  "ends"]),
    (AccountChange::PasswordChanged,       ["ends",  "ends",  "admin",  "admin",  "works", "works", "works", "works", "ends"]),
    (AccountChange::GroupChanged,          ["ends",  "ends",  "editor", "editor", "ends",  "ends",  "ends",  "ends",  "ends"]),
    (AccountChange::GroupLostAtSignIn,     ["ends",  "ends",  "ends",   "ends",   "ends",  "ends",  "ends",  "ends",  "ends"]),
    (AccountChange::GroupLostAtDailyCheck, ["ends",  "ends",  "ends",   "ends",   "ends",  "ends",  "ends",  "ends",  "ends"]),
    (AccountChange::RemovedFromProvider,       ["ends",  "ends",  "ends",   "ends",   "ends",  "ends",  "ends",  "ends",  "ends"]),
];

/// Every kind of credential that an admin can hold or issue.
struct Credentials {
    session: Value,
    api_tokens: [String; 2],
    invitations: Vec<String>,
    enrollment_tokens: Vec<EnrollmentTokenId>,
    reset_token: String,
}

async fn issue_credentials(fixture: &SsoFixture, id: UserId, email: &str) -> Credentials {
    let app = &fixture.app;
    let session = app.login(email).await;
    let access_token = session["access_token"].as_str().unwrap();
    let api_token = fixture.create_api_token(access_token, "admin").await;
    let derived_token = fixture.create_api_token(&api_token, "admin").await;

    let mut invitations = Vec::new();
    let mut enrollment_tokens = Vec::new();
    for bearer in [access_token, &derived_token] {
        let body = json!({ "email": format!("{}@example.com", clock::new_id::<Uuid>()), "role": "viewer" });
        invitations.push(token_from_link(
            &app.post("/api/v1/people", bearer, body).await.assert_status(201).json()["invitation"],
        ));
        let response =
            app.post("/api/v1/enrollment-tokens", bearer, json!({ "region": "eu" })).await;
        enrollment_tokens
            .push(response.assert_status(201).json()["id"].as_str().unwrap().parse().unwrap());
    }

    let (reset_token, hash) = opaque::LINK.generate(&mut clock::rng());
    let organisation_id = fixture.organisation;
    let email = email.to_owned();
    let role = Role::Admin;
    let link = Link {
        organisation_id,
        email,
        role,
        teams: Vec::new(),
        created_by: id.into(),
        created_at: Timestamp::UNIX_EPOCH,
        expires_at: Timestamp::MAX,
    };
    let mut tx = app.shared.store.begin().await.unwrap();
    links::replace(&mut tx, PASSWORD_RESET, &link, hash).await.unwrap();
    tx.commit().await.unwrap();
    Credentials {
        session,
        api_tokens: [api_token, derived_token],
        invitations,
        enrollment_tokens,
        reset_token,
    }
}

async fn apply_change(fixture: &SsoFixture, change: AccountChange, email: &str) {
    let app = &fixture.app;
    let path = fixture.user_path(email).await;
    let name = email.trim_end_matches("@example.com");
    match change {
        AccountChange::None => return,
        AccountChange::Demoted => {
            app.request(Method::PATCH, &path, &fixture.owner_token, json!({ "role": "viewer" }))
                .await
                .assert_status(204);
            return;
        }
        AccountChange::Removed => {
            app.request(Method::DELETE, &path, &fixture.owner_token, Value::Null)
                .await
                .assert_status(204);
            return;
        }
        AccountChange::PasswordChanged => {
            let other_session = app.login(email).await["access_token"].as_str().unwrap().to_owned();
            app.post(
                "/api/v1/me/password",
                &other_session,
                json!({ "old": PASSWORD, "new": NEW_PASSWORD }),
            )
            .await
            .assert_status(204);
            return;
        }
        _ => fixture.provider().refresh_token = Some(name.to_owned()),
    }

    fixture.sign_in(user_claims(name, &["ops"])).await.unwrap();
    match change {
        AccountChange::GroupChanged => {
            drop(fixture.sign_in(user_claims(name, &["dev"])).await.unwrap())
        }
        AccountChange::GroupLostAtSignIn => {
            drop(fixture.sign_in(user_claims(name, &["sales"])).await.unwrap_err())
        }
        AccountChange::GroupLostAtDailyCheck => {
            fixture.set_claims(user_claims(name, &[]));
            fixture.run_daily_check().await;
        }
        _ => {
            fixture.provider().refresh_token = None;
            fixture.run_daily_check().await;
        }
    }
}

async fn credential_states(fixture: &SsoFixture, credentials: &Credentials) -> Vec<String> {
    let app = &fixture.app;
    let state_label = |is_valid: bool| if is_valid { "works" } else { "ends" }.to_owned();
    let role = async |token: &str| {
        Some(fixture.role(token).await)
            .filter(|role| !role.is_empty())
            .unwrap_or(state_label(false))
    };
    let post = async |path: &str, body: Value| {
        state_label(app.post(path, "", body).await.status.is_success())
    };

    let mut states = vec![
        role(credentials.session["access_token"].as_str().unwrap()).await,
        post("/auth/refresh", json!({ "refresh_token": credentials.session["refresh_token"] }))
            .await,
        role(&credentials.api_tokens[0]).await,
        role(&credentials.api_tokens[1]).await,
    ];
    for token in &credentials.invitations {
        states.push(
            post("/api/v1/auth/join", json!({ "token": token, "password": NEW_PASSWORD })).await,
        );
    }

    let mut tx = app.shared.store.read().await.unwrap();
    let now = tx.now().await.unwrap();
    let valid_tokens = tokens::list_usable(&mut tx, fixture.organisation, now).await.unwrap();
    drop(tx);
    states.extend(
        credentials
            .enrollment_tokens
            .iter()
            .map(|id| state_label(valid_tokens.iter().any(|token| token.id == *id))),
    );
    states.push(
        post(
            "/api/v1/auth/reset",
            json!({ "token": credentials.reset_token, "password": NEW_PASSWORD }),
        )
        .await,
    );
    states
}

#[tokio::test]
async fn account_changes_revoke_or_downgrade_credentials() {
    on_both_databases(async |store| {
        let fixture = SsoFixture::new(TestApp::with_store(store)).await;
        for (change, expected) in EXPECTED_STATES {
            let (id, email) = fixture.app.create_user(fixture.organisation, Role::Admin).await;
            let credentials = issue_credentials(&fixture, id, &email).await;
            apply_change(&fixture, change, &email).await;
            assert_eq!(credential_states(&fixture, &credentials).await, expected, "{change:?}");
        }
    })
    .await;
}

#[tokio::test]
async fn transferred_api_token_works_after_its_creator_is_removed() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    let app = &fixture.app;
    let owner = &fixture.owner_token;
    let (id, email) = app.create_user(fixture.organisation, Role::Admin).await;
    let credentials = issue_credentials(&fixture, id, &email).await;
    let path = fixture.user_path(&email).await;
    let access = app.get(&format!("{path}/access"), owner).await.assert_status(200).json();
    let counts = ["api_tokens", "invitations", "enrollment_tokens"]
        .map(|list| access[list].as_array().unwrap().len());
    assert_eq!((counts, &access["sessions"]), ([2, 2, 2], &json!(1)));

    let take_over = async |index: usize| {
        let id = access["api_tokens"][index]["id"].as_str().unwrap();
        app.post(&format!("/api/v1/api-tokens/{id}/take-over"), owner, Value::Null)
            .await
            .assert_status(204);
    };
    take_over(0).await;
    app.request(Method::PATCH, &path, owner, json!({ "role": "editor" })).await.assert_status(204);
    take_over(1).await;
    app.request(Method::DELETE, &path, owner, Value::Null).await.assert_status(204);

    // The token transferred after the demotion keeps its reduced role. Invitations and enrolment
    // tokens are revoked, whether the user or a token issued them.
    let expected = ["ends", "ends", "editor", "admin", "ends", "ends", "ends", "ends", "ends"];
    assert_eq!(credential_states(&fixture, &credentials).await, expected);
}

#[tokio::test]
async fn demoting_owner_revokes_their_invitations_for_owner_role() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    let app = &fixture.app;
    let (_, email) = app.create_user(fixture.organisation, Role::Owner).await;
    let inviter_token = app.login(&email).await["access_token"].as_str().unwrap().to_owned();
    for role in ["owner", "admin"] {
        let body = json!({ "email": format!("new-{role}@example.com"), "role": role });
        app.post("/api/v1/people", &inviter_token, body).await.assert_status(201);
    }

    let path = fixture.user_path(&email).await;
    app.request(Method::PATCH, &path, &fixture.owner_token, json!({ "role": "admin" }))
        .await
        .assert_status(204);
    let invitations = &app.get("/api/v1/people", &fixture.owner_token).await.json()["invited"];
    assert_eq!(
        (invitations.as_array().unwrap().len(), &invitations[0]["role"]),
        (1, &json!("admin"))
    );
}
