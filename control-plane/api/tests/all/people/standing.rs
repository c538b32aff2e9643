//! Tests how each kind of credential is affected by each kind of account change.

use crate::support::people::{NEXT, token_of};
use crate::support::provider::{Company, person};
use http::Method;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{EnrollmentTokenId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::auth::opaque;
use hyperverge_control_store::links::{self, Link, PASSWORD_RESET};
use hyperverge_control_store::tokens;
use hyperverge_test_fixtures::app::{App, PASSWORD};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};
use uuid::Uuid;

#[derive(Debug, Clone, Copy)]
enum Change {
    None,
    Demoted,
    Removed,
    PasswordChanged,
    GroupChanged,
    GroupLostAtSignIn,
    GroupLostAtDailyCheck,
    LeftTheProvider,
}

/// The expected state of each credential after each change: its effective role, `works` (still
/// valid) or `ends` (revoked).
///
/// Linking an account to the SSO provider revokes its password reset link.
#[rustfmt::skip]
const TABLE: [(Change, [&str; 9]); 8] = [
    // Columns: session, refresh token, API token, API token created by that token, two invitations
    // and two enrolment tokens (one of each created by the user and one by a token), and reset
    // link.
    (Change::None,                  ["admin", "works", "admin",  "admin",  "works", "works", "works", "works", "works"]),
    (Change::Demoted,               ["ends",  "ends",  "viewer", "viewer", "ends",  "ends",  "ends",  "ends",  "works"]),
    (Change::Removed,               ["ends",  "ends",  "ends",   "ends",   "ends",  "ends",  "ends",  "ends",  "ends"]),
    (Change::PasswordChanged,       ["ends",  "ends",  "admin",  "admin",  "works", "works", "works", "works", "ends"]),
    (Change::GroupChanged,          ["ends",  "ends",  "editor", "editor", "ends",  "ends",  "ends",  "ends",  "ends"]),
    (Change::GroupLostAtSignIn,     ["ends",  "ends",  "ends",   "ends",   "ends",  "ends",  "ends",  "ends",  "ends"]),
    (Change::GroupLostAtDailyCheck, ["ends",  "ends",  "ends",   "ends",   "ends",  "ends",  "ends",  "ends",  "ends"]),
    (Change::LeftTheProvider,       ["ends",  "ends",  "ends",   "ends",   "ends",  "ends",  "ends",  "ends",  "ends"]),
];

/// Every kind of credential that an admin can hold or issue.
struct Credentials {
    session: Value,
    tokens: [String; 2],
    invitations: Vec<String>,
    enrollment_tokens: Vec<EnrollmentTokenId>,
    reset: String,
}

async fn issue_everything(company: &Company, id: UserId, email: &str) -> Credentials {
    let app = &company.app;
    let session = app.login(email).await;
    let access = session["access_token"].as_str().unwrap();
    let first = company.api_token(access, "admin").await;
    let second = company.api_token(&first, "admin").await;

    let (mut invitations, mut enrollment_tokens) = (Vec::new(), Vec::new());
    for bearer in [access, &second] {
        let body = json!({ "email": format!("{}@example.com", clock::new_id::<Uuid>()), "role": "viewer" });
        invitations.push(token_of(
            &app.post("/api/v1/people", bearer, body).await.expect(201).json()["invitation"],
        ));
        let made = app.post("/api/v1/enrollment-tokens", bearer, json!({ "region": "eu" })).await;
        enrollment_tokens.push(made.expect(201).json()["id"].as_str().unwrap().parse().unwrap());
    }

    let (reset, hash) = opaque::LINK.generate(&mut clock::rng());
    let (organisation_id, email, role) = (company.organisation, email.to_owned(), Role::Admin);
    let link = Link {
        organisation_id,
        email,
        role,
        created_by: id,
        created_at: Timestamp::UNIX_EPOCH,
        expires_at: Timestamp::MAX,
    };
    let mut tx = app.shared.store.begin().await.unwrap();
    links::replace(&mut tx, PASSWORD_RESET, &link, hash).await.unwrap();
    tx.commit().await.unwrap();
    Credentials { session, tokens: [first, second], invitations, enrollment_tokens, reset }
}

