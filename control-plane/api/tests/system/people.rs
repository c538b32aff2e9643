//! Tests for account emails and two-factor authentication, using `aiosmtpd` and `pyotp`.

use crate::support::people::stranger;
use crate::support::people::{NEXT, sign_in, token_of};
use crate::support::provider::{ANN, Company, OWNER, person, with_ann};
use http::Method;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::{Secret, Settings};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::people::second_factor::TotpSecret;
use hyperverge_control_store::{params, second_factors};
use hyperverge_test_fixtures::app::{App, PASSWORD};
use hyperverge_test_servers::python::SmtpServer;
use serde_json::{Value, json};

/// Starts an SMTP server, and configures `app` to use it.
async fn mail_server(app: &App) -> SmtpServer {
    let server = SmtpServer::start().await;
    let mut settings = Settings::clone(&app.shared.settings());
    settings.mail.smtp_url = Secret::new(format!("smtp://127.0.0.1:{}", server.port));
    app.shared.set_settings(settings);
    server
}

/// Waits for the next email and returns its subject.
async fn subject_of(server: &mut SmtpServer) -> String {
    server.next().await.headers["subject"].as_str().unwrap().to_owned()
}

/// Enables 2FA for a user. Returns an access token and a recovery code.
async fn turn_on_second_factor(app: &App, email: &str) -> (String, String) {
    let token = app.login(email).await["access_token"].as_str().unwrap().to_owned();
    let made = app.post("/api/v1/me/second-factor", &token, json!({ "password": PASSWORD })).await;
    let code = authenticator(made.expect(200).json()["secret"].as_str().unwrap());
    let codes = app.post("/api/v1/me/second-factor/confirm", &token, json!({ "code": code })).await;
    (token, codes.expect(200).json()["recovery_codes"][0].as_str().unwrap().to_owned())
}

#[tokio::test]
async fn invitation_names_the_person_behind_a_token_in_mail_and_page() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let mut mails = mail_server(&app).await;
    let inviter = app.get("/api/v1/me", &owner).await.expect(200).json()["email"].clone();
    let program = json!({ "name": "onboarding", "role": "admin" });
    let program = app.post("/api/v1/api-tokens", &owner, program).await.expect(201).json();

    for caller in [owner.as_str(), program["token"].as_str().unwrap()] {
        let ann = json!({ "email": "ann@example.com", "role": "editor" });
        let link = app.post("/api/v1/people", caller, ann).await.expect(201).json();
        let text = mails.next().await.text;
        assert!(text.contains(&format!("{} has invited you", inviter.as_str().unwrap())), "{text}");

        let body = json!({ "token": token_of(&link["invitation"]) });
        // Viewing the invitation must not consume it.
        for _ in 0..2 {
            let read = app.post("/api/v1/auth/invitation", "", body.clone()).await;
            let read = read.expect(200).json();
            assert_eq!((&read["invited_by"], &read["role"]), (&inviter, &json!("editor")));
        }

        let withdrawal = "/api/v1/people/invitations/ann@example.com";
        app.call(Method::DELETE, withdrawal, &owner, Value::Null).await.expect(204);
        app.post("/api/v1/auth/invitation", "", body).await.expect(410);
    }
}

/// Generates the current TOTP code using `pyotp`, an independent implementation.
fn authenticator(secret: &str) -> String {
    let python = std::env::var("HYPERVERGE_TEST_PYTHON").unwrap();
    let program = "import pyotp, sys; print(pyotp.TOTP(sys.argv[1]).now())";
    let made = std::process::Command::new(python).args(["-c", program, secret]).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    String::from_utf8(made.stdout).unwrap().trim().to_owned()
}

