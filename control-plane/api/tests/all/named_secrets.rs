//! Tests for named secrets, covering permissions, host restrictions and propagation of new values.

use http::Method;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::people::Role;
use hyperverge_control_store::channel_secrets::decrypt_resolved_config;
use hyperverge_control_store::{Store, assignments, channels};
use hyperverge_test_fixtures::app::{TestApp, TestResponse};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

pub(crate) const SECRET_PATH: &str = "/api/v1/secrets/shop_token";

pub(crate) struct SecretsFixture {
    pub(crate) app: TestApp,
    pub(crate) organisation: OrganisationId,
    pub(crate) admin_token: String,
    pub(crate) editor_token: String,
}

impl SecretsFixture {
    pub(crate) async fn new(store: Store) -> Self {
        let app = TestApp::with_store(store);
        let (organisation, admin_token) = app.create_organisation().await;
        Self {
            editor_token: app.create_member_token(organisation, Role::Editor).await,
            app,
            organisation,
            admin_token,
        }
    }

    async fn with_secret(store: Store) -> Self {
        let fixture = Self::new(store).await;
        let secret =
            json!({ "name": "SHOP_TOKEN", "value": "first-value\n", "hosts": ["api.test"] });
        fixture.app.post("/api/v1/secrets", &fixture.admin_token, secret).await.assert_status(201);
        fixture
    }

    pub(crate) async fn patch(&self, path: &str, token: &str, body: Value) -> TestResponse {
        self.app.request(Method::PATCH, path, token, body).await
    }

    /// Creates a monitor that uses the secret, and returns its ID.
    pub(crate) async fn create_monitor(&self, name: &str) -> MonitorId {
        let response =
            self.app.post("/monitors", &self.editor_token, monitor_body(name, "api.test")).await;
        response.assert_status(201).json()["id"]
            .as_str()
            .and_then(|id| id.parse().ok())
            .expect("an id")
    }

    /// Returns the monitor revision and the resolved bearer token that would be sent to agents.
    pub(crate) async fn assigned_revision_and_token(&self, id: MonitorId) -> (i64, Value) {
        let mut tx = self.app.shared.store.read().await.expect("a transaction");
        let rows =
            assignments::load_monitors(&mut tx, self.organisation, vec![id]).await.expect("rows");
        let json =
            rows[0].decrypt_spec(&self.app.shared.keys, self.organisation).expect("readable");
        let spec: Value = serde_json::from_str(&json).expect("JSON");
        (rows[0].revision, spec["http"]["auth"]["bearer"].clone())
    }
}

fn monitor_body(name: &str, host: &str) -> Value {
    json!({ "name": name, "target": format!("https://{host}/"),
        "http": { "auth": { "bearer": "{{secret.SHOP_TOKEN}}" } } })
}

#[tokio::test]
async fn secret_update_propagates_to_monitors_and_channels() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::with_secret(store).await;
        let app = &fixture.app;
        let id = fixture.create_monitor("orders").await;
        let url = "https://api.test/?key={{secret.shop_token}}";
        let webhook = json!({ "name": "hook", "kind": "webhook", "config": { "url": url } });
        let created_channel = app
            .post("/api/v1/channels", &fixture.editor_token, webhook)
            .await
            .assert_status(201)
            .json();
        assert_eq!(created_channel["config"]["url"], url);
        assert_eq!(fixture.assigned_revision_and_token(id).await, (1, json!("first-value")));

        for _ in 0..2 {
            let patch_response = fixture
                .patch(SECRET_PATH, &fixture.editor_token, json!({ "value": "second" }))
                .await;
            let updated_secret = patch_response.assert_status(200).json();
            assert_eq!(
                (&updated_secret["uses"], &updated_secret["used_by"][1]["name"]),
                (&json!(2), &json!("orders"))
            );
            assert_eq!(fixture.assigned_revision_and_token(id).await, (2, json!("second")));
        }
        let mut tx = app.shared.store.read().await.unwrap();
        let channel =
            channels::find_by_name(&mut tx, fixture.organisation, "hook").await.unwrap().unwrap();
        drop(tx);
        let config = decrypt_resolved_config(&app.shared.keys, &channel).unwrap();
        assert_eq!(config.destination(), Some("https://api.test/?key=second"));

        fixture
            .patch(&format!("/monitors/{id}"), &fixture.editor_token, json!({ "name": "b" }))
            .await
            .assert_status(200);
        assert_eq!(fixture.assigned_revision_and_token(id).await, (3, json!("second")));
        let log = app.get("/api/v1/audit-log", &fixture.admin_token).await.assert_status(200).text;
        assert!(log.contains("another secret") && !log.contains("first-value"), "{log}");
    })
    .await;
}

