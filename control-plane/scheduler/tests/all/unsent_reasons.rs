//! Tests that the explanation for an unsent alert gives the reason for that alert, and not for an
//! unrelated notification.

use crate::replay::{ApiFixture, json_timestamp};
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::Scope;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::notification::route::{Route, RouteMatcher};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::params;
use hyperverge_control_store::routes::{ROUTES, StoredRoute};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

impl ApiFixture {
    /// Routes single-region failures to a dedicated channel.
    async fn add_local_route(&self) {
        self.env.create_channel("team", false).await;
        let matcher = RouteMatcher { scope: vec![Scope::Local], ..RouteMatcher::default() };
        let route = Route {
            name: "quiet".to_owned(),
            matcher,
            channels: vec!["team".to_owned()],
            escalate: Vec::new(),
            hours: Vec::new(),
            rotation: None,
        };
        let id = clock::new_id();
        let revision = 1;
        let route = StoredRoute {
            id,
            route,
            revision,
            created_at: Timestamp::UNIX_EPOCH,
            updated_at: Timestamp::UNIX_EPOCH,
        };
        let mut tx = self.env.begin().await;
        ROUTES.insert(&mut tx, self.env.organisation(), &route).await.unwrap();
        tx.commit().await.unwrap();
    }

    /// Postpones all pending notifications, as if they were waiting to be grouped.
    async fn extend_group_wait(&self) {
        let mut tx = self.env.begin().await;
        let now = tx.now().await.unwrap();
        let sql = "UPDATE page_intents SET due_at = $1 WHERE settled_at IS NULL";
        tx.execute(sql, params![now + TimeDelta::from_hours(1)]).await.unwrap();
        tx.commit().await.unwrap();
    }

    /// Returns the explanation of the monitor's current state, and its summary.
    async fn explain_monitor(&self, monitor: MonitorId) -> (Value, String) {
        let explanation = self.get(&format!("monitors/{monitor}/explain")).await;
        let summary = explanation["summary"].as_str().unwrap().to_owned();
        (explanation, summary)
    }
}

#[tokio::test]
async fn explanation_reports_why_outage_alert_is_still_pending() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let shop = api.env.create_monitor("shop", "shop.example", json!({})).await;
        api.env.set_failing_regions(&[shop], &[0]).await;
        api.flush_notifications().await;
        api.env.set_failing_regions(&[shop], &[0, 1]).await;
        api.extend_group_wait().await;

        let (_, summary) = api.explain_monitor(shop).await;
        let expected = "The alert was delayed: waiting until";
        assert!(summary.contains(expected), "{summary}");
        let incident = api.explain(api.env.incident_for("shop").await.id).await;
        let summary = incident["summary"].as_str().unwrap();
        assert!(summary.contains("none sent (the alert is pending)"), "{summary}");
    })
    .await;
}

#[tokio::test]
async fn low_priority_notification_does_not_count_as_alert() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.add_local_route().await;
        let shop = api.env.create_monitor("shop", "shop.example", json!({})).await;
        api.env.set_failing_regions(&[shop], &[0]).await;
        api.flush_notifications().await;
        api.env.deliver_all().await;
        let (explanation, summary) = api.explain_monitor(shop).await;
        assert!(summary.starts_with("Only a low-priority notification was sent, at"), "{summary}");
        assert!(summary.contains("shop was down in 1 of 3 regions, but the quorum is 2"), "{summary}");
        assert_eq!(explanation["deliveries"][0]["quiet"], true);

        let mut tx = api.env.begin().await;
        let now = tx.now().await.unwrap();
        drop(tx);
        let silence = json!({ "comment": "we know", "ends_at": json_timestamp(now + TimeDelta::from_hours(1)),
            "matchers": { "monitors": ["shop"] } });
        api.post("silences", silence).await;
        api.env.set_failing_regions(&[shop], &[0, 1]).await;
        let (_, due_summary) = api.explain_monitor(shop).await;
        assert!(due_summary.starts_with("No alert sent yet: shop was down in 2 of 3 regions"), "{due_summary}");
        assert!(due_summary.contains("The alert was delayed: the alert was queued"), "{due_summary}");

        api.flush_notifications().await;
        let (explanation, suppressed_summary) = api.explain_monitor(shop).await;
        assert!(suppressed_summary.contains("delayed: suppressed by the silence we know"), "{suppressed_summary}");
        assert_eq!(explanation["intents"][0]["quiet"], false);
        assert!(explanation["intents"][0]["held"].as_str().unwrap().contains("we know"));
        let incident = api.explain(api.env.incident_for("shop").await.id).await;
        let summary = incident["summary"].as_str().unwrap();
        let expected = "none sent (suppressed by";
        assert!(summary.contains(expected), "{summary}");
    })
    .await;
}
