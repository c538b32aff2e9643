//! Tests for an organisation's own SMTP settings, using `aiosmtpd`.

use crate::subscribers::{find_link_path, post_incident, submit_form};
use axum::body::Body;
use http::header::{AUTHORIZATION, CONTENT_TYPE, IF_MATCH};
use http::{Method, Request};
use hyperverge_control_base::settings::{MailSettings, Secret, Settings};
use hyperverge_control_scheduler::report_mails;
use hyperverge_control_services::notify;
use hyperverge_control_store::params;
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_fixtures::seed::backdate_monitors;
use hyperverge_test_servers::back_ends::on_both_databases;
use hyperverge_test_servers::python::{ReceivedEmail, SmtpServer, remaining_output};
use serde_json::{Value, json};
use std::time::Duration;
use tokio_util::sync::CancellationToken;

const PATH: &str = "/api/v1/organisation/smtp";
const SMTP_PASSWORD: &str = "hunter2 @/#%41+";

/// An organisation with its own SMTP server.
struct Tenant<'a> {
    app: &'a TestApp,
    owner: String,
    server: SmtpServer,
    settings: Value,
}

impl<'a> Tenant<'a> {
    async fn new(app: &'a TestApp) -> Self {
        configure(app, |settings| {
            settings.mail = MailSettings::default();
            settings.egress.allow = vec!["127.0.0.1/32".into()];
            settings.server.status_url = "https://hv.example".into();
        });
        let server = SmtpServer::start_with(&[("SMTP_PASSWORD", SMTP_PASSWORD)]).await;
        let (_, owner) = app.create_organisation().await;
        let settings = json!({ "host": "127.0.0.1", "port": server.port, "security": "none",
            "username": "ann@example.com", "password": SMTP_PASSWORD, "from": "hv@example.com" });
        app.request(Method::PUT, PATH, &owner, settings.clone()).await.assert_status(200);
        Self { app, owner, server, settings }
    }

    async fn post(&self, path: &str, body: Value) -> Value {
        let response = self.app.post(&format!("/api/v1/{path}"), &self.owner, body).await;
        assert!(response.status.is_success(), "{response:?}");
        response.json()
    }

    async fn send_test(&self, settings: Value) -> Value {
        self.post("organisation/smtp/test", json!({ "settings": settings })).await
    }

    async fn expect_email(&mut self, phrase: &str) -> ReceivedEmail {
        let email = tokio::time::timeout(Duration::from_secs(60), self.server.next_email()).await;
        let email = email.expect(phrase);
        assert!(email.text.contains(phrase), "{email:?}");
        email
    }
}

fn configure(app: &TestApp, change: impl FnOnce(&mut Settings)) {
    let mut settings = Settings::clone(&app.shared.settings());
    change(&mut settings);
    app.shared.set_settings(settings);
}

#[tokio::test]
async fn account_channel_and_subscriber_emails_use_only_the_organisations_server() {
    let app = TestApp::new().await;
    let mut tenant = Tenant::new(&app).await;
    let other_tenant = Tenant::new(&app).await;

    tenant.post("people", json!({ "email": "new@example.com", "role": "viewer" })).await;
    assert_eq!(tenant.expect_email("has invited you").await.headers["from"], "hv@example.com");

    let me = app.get("/api/v1/me", &tenant.owner).await.json();
    app.post("/api/v1/auth/forgot", "", json!({ "email": me["email"] })).await.assert_status(202);
    tenant.expect_email("/ui/reset#").await;

    let channel = json!({ "name": "ops", "kind": "email", "config": { "to": ["a@example.com"] } });
    tenant.post("channels", channel).await;
    tenant.post("channels/ops/test", json!({})).await;
    tenant.expect_email("test notification").await;

    let page = json!({ "name": "shop", "title": "Shop", "published": true,
        "groups": [{ "name": "All", "parts": [{ "name": "Search" }] }] });
    tenant.post("status-pages", page).await;
    submit_form(&app, "/status/shop/subscribe", "address=b%40example.com").await.assert_status(200);
    let link = find_link_path(&tenant.expect_email("Confirm").await.text, "/confirm/");
    submit_form(&app, &link, "").await.assert_status(200);
    post_incident(&app, &tenant.owner, "Search is slow").await;
    tokio::spawn(notify::run(app.shared.clone(), CancellationToken::new()));
    tenant.expect_email("We look").await;

    assert_eq!(remaining_output(other_tenant.server).await, "");
}

