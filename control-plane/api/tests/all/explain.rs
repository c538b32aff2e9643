//! Tests the explain endpoints for a degraded monitor, which sends low-priority notifications to
//! its channels.

use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::Store;
use hyperverge_test_fixtures::app::App;
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

/// A monitor named `shop` that runs in three regions, and an API client for querying it.
struct Shop {
    scene: Scene,
    monitor: MonitorId,
    app: App,
    token: String,
}

impl Shop {
    async fn new(store: Store) -> Self {
        let scene = Scene::new(store, 3).await;
        let monitor = scene.monitor("shop", "shop.example", json!({})).await;
        let app = App::over(scene.fixture.shared.store.clone());
        let token = app.member(scene.organisation(), Role::Editor).await;
        Self { scene, monitor, app, token }
    }

    async fn degrade(&self) {
        let mut tx = self.scene.begin().await;
        self.scene.degrade(&mut tx, &[self.monitor]).await;
        tx.commit().await.unwrap();
    }

    /// Sends all pending notifications that are not suppressed.
    async fn notify(&mut self) {
        self.scene.everything_is_due().await;
        self.scene.round().await;
    }

    /// Returns the summary from `GET /monitors/{id}/explain`.
    async fn explain_monitor(&self) -> String {
        self.summary(&format!("monitors/{}", self.monitor)).await
    }

    /// Returns the summary from `GET /incidents/{id}/explain`.
    async fn explain_incident(&self) -> String {
        let incident = self.scene.incident("shop").await;
        self.summary(&format!("incidents/{}", incident.id)).await
    }

    async fn summary(&self, subject: &str) -> String {
        let path = format!("/api/v1/{subject}/explain");
        let explained = self.app.get(&path, &self.token).await.expect(200).json();
        explained["summary"].as_str().unwrap().to_owned()
    }
}

#[tokio::test]
async fn the_silence_that_suppresses_a_low_priority_notification_is_named() {
    on_both(async |store| {
        let mut shop = Shop::new(store).await;
        let now = shop.app.shared.store.now().await.unwrap();
        let silence = json!({ "comment": "deploy", "ends_at": ApiTimestamp::from(now + TimeDelta::from_hours(1)),
            "matchers": { "monitors": ["shop"] } });
        shop.app.post("/api/v1/silences", &shop.token, silence).await.expect(201);
        shop.degrade().await;
        shop.notify().await;

        let said = shop.explain_monitor().await;
        let degraded = "No notification yet: shop was degraded in 3 of 3 regions";
        assert!(said.starts_with(degraded), "{said}");
        assert!(said.contains("waited: suppressed by the silence deploy"), "{said}");
        let said = shop.explain_incident().await;
        assert!(said.contains("nobody was notified (suppressed by the silence deploy)"), "{said}");
    })
    .await;
}

#[tokio::test]
async fn a_notification_that_was_dropped_does_not_hide_the_one_that_was_sent() {
    on_both(async |store| {
        let mut shop = Shop::new(store).await;
        shop.degrade().await;
        shop.notify().await;

        // The monitor goes down, but too briefly to trigger an outage notification.
        shop.scene.see(&[shop.monitor], &[0, 1]).await;
        shop.degrade().await;
        shop.notify().await;

        let said = shop.explain_incident().await;
        assert!(said.contains("hook is being notified"), "{said}");
        let said = shop.explain_monitor().await;
        assert!(said.ends_with("hook had not accepted it yet."), "{said}");

        shop.scene.deliver().await;
        let said = shop.explain_monitor().await;
        assert!(said.starts_with("People had been notified at "), "{said}");
        assert!(said.contains("shop was degraded in 3 of 3 regions"), "{said}");
    })
    .await;
}
