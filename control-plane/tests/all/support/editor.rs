//! An editor who makes monitors, and the resources that name them.

use super::app::App;
use http::Method;
use hyperverge_control_plane::store::Store;
use serde_json::{Value, json};
use uuid::Uuid;

pub(crate) const HOUR_MS: i64 = 3_600_000;

/// Methods that create a resource return its path.
pub(crate) struct Editor {
    pub(crate) app: App,
    pub(crate) organisation: Uuid,
    pub(crate) token: String,
}

/// A published page with a part that has these monitors, and a part without any.
pub(crate) fn page(monitors: &[&str]) -> Value {
    json!({ "name": "store", "title": "Store", "published": true, "groups": [{ "name": "All",
        "parts": [{ "name": "Shop", "monitors": monitors }, { "name": "Mail" }] }] })
}

pub(crate) fn id(path: &str) -> Uuid {
    path.rsplit('/').next().unwrap().parse().unwrap()
}

pub(crate) fn time(ms: i64) -> Value {
    json!(hyperverge_api_types::Timestamp(ms))
}

impl Editor {
    pub(crate) async fn new(store: Store) -> Self {
        let app = App::over(store);
        let (organisation, token) = app.organisation().await;
        Self { app, organisation, token }
    }

    pub(crate) async fn now(&self) -> i64 {
        self.app.shared.store.now().await.unwrap()
    }

    pub(crate) async fn create(&self, kind: &str, body: Value) -> String {
        let path = format!("/api/v1/{kind}");
        let made = self.app.post(&path, &self.token, body).await.expect(201).json();
        format!("{path}/{}", made["id"].as_str().unwrap())
    }

    pub(crate) async fn monitor(&self, name: &str, mut more: Value) -> String {
        more["name"] = json!(name);
        more["target"] = json!("https://example.com/");
        self.create("monitors", more).await
    }

    /// A maintenance window called `work`, for the next hour.
    pub(crate) async fn window(&self, matchers: Value) -> String {
        let ends_at = time(self.now().await + HOUR_MS);
        let body = json!({ "name": "work", "matchers": matchers, "ends_at": ends_at });
        self.create("maintenance-windows", body).await
    }

    /// A silence with the comment `known`, for the next hour.
    pub(crate) async fn silence(&self, monitors: &[&str]) -> String {
        let (matchers, ends_at) =
            (json!({ "monitors": monitors }), time(self.now().await + HOUR_MS));
        self.create(
            "silences",
            json!({ "comment": "known", "matchers": matchers, "ends_at": ends_at }),
        )
        .await
    }

    pub(crate) async fn get(&self, path: &str) -> Value {
        self.app.get(path, &self.token).await.expect(200).json()
    }

    pub(crate) async fn patch(&self, path: &str, change: Value) -> Value {
        self.app.call(Method::PATCH, path, &self.token, change).await.expect(200).json()
    }

    pub(crate) async fn rename(&self, path: &str, name: &str) {
        self.patch(path, json!({ "name": name })).await;
    }

    pub(crate) async fn delete(&self, path: &str) {
        self.app.call(Method::DELETE, path, &self.token, Value::Null).await.expect(204);
    }

    /// Applies these resources with `prune`, and returns the changes.
    pub(crate) async fn apply(&self, resources: Value) -> Value {
        let body = json!({ "source": "git", "prune": true, "resources": resources });
        let answer = self.app.post("/api/v1/apply", &self.token, body).await.expect(200).json();
        assert_eq!(answer["applied"], true, "{answer}");
        answer["items"].clone()
    }
}