#[tokio::test]
async fn each_organisations_server_has_its_own_report_budget() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let tenants = [Tenant::new(&app).await, Tenant::new(&app).await];
        configure(&app, |settings| settings.mail.bulk_per_day = 1);
        let schedule = json!({ "name": "daily", "every": "day",
            "to": ["a@example.com", "b@example.com"] });
        for tenant in &tenants {
            let job =
                json!({ "name": "job", "kind": "heartbeat", "target": "db", "interval": "1h" });
            tenant.post("monitors", job).await;
            tenant.post("report-schedules", schedule.clone()).await;
        }
        backdate_monitors(&app).await;
        let mut tx = app.shared.store.begin().await.unwrap();
        tx.execute("UPDATE report_schedules SET due_at = due_at - 86400000", params![])
            .await
            .unwrap();
        tx.commit().await.unwrap();

        report_mails::run_once(&app.shared).await.unwrap();
        for mut tenant in tenants {
            tenant.expect_email("Average uptime").await;
            assert_eq!(remaining_output(tenant.server).await, "");
        }
    })
    .await;
}

#[tokio::test]
async fn password_is_hidden_and_kept_only_for_the_same_account() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let tenant = Tenant::new(&app).await;
        let owner = &tenant.owner;
        let saved = app.get(PATH, owner).await.json();
        app.request(Method::PUT, PATH, owner, saved.clone()).await.assert_status(200);
        assert_eq!(tenant.send_test(Value::Null).await["accepted"], true);
        for path in [PATH, "/api/v1/audit-log"] {
            assert!(!app.get(path, owner).await.assert_status(200).text.contains("hunter2"));
        }

        for (base, field, value, invalid_field) in [
            (&saved, "host", json!("localhost"), "password"),
            (&saved, "port", json!(587), "password"),
            (&saved, "from", json!("alerts"), "from"),
            (&tenant.settings, "host", json!("smtp.example.com:587"), "host"),
            (&tenant.settings, "host", json!("smtp.example.com"), "security"),
        ] {
            let mut body = base.clone();
            body[field] = value;
            app.request(Method::PUT, PATH, owner, body).await.assert_field_error(invalid_field);
        }

        for request in [Request::put(PATH), Request::delete(PATH)] {
            let stale_request = request
                .header(AUTHORIZATION, format!("Bearer {owner}"))
                .header(CONTENT_TYPE, "application/json")
                .header(IF_MATCH, "\"1\"")
                .body(Body::from(saved.to_string()));
            app.send(stale_request.unwrap()).await.assert_status(412);
        }

        app.request(Method::DELETE, PATH, owner, Value::Null).await.assert_status(204);
        assert_eq!(app.get(PATH, owner).await.json()["source"], "default");
    })
    .await;
}

#[tokio::test]
async fn errors_say_what_to_change() {
    let app = TestApp::new().await;
    let tenant = Tenant::new(&app).await;
    let closed_socket = tokio::net::TcpSocket::new_v4().unwrap();
    closed_socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let closed_port = closed_socket.local_addr().unwrap().port();

    for (field, value, advice) in [
        ("port", json!(closed_port), "connection refused; check the SMTP host and port"),
        ("security", json!("tls"), "did not respond with TLS; check the port"),
        ("security", json!("starttls"), "does not support STARTTLS; check the port"),
        ("password", json!("other"), "check the username and password"),
    ] {
        let mut settings = tenant.settings.clone();
        settings[field] = value;
        let result = tenant.send_test(settings).await;
        assert!(result["error"].as_str().unwrap().contains(advice), "{result}");
    }
}

#[tokio::test]
async fn egress_policy_and_operators_server_take_precedence() {
    let app = TestApp::new().await;
    let tenant = Tenant::new(&app).await;
    configure(&app, |settings| settings.egress.allow.clear());
    assert_eq!(tenant.send_test(Value::Null).await["blocked_destination"], "127.0.0.1");

    let operator_server = SmtpServer::start().await;
    let url = format!("smtp://127.0.0.1:{}", operator_server.port);
    configure(&app, |settings| settings.mail.smtp_url = Secret::new(url));
    assert_eq!(tenant.send_test(Value::Null).await["accepted"], true);
    assert_eq!(app.get(PATH, &tenant.owner).await.json()["source"], "config");
    assert_eq!(remaining_output(tenant.server).await, "");
}
