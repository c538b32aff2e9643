//! Passwords and second factors: what their changes end, and who hears of them.

use super::provider::{Company, OWNER};
use super::{NEXT, mail_server, sign_in, subject_of, turn_on_second_factor};
use http::Method;
use hyperverge_control_core::people::Role;
use hyperverge_control_store::audit::{self, Author};
use hyperverge_control_store::limits::REFUSALS_AN_HOUR;
use hyperverge_test_fixtures::app::{App, PASSWORD};
use serde_json::{Value, json};
use std::net::IpAddr;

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
async fn audit_log_has_sign_ins_and_a_bounded_number_of_refusals() {
    let company = Company::new(App::new().await).await;
    sign_in(&company.app, OWNER, "not the password", "").await.expect(401);
    let expected = [format!("{OWNER} signed in {OWNER}"), format!("{OWNER} was refused {OWNER}")];
    assert_eq!(company.audit_log().await, expected);
    for _ in 0..=REFUSALS_AN_HOUR {
        company.sign_in(super::provider::person("eve", &[])).await.unwrap_err();
    }
    let refusals = company.audit_log().await.iter().filter(|line| line.starts_with("eve")).count();
    assert_eq!(i64::try_from(refusals), Ok(REFUSALS_AN_HOUR));
}

#[tokio::test]
async fn export_has_each_entry_of_several_parts_once() {
    let app = App::new().await;
    let (organisation, owner) = app.organisation().await;
    let mut tx = app.shared.store.begin().await.unwrap();
    for number in 0..450 {
        let author =
            Author::visitor(organisation, number.to_string(), IpAddr::from([192, 0, 2, 1]).into());
        audit::refused_sign_in(&mut tx, &author, audit::fields([])).await.unwrap();
    }
    tx.commit().await.unwrap();
    let text = app.get("/api/v1/audit-log/export", &owner).await.expect(200).text;
    let actor = |line: &str| {
        serde_json::from_str::<Value>(line).unwrap()["actor"].as_str()?.parse::<u32>().ok()
    };
    assert!(text.lines().filter_map(actor).eq((0..450_u32).rev()));
}