async fn make_change(company: &Company, change: Change, email: &str) {
    let (app, path) = (&company.app, company.path_of(email).await);
    let name = email.trim_end_matches("@example.com");
    match change {
        Change::None => return,
        Change::Demoted => {
            app.call(Method::PATCH, &path, &company.owner, json!({ "role": "viewer" }))
                .await
                .expect(204);
            return;
        }
        Change::Removed => {
            app.call(Method::DELETE, &path, &company.owner, Value::Null).await.expect(204);
            return;
        }
        Change::PasswordChanged => {
            let other = app.login(email).await["access_token"].as_str().unwrap().to_owned();
            app.post("/api/v1/me/password", &other, json!({ "old": PASSWORD, "new": NEXT }))
                .await
                .expect(204);
            return;
        }
        _ => company.script().refresh_token = Some(name.to_owned()),
    }

    company.sign_in(person(name, &["ops"])).await.unwrap();
    match change {
        Change::GroupChanged => drop(company.sign_in(person(name, &["dev"])).await.unwrap()),
        Change::GroupLostAtSignIn => {
            drop(company.sign_in(person(name, &["sales"])).await.unwrap_err())
        }
        Change::GroupLostAtDailyCheck => {
            company.say(person(name, &[]));
            company.next_day().await;
        }
        _ => {
            company.script().refresh_token = None;
            company.next_day().await;
        }
    }
}

async fn try_everything(company: &Company, held: &Credentials) -> Vec<String> {
    let app = &company.app;
    let word = |works: bool| if works { "works" } else { "ends" }.to_owned();
    let role = async |token: &str| {
        Some(company.role(token).await).filter(|role| !role.is_empty()).unwrap_or(word(false))
    };
    let post =
        async |path: &str, body: Value| word(app.post(path, "", body).await.status.is_success());

    let mut found = vec![
        role(held.session["access_token"].as_str().unwrap()).await,
        post("/auth/refresh", json!({ "refresh_token": held.session["refresh_token"] })).await,
        role(&held.tokens[0]).await,
        role(&held.tokens[1]).await,
    ];
    for token in &held.invitations {
        found.push(post("/api/v1/auth/join", json!({ "token": token, "password": NEXT })).await);
    }

    let mut tx = app.shared.store.read().await.unwrap();
    let now = tx.now().await.unwrap();
    let open = tokens::list_usable(&mut tx, company.organisation, now).await.unwrap();
    drop(tx);
    found
        .extend(held.enrollment_tokens.iter().map(|id| word(open.iter().any(|one| one.id == *id))));
    found.push(post("/api/v1/auth/reset", json!({ "token": held.reset, "password": NEXT })).await);
    found
}

#[tokio::test]
async fn credentials_follow_each_change_of_standing() {
    on_both(async |store| {
        let company = Company::new(App::over(store)).await;
        for (change, expected) in TABLE {
            let (id, email) = company.app.person(company.organisation, Role::Admin).await;
            let held = issue_everything(&company, id, &email).await;
            make_change(&company, change, &email).await;
            assert_eq!(try_everything(&company, &held).await, expected, "{change:?}");
        }
    })
    .await;
}

#[tokio::test]
async fn token_that_is_taken_over_outlasts_its_creator() {
    let company = Company::new(App::new().await).await;
    let (app, owner) = (&company.app, &company.owner);
    let (id, email) = app.person(company.organisation, Role::Admin).await;
    let held = issue_everything(&company, id, &email).await;
    let path = company.path_of(&email).await;
    let access = app.get(&format!("{path}/access"), owner).await.expect(200).json();
    let counts = ["api_tokens", "invitations", "enrollment_tokens"]
        .map(|list| access[list].as_array().unwrap().len());
    assert_eq!((counts, &access["sessions"]), ([2, 2, 2], &json!(1)));

    let take_over = async |place: usize| {
        let id = access["api_tokens"][place]["id"].as_str().unwrap();
        app.post(&format!("/api/v1/api-tokens/{id}/take-over"), owner, Value::Null)
            .await
            .expect(204);
    };
    take_over(0).await;
    app.call(Method::PATCH, &path, owner, json!({ "role": "editor" })).await.expect(204);
    take_over(1).await;
    app.call(Method::DELETE, &path, owner, Value::Null).await.expect(204);

    // The token transferred after the demotion keeps its reduced role. Invitations and enrolment
    // tokens are revoked, whether the user or a token issued them.
    let expected = ["ends", "ends", "editor", "admin", "ends", "ends", "ends", "ends", "ends"];
    assert_eq!(try_everything(&company, &held).await, expected);
}

#[tokio::test]
async fn invitation_of_an_owner_ends_when_its_sender_becomes_admin() {
    let company = Company::new(App::new().await).await;
    let app = &company.app;
    let (_, email) = app.person(company.organisation, Role::Owner).await;
    let second = app.login(&email).await["access_token"].as_str().unwrap().to_owned();
    for role in ["owner", "admin"] {
        let body = json!({ "email": format!("new-{role}@example.com"), "role": role });
        app.post("/api/v1/people", &second, body).await.expect(201);
    }

    let path = company.path_of(&email).await;
    app.call(Method::PATCH, &path, &company.owner, json!({ "role": "admin" })).await.expect(204);
    let invited = &app.get("/api/v1/people", &company.owner).await.json()["invited"];
    assert_eq!((invited.as_array().unwrap().len(), &invited[0]["role"]), (1, &json!("admin")));
}