#[tokio::test]
async fn editor_cannot_send_secret_to_unlisted_host() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::with_secret(store).await;
        let app = &fixture.app;
        let editor = &fixture.editor_token;
        let path = format!("/monitors/{}", fixture.create_monitor("orders").await);
        for route in ["/monitors", "/api/v1/checks"] {
            app.post(route, editor, monitor_body("a", "b.test"))
                .await
                .assert_status(422)
                .assert_field_error("http.auth.bearer");
        }
        fixture
            .patch(&path, editor, json!({ "target": "https://b.test" }))
            .await
            .assert_status(422);
        fixture
            .patch(SECRET_PATH, editor, json!({ "hosts": ["api.test", "b.test"] }))
            .await
            .assert_status(403);
        let webhook = json!({ "name": "hook", "kind": "webhook",
            "config": { "url": "https://b.test/{{secret.SHOP_TOKEN}}" } });
        app.post("/api/v1/channels", editor, webhook)
            .await
            .assert_status(422)
            .assert_field_error("config.url");

        let proxy = json!({ "http": { "proxy": "http://proxy.test:3128" } });
        fixture
            .patch(&path, editor, proxy.clone())
            .await
            .assert_status(403)
            .assert_field_error("http.proxy");
        fixture.patch(&path, &fixture.admin_token, proxy).await.assert_status(200);
        fixture.patch(&path, editor, json!({ "interval": "2m" })).await.assert_status(200);

        let (_, other_token) = app.create_organisation().await;
        app.post("/monitors", &other_token, monitor_body("a", "api.test")).await.assert_status(422);
    })
    .await;
}

#[tokio::test]
async fn secret_changes_that_break_monitors_are_rejected() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::with_secret(store).await;
        let app = &fixture.app;
        let admin = &fixture.admin_token;
        let id = fixture.create_monitor("orders").await;
        fixture
            .patch(SECRET_PATH, admin, json!({ "hosts": ["b.test"] }))
            .await
            .assert_status(422)
            .assert_field_error("hosts");
        fixture
            .patch(SECRET_PATH, admin, json!({ "value": "a\nb" }))
            .await
            .assert_status(422)
            .assert_field_error("value");
        fixture.patch(SECRET_PATH, admin, json!({ "name": "other" })).await.assert_status(409);
        app.request(Method::DELETE, SECRET_PATH, admin, Value::Null).await.assert_status(409);
        assert_eq!(fixture.assigned_revision_and_token(id).await, (1, json!("first-value")));

        let original_secret = app.get(SECRET_PATH, admin).await.assert_status(200).json();
        let resubmitted_secret = app
            .request(Method::PUT, SECRET_PATH, admin, original_secret.clone())
            .await
            .assert_status(200)
            .json();
        assert_eq!(resubmitted_secret, original_secret);
        app.request(Method::DELETE, &format!("/monitors/{id}"), admin, Value::Null)
            .await
            .assert_status(204);
        app.request(Method::DELETE, SECRET_PATH, admin, Value::Null).await.assert_status(204);
    })
    .await;
}

#[tokio::test]
async fn apply_creates_secret_before_dependent_monitor() {
    on_both_databases(async |store| {
        let fixture = SecretsFixture::new(store).await;
        let mut resources = [
            monitor_body("orders", "api.test"),
            json!({ "kind": "Secret", "name": "SHOP_TOKEN", "hosts": "api.test", "value": "a" }),
        ];
        resources[0]["kind"] = json!("Monitor");
        let apply = async |token: &str| {
            let body = json!({ "source": "git", "strict": false, "resources": resources });
            fixture.app.post("/api/v1/apply", token, body).await.assert_status(200).json()
        };
        assert_eq!(apply(&fixture.editor_token).await["applied"], false);
        assert_eq!(apply(&fixture.admin_token).await["applied"], true);
        assert_eq!(apply(&fixture.editor_token).await["unchanged"], 2);

        resources[1]["hosts"] = json!(["b.test"]);
        for (target, is_applied) in [("https://api.test/", false), ("https://b.test/", true)] {
            resources[0]["target"] = json!(target);
            let body = json!({ "source": "git", "strict": false, "resources": resources });
            let response = fixture
                .app
                .post("/api/v1/apply", &fixture.admin_token, body)
                .await
                .assert_status(200);
            assert_eq!(response.json()["applied"], is_applied);
        }
    })
    .await;
}
