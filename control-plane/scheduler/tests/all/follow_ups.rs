//! Tests for escalations, reminders, route schedules, and per-channel group notifications.

use crate::replay::{ApiScene, at};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{IncidentId, MonitorId};
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::history::{self, MonitorSpan};
use hyperverge_control_store::{Store, incidents};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const NOTHING: [&str; 0] = [];

impl ApiScene {
    /// Advances time and returns the notifications sent as a result.
    pub(super) async fn after(&mut self, ms: TimeDelta) -> Vec<String> {
        let before = self.scene.outbox().await.len();
        self.scene.time_passes(ms).await;
        for _ in 0..2 {
            self.scene.round().await;
        }
        self.scene.sent(before).await
    }

    pub(super) async fn acknowledge(&self, incident: IncidentId) {
        let mut tx = self.scene.begin().await;
        let (organisation, now) = (self.scene.organisation(), tx.now().await.unwrap());
        assert!(
            incidents::acknowledge(&mut tx, organisation, incident, clock::new_id(), now)
                .await
                .unwrap()
        );
        tx.commit().await.unwrap();
    }

    pub(super) async fn failing(&self, name: &str, more: Value) -> MonitorId {
        let monitor = self.scene.monitor(name, "edge.example", more).await;
        self.scene.see(&[monitor], &[0, 1, 2]).await;
        monitor
    }
}

pub(super) async fn escalating(store: Store) -> ApiScene {
    let asked = ApiScene::new(store, 3).await;
    for name in ["lead", "boss"] {
        asked.scene.channel(name, false).await;
    }
    let steps = json!([
        { "after": "10m", "channels": ["lead"] },
        { "after": "20m", "channels": ["lead", "boss"] },
    ]);
    asked.post("routes", json!({ "name": "all", "channels": ["hook"], "escalate": steps })).await;
    asked
}

#[tokio::test]
async fn each_step_is_taken_once_and_hears_the_end() {
    on_both(async |store| {
        let mut asked = escalating(store).await;
        let shop = asked.failing("shop", json!({})).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened shop"]);
        assert_eq!(asked.after(9 * MINUTE).await, NOTHING);
        assert_eq!(asked.after(MINUTE).await, ["lead opened shop"]);
        assert_eq!(asked.after(10 * MINUTE).await, ["lead reminder shop", "boss opened shop"]);
        assert_eq!(asked.after(600 * MINUTE).await, NOTHING);

        asked.scene.see(&[shop], &[]).await;
        assert_eq!(
            asked.after(TimeDelta::ZERO).await,
            ["hook", "lead", "boss"].map(|to| format!("{to} resolved shop"))
        );
    })
    .await;
}

#[tokio::test]
async fn backtest_counts_an_escalated_outage_as_notified_once() {
    on_both(async |store| {
        let mut asked = escalating(store).await;
        let shop = asked.failing("shop", json!({})).await;
        for minutes in [0, 10, 10] {
            assert!(!asked.after(minutes * MINUTE).await.is_empty());
        }
        asked.scene.see(&[shop], &[]).await;
        asked.after(TimeDelta::ZERO).await;

        let mut tx = asked.scene.begin().await;
        let (organisation_id, until) = (asked.scene.organisation(), tx.now().await.unwrap());
        let span = MonitorSpan { organisation_id, monitor_id: shop, from: Timestamp::UNIX_EPOCH, until };
        let [outage] = history::load_outages(&mut tx, span, 9).await.unwrap().try_into().unwrap();
        let pages: Vec<_> = outage.notifications.iter().map(|it| (it.kind, it.regions.len())).collect();
        assert_eq!(pages, [(NoticeKind::Opened, 3), (NoticeKind::Resolved, 0)]);
    })
    .await;
}

#[tokio::test]
async fn silence_pauses_the_steps_and_acknowledging_stops_them() {
    on_both(async |store| {
        let mut asked = escalating(store).await;
        asked.failing("shop", json!({})).await;
        asked.after(TimeDelta::ZERO).await;
        asked.after(4 * MINUTE).await;

        let ends_at = at(clock::wall() + 30 * MINUTE);
        let silence =
            json!({ "comment": "known", "ends_at": ends_at, "matchers": { "monitors": ["*"] } });
        asked.post("silences", silence).await;
        // Advancing time shifts the silence into the past, so backdate the monitor to exist by
        // then.
        let mut tx = asked.scene.begin().await;
        tx.execute("UPDATE monitor_revisions SET created_at = 0", Vec::new()).await.unwrap();
        tx.commit().await.unwrap();

        assert_eq!(asked.after(29 * MINUTE).await, NOTHING);
        assert_eq!(asked.after(6 * MINUTE).await, NOTHING, "9 minutes outside the silence");
        assert_eq!(asked.after(2 * MINUTE).await, ["lead opened shop"]);
        asked.acknowledge(asked.scene.incident("shop").await.id).await;
        assert_eq!(asked.after(600 * MINUTE).await, NOTHING);
    })
    .await;
}