#[tokio::test]
async fn a_code_is_good_once_and_a_recovery_code_too() {
    let app = App::new().await;
    let (organisation, _) = app.organisation().await;
    let (id, email) = app.person(organisation, Role::Viewer).await;
    let token = app.login(&email).await["access_token"].as_str().unwrap().to_owned();
    let body = json!({ "password": PASSWORD });
    let made = app.post("/api/v1/me/second-factor", &token, body).await.expect(200).json();
    assert!(made["qr"].as_array().unwrap().len() > 20);
    let code = authenticator(made["secret"].as_str().unwrap());
    sign_in(&app, &email, PASSWORD, "").await.expect(200);
    let confirm = json!({ "code": code });
    let codes = app.post("/api/v1/me/second-factor/confirm", &token, confirm).await.expect(200);
    let recovery = codes.json()["recovery_codes"][0].as_str().unwrap().to_owned();

    sign_in(&app, &email, PASSWORD, "").await.expect(401).names("code");
    sign_in(&app, &email, PASSWORD, &recovery).await.expect(200);
    sign_in(&app, &email, PASSWORD, &code).await.expect(401).names("code");
    sign_in(&app, &email, PASSWORD, &recovery).await.expect(429);

    let mut tx = app.shared.store.begin().await.unwrap();
    let stored = second_factors::get(&mut tx, &app.shared.keys, (organisation, id)).await.unwrap();
    let (factor, used): (TotpSecret, Option<i64>) = stored.unwrap();
    assert_eq!(used, factor.verify(&code, clock::wall()).or(used));
    let row = tx.fetch_optional("SELECT sealed_factor FROM users WHERE id = $1", params![id]).await;
    let sealed: Vec<u8> = row.unwrap().unwrap().get("sealed_factor").unwrap();
    assert_ne!(sealed, factor.as_bytes());
}

const REMOVE: &str = "/api/v1/me/second-factor/remove";

#[tokio::test]
async fn changed_password_and_second_factor_send_a_mail() {
    let app = App::new().await;
    let mut mails = mail_server(&app).await;
    let (organisation, _) = app.organisation().await;
    let (_, email) = app.person(organisation, Role::Viewer).await;
    let (session, recovery) = turn_on_second_factor(&app, &email).await;
    assert!(subject_of(&mut mails).await.contains("has a second factor"));
    app.post(REMOVE, &session, json!({ "password": PASSWORD, "code": recovery })).await.expect(204);
    assert!(subject_of(&mut mails).await.contains("was removed"));
    app.post("/api/v1/me/password", &session, json!({ "old": PASSWORD, "new": NEXT }))
        .await
        .expect(204);
    assert!(subject_of(&mut mails).await.contains("was changed"));

    app.post("/api/v1/auth/forgot", "", json!({ "email": email })).await.expect(202);
    let text = mails.next().await.text;
    let token = text.split_whitespace().find_map(|word| word.split_once("/ui/reset#")).unwrap().1;
    app.post("/api/v1/auth/reset", "", json!({ "token": token, "password": PASSWORD }))
        .await
        .expect(204);
    assert!(subject_of(&mut mails).await.contains("was changed"));
}

#[tokio::test]
async fn wrong_code_delays_every_endpoint() {
    let app = App::new().await;
    let (organisation, owner) = app.organisation().await;
    let (_, email) = app.person(organisation, Role::Viewer).await;
    let (session, recovery) = turn_on_second_factor(&app, &email).await;
    let remove = async |code: &str| {
        app.post(REMOVE, &session, json!({ "password": PASSWORD, "code": code })).await
    };
    remove("").await.expect(422).names("code");
    remove("wrong").await.expect(422).names("code");
    sign_in(&app, &email, PASSWORD, &recovery).await.expect(429);

    app.post("/api/v1/me/second-factor", &owner, json!({ "password": PASSWORD })).await.expect(200);
    let confirm =
        async || app.post("/api/v1/me/second-factor/confirm", &owner, json!({ "code": "1" })).await;
    confirm().await.expect(422);
    confirm().await.expect(429);
}

#[tokio::test]
async fn admin_resets_a_lost_second_factor() {
    let company = Company::new(App::new().await).await;
    let app = &company.app;
    let (_, email) = app.person(company.organisation, Role::Admin).await;
    let mut mails = mail_server(app).await;
    let (session, _) = turn_on_second_factor(app, &email).await;
    mails.next().await;

    let path = format!("{}/second-factor", company.path_of(&email).await);
    app.call(Method::DELETE, &path, &session, Value::Null).await.expect(403);
    app.call(Method::DELETE, &path, &company.owner, Value::Null).await.expect(204);
    assert_eq!(company.role(&session).await, "");
    assert!(subject_of(&mut mails).await.contains("was reset"));
    sign_in(app, &email, PASSWORD, "").await.expect(200);
}

