//! Tests for named secrets, covering permissions, host restrictions and propagation of new values.

use http::Method;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::people::Role;
use hyperverge_control_store::channel_secrets::decrypt_resolved_config;
use hyperverge_control_store::{Store, assignments, channels};
use hyperverge_test_fixtures::app::{Answer, App};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

pub(crate) const PATH: &str = "/api/v1/secrets/shop_token";

pub(crate) struct Team {
    pub(crate) app: App,
    pub(crate) organisation: OrganisationId,
    pub(crate) admin: String,
    pub(crate) editor: String,
}

impl Team {
    pub(crate) async fn new(store: Store) -> Self {
        let app = App::over(store);
        let (organisation, admin) = app.organisation().await;
        Self { editor: app.member(organisation, Role::Editor).await, app, organisation, admin }
    }

    async fn with_secret(store: Store) -> Self {
        let team = Self::new(store).await;
        let secret =
            json!({ "name": "SHOP_TOKEN", "value": "first-value\n", "hosts": ["api.test"] });
        team.app.post("/api/v1/secrets", &team.admin, secret).await.expect(201);
        team
    }

    pub(crate) async fn patch(&self, path: &str, token: &str, body: Value) -> Answer {
        self.app.call(Method::PATCH, path, token, body).await
    }

    /// Creates a monitor that uses the secret, and returns its ID.
    pub(crate) async fn monitor(&self, name: &str) -> MonitorId {
        let made = self.app.post("/monitors", &self.editor, monitor(name, "api.test")).await;
        made.expect(201).json()["id"].as_str().and_then(|id| id.parse().ok()).expect("an id")
    }

    /// Returns the monitor revision and the resolved bearer token that would be sent to agents.
    pub(crate) async fn assigned(&self, id: MonitorId) -> (i64, Value) {
        let mut tx = self.app.shared.store.read().await.expect("a transaction");
        let rows = assignments::load_monitors(&mut tx, self.organisation, vec![id]).await.expect("rows");
        let json = rows[0].decrypt_spec(&self.app.shared.keys, self.organisation).expect("readable");
        let spec: Value = serde_json::from_str(&json).expect("JSON");
        (rows[0].revision, spec["http"]["auth"]["bearer"].clone())
    }
}

fn monitor(name: &str, host: &str) -> Value {
    json!({ "name": name, "target": format!("https://{host}/"),
        "http": { "auth": { "bearer": "{{secret.SHOP_TOKEN}}" } } })
}

#[tokio::test]
async fn new_value_reaches_monitors_and_channels() {
    on_both(async |store| {
        let team = Team::with_secret(store).await;
        let (app, id) = (&team.app, team.monitor("orders").await);
        let url = "https://api.test/?key={{secret.shop_token}}";
        let hook = json!({ "name": "hook", "kind": "webhook", "config": { "url": url } });
        let shown = app.post("/api/v1/channels", &team.editor, hook).await.expect(201).json();
        assert_eq!(shown["config"]["url"], url);
        assert_eq!(team.assigned(id).await, (1, json!("first-value")));

        for _ in 0..2 {
            let changed = team.patch(PATH, &team.editor, json!({ "value": "second" })).await;
            let changed = changed.expect(200).json();
            assert_eq!(
                (&changed["uses"], &changed["used_by"][1]["name"]),
                (&json!(2), &json!("orders"))
            );
            assert_eq!(team.assigned(id).await, (2, json!("second")));
        }
        let mut tx = app.shared.store.read().await.unwrap();
        let channel = channels::find_by_name(&mut tx, team.organisation, "hook").await.unwrap().unwrap();
        drop(tx);
        let sent = decrypt_resolved_config(&app.shared.keys, &channel).unwrap();
        assert_eq!(sent.destination(), Some("https://api.test/?key=second"));

        team.patch(&format!("/monitors/{id}"), &team.editor, json!({ "name": "b" }))
            .await
            .expect(200);
        assert_eq!(team.assigned(id).await, (3, json!("second")));
        let log = app.get("/api/v1/audit-log", &team.admin).await.expect(200).text;
        assert!(log.contains("another secret") && !log.contains("first-value"), "{log}");
    })
    .await;
}

