//! Tests that the explanation for an unsent alert gives the reason for that alert, and not for an
//! unrelated notification.

use crate::replay::{ApiScene, at};
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::Scope;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::notification::route::{RouteMatcher, Route};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::params;
use hyperverge_control_store::routes::{ROUTES, StoredRoute};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

impl ApiScene {
    /// Routes single-region failures to a dedicated channel.
    async fn quiet_route(&self) {
        self.scene.channel("team", false).await;
        let matches = RouteMatcher { scope: vec![Scope::Local], ..RouteMatcher::default() };
        let route = Route {
            name: "quiet".to_owned(),
            matcher: matches,
            channels: vec!["team".to_owned()],
            escalate: Vec::new(),
            hours: Vec::new(),
        };
        let (id, revision) = (clock::new_id(), 1);
        let route = StoredRoute {
            id,
            route,
            revision,
            created_at: Timestamp::UNIX_EPOCH,
            updated_at: Timestamp::UNIX_EPOCH,
        };
        let mut tx = self.scene.begin().await;
        ROUTES.insert(&mut tx, self.scene.organisation(), &route).await.unwrap();
        tx.commit().await.unwrap();
    }

    /// Postpones all pending notifications, as if they were waiting to be grouped.
    async fn group_wait(&self) {
        let mut tx = self.scene.begin().await;
        let now = tx.now().await.unwrap();
        let sql = "UPDATE page_intents SET due_at = $1 WHERE settled_at IS NULL";
        tx.execute(sql, params![now + TimeDelta::from_hours(1)]).await.unwrap();
        tx.commit().await.unwrap();
    }

    /// Returns the explanation of the monitor's current state, and its summary.
    async fn now(&self, monitor: MonitorId) -> (Value, String) {
        let reported = self.get(&format!("monitors/{monitor}/explain")).await;
        let said = reported["summary"].as_str().unwrap().to_owned();
        (reported, said)
    }
}

#[tokio::test]
async fn what_nobody_heard_quietly_is_not_why_the_page_waits() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let shop = asked.scene.monitor("shop", "shop.example", json!({})).await;
        asked.scene.see(&[shop], &[0]).await;
        asked.settle().await;
        asked.scene.see(&[shop], &[0, 1]).await;
        asked.group_wait().await;

        let (_, said) = asked.now(shop).await;
        let waits = "the notification waited: other incidents with the same cause may begin until";
        assert!(said.contains(waits), "{said}");
        let incident = asked.explain(asked.scene.incident("shop").await.id).await;
        let said = incident["summary"].as_str().unwrap();
        assert!(said.contains("nobody was notified (its notification waits)"), "{said}");
    })
    .await;
}

#[tokio::test]
async fn low_priority_notification_is_no_alert() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.quiet_route().await;
        let shop = asked.scene.monitor("shop", "shop.example", json!({})).await;
        asked.scene.see(&[shop], &[0]).await;
        asked.settle().await;
        asked.scene.deliver().await;
        let (reported, said) = asked.now(shop).await;
        assert!(said.starts_with("Only a low-priority notification had been sent, at"), "{said}");
        assert!(said.contains("shop was down in 1 of 3 regions, and its quorum is 2"), "{said}");
        assert_eq!(reported["deliveries"][0]["quiet"], true);

        let mut tx = asked.scene.begin().await;
        let now = tx.now().await.unwrap();
        drop(tx);
        let silence = json!({ "comment": "we know", "ends_at": at(now + TimeDelta::from_hours(1)),
            "matchers": { "monitors": ["shop"] } });
        asked.post("silences", silence).await;
        asked.scene.see(&[shop], &[0, 1]).await;
        let (_, due) = asked.now(shop).await;
        assert!(due.starts_with("No notification yet: shop was down in 2 of 3 regions"), "{due}");
        assert!(due.contains("the notification waited: it was due"), "{due}");

        asked.settle().await;
        let (reported, held) = asked.now(shop).await;
        assert!(held.contains("waited: suppressed by the silence we know"), "{held}");
        assert_eq!(reported["intents"][0]["quiet"], false);
        assert!(reported["intents"][0]["held"].as_str().unwrap().contains("we know"));
        let incident = asked.explain(asked.scene.incident("shop").await.id).await;
        let said = incident["summary"].as_str().unwrap();
        let words = "nobody was notified (suppressed by";
        assert!(said.contains(words), "{said}");
    })
    .await;
}