#[tokio::test]
async fn address_reaches_no_owner_no_second_factor_and_no_other_organisation() {
    let company = Company::new(App::new().await).await;
    let app = &company.app;
    let (_, guarded) = app.person(company.organisation, Role::Admin).await;
    turn_on_second_factor(app, &guarded).await;
    let (elsewhere, _) = app.organisation().await;
    let (_, foreign) = app.person(elsewhere, Role::Admin).await;
    company.sign_in(person("ann", &["ops"])).await.unwrap();
    company.execute("UPDATE users SET link_until = 9000000000000").await;

    for (email, verified) in [
        (OWNER, Value::Null),
        (&guarded, json!(true)),
        (&foreign, json!(true)),
        ("ann@example.com", json!(true)),
    ] {
        let refused = company.sign_in(stranger(email, verified)).await;
        assert!(refused.is_err(), "{email}");
    }

    let log = company.audit_log().await;
    assert_eq!(log.iter().filter(|line| line.contains("was refused")).count(), 4, "{log:?}");
}

#[tokio::test]
async fn older_account_links_once_with_a_mail_and_the_role_of_the_provider() {
    let company = Company::new(App::new().await).await;
    let mut mails = mail_server(&company.app).await;
    let (_, email) = company.app.person(company.organisation, Role::Admin).await;
    let why = company.sign_in(stranger(&email, Value::Null)).await.unwrap_err();
    assert!(why.ends_with("to the subject stranger"), "{why}");

    company.execute("UPDATE users SET link_until = 9000000000000").await;
    assert_eq!(company.member(&email).await["standing"], "unconfirmed");
    let session = company.sign_in(stranger(&email, Value::Null)).await.unwrap();
    assert_eq!(company.role(&session).await, "editor");
    assert!(subject_of(&mut mails).await.contains("is linked"));
    let log = company.audit_log().await;
    assert!(log.contains(&format!("{email} linked the sign-in provider to {email}")), "{log:?}");
    assert!(log.contains(&format!("sign-in provider changed {email}")), "{log:?}");

    let path = format!("{}/provider", company.path_of(&email).await);
    company.app.call(Method::DELETE, &path, &company.owner, Value::Null).await.expect(204);
    assert_eq!(company.role(&session).await, "");
    company.sign_in(stranger(&email, Value::Null)).await.unwrap_err();
}

#[tokio::test]
async fn account_of_the_provider_gets_no_reset_link() {
    let company = Company::new(App::new().await).await;
    let mut mails = mail_server(&company.app).await;
    company.sign_in(person("ann", &["ops"])).await.unwrap();
    let (_, older) = company.app.person(company.organisation, Role::Editor).await;
    company.execute("UPDATE users SET link_until = 1 WHERE role = 'editor'").await;
    for email in ["ann@example.com", &older] {
        company.app.post("/api/v1/auth/forgot", "", json!({ "email": email })).await.expect(202);
        let text = mails.next().await.text;
        assert!(text.contains("Single sign-on") && !text.contains("hvl_"), "{text}");
    }
    sign_in(&company.app, "ann@example.com", "", "").await.expect(401);
}

#[tokio::test]
async fn refused_refresh_pauses_tokens_until_a_sign_in() {
    let (company, token) = with_ann().await;
    let mut mails = mail_server(&company.app).await;
    let zitadel = json!({ "error": "invalid_request", "error_description": "Errors.OIDCSession.RefreshTokenInvalid" });
    for failure in [(403, json!({ "error": "invalid_grant" })), (400, zitadel)] {
        company.script().failure = Some(failure);
        company.next_day().await;
        assert_eq!(company.role(&token).await, "");
        assert_eq!(company.member(ANN).await["standing"], "suspended");
        assert_eq!(subject_of(&mut mails).await, "Sign in to HyperVerge again");
        company.sign_in(person("ann", &["ops"])).await.unwrap();
        assert_eq!(company.role(&token).await, "admin");
    }
}
