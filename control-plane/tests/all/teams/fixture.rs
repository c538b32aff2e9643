//! An organisation with the teams `payments` and `search`.

use crate::support::bodies::unique_name;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::Store;
use hyperverge_test_fixtures::app::TestResponse;
use hyperverge_test_fixtures::editor::{EditorClient, HOUR};
use hyperverge_test_fixtures::seed::{backdate_monitors, insert_open_incident};
use serde_json::{Value, json};

/// Counts the queued work and history that [`COLLECTIONS`] do not show.
const QUEUE_SIZES: &str =
    "SELECT (SELECT COUNT(*) FROM trials) + (SELECT COUNT(*) FROM incident_events)
    + (SELECT COUNT(*) FROM deliveries WHERE state = 'pending') + (SELECT COUNT(*) FROM audit_log)
    + (SELECT COUNT(*) FROM monitor_revisions) + (SELECT COUNT(*) FROM status_letters) AS n";
const COLLECTIONS: &str = "monitors channels routes silences maintenance-windows objectives \
    report-schedules corrections secrets status-pages status-posts status-subscribers incidents \
    dead-letters sources";

pub(super) struct Teams {
    pub(super) owner: EditorClient,
    /// The API tokens of the two teams.
    pub(super) payments: String,
    pub(super) search: String,
}

pub(super) fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Returns a request that creates a resource of `team`, with `fields` replacing the defaults.
pub(super) fn body(collection: &str, team: &str, fields: Value) -> Value {
    let name = unique_name("r");
    let labels = json!({ "team": team });
    let matchers = json!({ "labels": labels });
    let now = clock::wall();
    let mut body = match collection {
        "monitors" => json!({ "name": name, "target": "https://example.com/", "labels": labels }),
        "channels" => {
            json!({ "name": name, "team": team, "kind": "email", "config": { "to": ["a@example.com"] } })
        }
        "routes" => json!({ "name": name, "match": matchers, "channels": [team] }),
        "silences" => json!({ "comment": name, "matchers": matchers, "ends_at": now + HOUR }),
        "maintenance-windows" => {
            json!({ "name": name, "matchers": matchers, "ends_at": now + HOUR })
        }
        "objectives" => json!({ "name": name, "labels": labels, "target": 99.9 }),
        "report-schedules" => json!({ "name": name, "labels": labels, "to": ["a@example.com"] }),
        "corrections" => json!({ "kind": "outage", "labels": labels, "reason": name,
            "starts_at": now - HOUR, "ends_at": now + TimeDelta::from_secs(1) }),
        "secrets" => json!({ "name": name, "team": team, "hosts": ["example.com"], "value": name }),
        "status-pages" => json!({ "name": name, "team": team, "title": "Status" }),
        "status-posts" => json!({ "page": team, "kind": "incident", "title": name }),
        other => panic!("no request for {other}"),
    };
    for (field, value) in fields.as_object().into_iter().flatten() {
        body[field] = value.clone();
    }
    body
}

impl Teams {
    /// Gives each team a monitor, channel, secret and status page that are named after it.
    pub(super) async fn new(store: Store) -> Self {
        let owner = EditorClient::new(store).await;
        // Snapshots make many requests in quick succession.
        let mut settings = Settings::clone(&owner.app.shared.settings());
        settings.limits.token_requests_per_second = 100_000;
        owner.app.shared.set_settings(settings);

        for team in ["payments", "search"] {
            for collection in ["monitors", "channels", "secrets", "status-pages"] {
                owner.create(collection, body(collection, team, json!({ "name": team }))).await;
            }
        }
        backdate_monitors(&owner.app).await;
        let payments = create_token(&owner, "payments").await;
        let search = create_token(&owner, "search").await;
        Self { owner, payments, search }
    }

    /// Sends a request such as `POST /monitors`.
    pub(super) async fn send(&self, token: &str, request: &str, body: Value) -> TestResponse {
        let (method, path) = request.split_once(' ').unwrap();
        self.owner
            .app
            .request(method.parse().unwrap(), &format!("/api/v1{path}"), token, body)
            .await
    }

    pub(super) async fn allowed(&self, token: &str, request: &str, body: Value) -> Value {
        let response = self.send(token, request, body).await;
        assert!(response.status.is_success(), "{request}: {response:?}");
        serde_json::from_str(&response.text).unwrap_or_default()
    }

    pub(super) async fn as_owner(&self, request: &str, body: Value) -> Value {
        self.allowed(&self.owner.token, request, body).await
    }

    /// Asserts that a request gets HTTP 403 and has no effect. Returns the error message.
    pub(super) async fn denied(&self, token: &str, request: &str, body: Value) -> String {
        let before = self.snapshot(request).await;
        let response = self.send(token, request, body.clone()).await;
        assert_eq!(response.status, 403, "{request} {body}: {response:?}");
        assert_eq!(self.snapshot(request).await, before, "{request} {body} had an effect");
        text(&response.json()["detail"])
    }

    /// Opens an incident for a new monitor of `team`, and returns the incident's ID.
    pub(super) async fn open_incident(&self, name: &str, team: &str) -> String {
        let (id, _) = insert_open_incident(&self.owner.app, self.owner.organisation, name).await;
        self.as_owner(&format!("PATCH /monitors/{name}"), json!({ "labels": { "team": team } }))
            .await;
        id
    }

    /// Reads the queues, the audit log's size and the collections that `request` addresses.
    async fn snapshot(&self, request: &str) -> Vec<Value> {
        let mut tx = self.owner.app.shared.store.read().await.unwrap();
        let row = tx.fetch_optional(QUEUE_SIZES, Vec::new()).await.unwrap().unwrap();
        drop(tx);

        let mut snapshot = vec![json!(row.get::<i64>("n").unwrap())];
        let is_addressed = |name: &&str| request.contains(name) || request == "POST /apply";
        for collection in COLLECTIONS.split_whitespace().filter(is_addressed) {
            snapshot.push(self.owner.get(&format!("/api/v1/{collection}?limit=200")).await);
        }
        snapshot
    }
}

pub(super) async fn create_token(owner: &EditorClient, team: &str) -> String {
    let request = json!({ "name": team, "role": "viewer", "teams": [team] });
    let response = owner.app.post("/api/v1/api-tokens", &owner.token, request).await;
    text(&response.assert_status(201).json()["token"])
}