#[tokio::test]
async fn editor_cannot_send_a_secret_elsewhere() {
    on_both(async |store| {
        let team = Team::with_secret(store).await;
        let (app, editor) = (&team.app, &team.editor);
        let path = format!("/monitors/{}", team.monitor("orders").await);
        for route in ["/monitors", "/api/v1/checks"] {
            app.post(route, editor, monitor("a", "b.test"))
                .await
                .expect(422)
                .names("http.auth.bearer");
        }
        team.patch(&path, editor, json!({ "target": "https://b.test" })).await.expect(422);
        team.patch(PATH, editor, json!({ "hosts": ["api.test", "b.test"] })).await.expect(403);
        let hook = json!({ "name": "hook", "kind": "webhook",
            "config": { "url": "https://b.test/{{secret.SHOP_TOKEN}}" } });
        app.post("/api/v1/channels", editor, hook).await.expect(422).names("config.url");

        let proxy = json!({ "http": { "proxy": "http://proxy.test:3128" } });
        team.patch(&path, editor, proxy.clone()).await.expect(403).names("http.proxy");
        team.patch(&path, &team.admin, proxy).await.expect(200);
        team.patch(&path, editor, json!({ "interval": "2m" })).await.expect(200);

        let (_, stranger) = app.organisation().await;
        app.post("/monitors", &stranger, monitor("a", "api.test")).await.expect(422);
    })
    .await;
}

#[tokio::test]
async fn secret_in_use_keeps_its_monitors_working() {
    on_both(async |store| {
        let team = Team::with_secret(store).await;
        let (app, admin, id) = (&team.app, &team.admin, team.monitor("orders").await);
        team.patch(PATH, admin, json!({ "hosts": ["b.test"] })).await.expect(422).names("hosts");
        team.patch(PATH, admin, json!({ "value": "a\nb" })).await.expect(422).names("value");
        team.patch(PATH, admin, json!({ "name": "other" })).await.expect(409);
        app.call(Method::DELETE, PATH, admin, Value::Null).await.expect(409);
        assert_eq!(team.assigned(id).await, (1, json!("first-value")));

        let shown = app.get(PATH, admin).await.expect(200).json();
        let same = app.call(Method::PUT, PATH, admin, shown.clone()).await.expect(200).json();
        assert_eq!(same, shown);
        app.call(Method::DELETE, &format!("/monitors/{id}"), admin, Value::Null).await.expect(204);
        app.call(Method::DELETE, PATH, admin, Value::Null).await.expect(204);
    })
    .await;
}

#[tokio::test]
async fn file_creates_a_secret_before_its_monitor() {
    on_both(async |store| {
        let team = Team::new(store).await;
        let mut resources = [
            monitor("orders", "api.test"),
            json!({ "kind": "Secret", "name": "SHOP_TOKEN", "hosts": "api.test", "value": "a" }),
        ];
        resources[0]["kind"] = json!("Monitor");
        let apply = async |token: &str| {
            let body = json!({ "source": "git", "resources": resources });
            team.app.post("/api/v1/apply", token, body).await.expect(200).json()
        };
        assert_eq!(apply(&team.editor).await["applied"], false);
        assert_eq!(apply(&team.admin).await["applied"], true);
        assert_eq!(apply(&team.editor).await["unchanged"], 2);

        resources[1]["hosts"] = json!(["b.test"]);
        for (target, is_applied) in [("https://api.test/", false), ("https://b.test/", true)] {
            resources[0]["target"] = json!(target);
            let body = json!({ "source": "git", "resources": resources });
            let moved = team.app.post("/api/v1/apply", &team.admin, body).await.expect(200);
            assert_eq!(moved.json()["applied"], is_applied);
        }
    })
    .await;
}