#[tokio::test]
async fn only_the_channel_that_asks_is_reminded_until_the_group_is_acknowledged() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let config = json!({ "to": ["ann@example.com"] });
        let channel =
            json!({ "name": "mail", "kind": "email", "config": config, "remind_every": "1m" });
        asked.post("channels", channel).await;

        let first = asked.failing("first", json!({})).await;
        asked.failing("second", json!({})).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await.len(), 2);
        assert_eq!(asked.after(MINUTE / 2).await, NOTHING);
        assert_eq!(asked.after(MINUTE / 2).await, ["mail reminder first"]);

        asked.scene.see(&[first], &[]).await;
        assert_eq!(asked.after(MINUTE).await, ["mail reminder second"]);
        let lead = asked.scene.outbox().await.pop().unwrap().1.incident_id;
        assert_eq!(lead, asked.scene.incident("first").await.id);
        asked.acknowledge(lead).await;
        assert_eq!(asked.after(MINUTE).await, NOTHING);
    })
    .await;
}

#[tokio::test]
async fn route_applies_only_in_its_hours_and_then_hears_what_goes_on() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let hour = clock::wall().div_euclid(60 * MINUTE);
        let hours = |from: i64, until: i64| {
            let time = |offset: i64| format!("{}:00", (hour + offset) % 24);
            json!([{ "from": time(from), "until": time(until), "time_zone": "UTC" }])
        };

        for name in ["later", "present"] {
            asked.scene.channel(name, false).await;
        }
        asked
            .post("routes", json!({ "name": "later", "channels": ["later"], "hours": hours(3, 4) }))
            .await;
        asked.failing("shop", json!({})).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened shop"]);

        asked
            .post(
                "routes",
                json!({ "name": "present", "channels": ["present"], "hours": hours(0, 2) }),
            )
            .await;
        assert_eq!(asked.after(120 * MINUTE).await, ["present opened shop"]);
    })
    .await;
}

#[tokio::test]
async fn team_hears_the_end_of_its_own_members() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.scene.channel("search", false).await;
        let shop = asked.failing("shop", json!({})).await;
        let search = asked.failing("search", json!({ "notify": ["search"] })).await;
        assert_eq!(
            asked.after(TimeDelta::ZERO).await,
            ["hook opened shop", "search opened search"]
        );

        asked.scene.see(&[search], &[]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, NOTHING, "the others may recover too");
        assert_eq!(asked.after(2 * MINUTE).await, ["search resolved search"]);
        asked.scene.see(&[shop], &[]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook resolved shop"]);
        let outbox = asked.scene.outbox().await;
        assert!(outbox.iter().all(|(_, it)| it.incident_id == outbox[0].1.incident_id));
    })
    .await;
}

#[tokio::test]
async fn alertmanager_gets_each_member_with_its_labels_and_its_own_end() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let config = json!({ "url": "https://alerts.example.com" });
        asked
            .post("channels", json!({ "name": "am", "kind": "alertmanager", "config": config }))
            .await;

        let shop = asked.failing("shop", json!({ "labels": { "team": "a" } })).await;
        let search = asked.failing("search", json!({ "labels": { "team": "b" } })).await;
        assert_eq!(
            asked.after(TimeDelta::ZERO).await,
            ["hook opened shop", "am opened shop", "am opened search"]
        );
        let (_, last) = asked.scene.outbox().await.pop().unwrap();
        assert_eq!((last.kind, &*last.labels["team"], last.group), (NoticeKind::Opened, "b", None));

        asked.scene.see(&[shop], &[]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["am resolved shop"]);
        asked.scene.see(&[search], &[]).await;
        assert_eq!(asked.after(MINUTE).await, ["hook resolved shop", "am resolved search"]);
    })
    .await;
}
