//! Tests for escalations, reminders, route schedules, and per-channel group notifications.

use crate::replay::{ApiFixture, json_timestamp};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{IncidentId, MonitorId};
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::history::{self, MonitorSpan};
use hyperverge_control_store::{Store, incidents};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const NO_NOTIFICATIONS: [&str; 0] = [];

impl ApiFixture {
    /// Advances time and returns the notifications sent as a result.
    pub(super) async fn notifications_after(&mut self, duration: TimeDelta) -> Vec<String> {
        let sent_before = self.env.outbox().await.len();
        self.env.deliver_and_advance(duration).await;
        for _ in 0..2 {
            self.env.run_correlator().await;
        }
        self.env.notifications_since(sent_before).await
    }

    pub(super) async fn acknowledge(&self, incident: IncidentId) {
        let mut tx = self.env.begin().await;
        let organisation = self.env.organisation();
        let now = tx.now().await.unwrap();
        let members = incidents::list_alert_members(&mut tx, organisation, incident).await.unwrap();
        let members = incidents::AlertMembers::new(incident, &members);
        assert!(
            incidents::acknowledge(&mut tx, organisation, members, clock::new_id(), now)
                .await
                .unwrap()
        );
        tx.commit().await.unwrap();
    }

    pub(super) async fn add_failing_monitor(&self, name: &str, overrides: Value) -> MonitorId {
        let monitor = self.env.create_monitor(name, "edge.example", overrides).await;
        self.env.set_failing_regions(&[monitor], &[0, 1, 2]).await;
        monitor
    }
}

pub(super) async fn fixture_with_escalation(store: Store) -> ApiFixture {
    let api = ApiFixture::new(store, 3).await;
    for name in ["lead", "boss"] {
        api.env.create_channel(name, false).await;
    }
    let steps = json!([
        { "after": "10m", "channels": ["lead"] },
        { "after": "20m", "channels": ["lead", "boss"] },
    ]);
    api.post("routes", json!({ "name": "all", "channels": ["hook"], "escalate": steps })).await;
    api
}

#[tokio::test]
async fn each_escalation_step_notifies_once_and_on_recovery() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        let shop = api.add_failing_monitor("shop", json!({})).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook opened shop"]);
        assert_eq!(api.notifications_after(9 * MINUTE).await, NO_NOTIFICATIONS);
        assert_eq!(api.notifications_after(MINUTE).await, ["lead opened shop"]);
        assert_eq!(
            api.notifications_after(10 * MINUTE).await,
            ["lead reminder shop", "boss opened shop"]
        );
        assert_eq!(api.notifications_after(600 * MINUTE).await, NO_NOTIFICATIONS);

        api.env.set_failing_regions(&[shop], &[]).await;
        assert_eq!(
            api.notifications_after(TimeDelta::ZERO).await,
            ["hook", "lead", "boss"].map(|channel| format!("{channel} resolved shop"))
        );
    })
    .await;
}

#[tokio::test]
async fn backtest_counts_escalated_outage_once() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        let shop = api.add_failing_monitor("shop", json!({})).await;
        for minutes in [0, 10, 10] {
            assert!(!api.notifications_after(minutes * MINUTE).await.is_empty());
        }
        api.env.set_failing_regions(&[shop], &[]).await;
        api.notifications_after(TimeDelta::ZERO).await;

        let mut tx = api.env.begin().await;
        let organisation_id = api.env.organisation();
        let until = tx.now().await.unwrap();
        let span =
            MonitorSpan { organisation_id, monitor_id: shop, from: Timestamp::UNIX_EPOCH, until };
        let [outage] = history::load_outages(&mut tx, span, 9).await.unwrap().try_into().unwrap();
        let notifications: Vec<_> = outage
            .notifications
            .iter()
            .map(|notification| (notification.kind, notification.regions.len()))
            .collect();
        assert_eq!(notifications, [(NoticeKind::Opened, 3), (NoticeKind::Resolved, 0)]);
    })
    .await;
}

#[tokio::test]
async fn silence_pauses_escalation_and_acknowledgement_stops_it() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        api.add_failing_monitor("shop", json!({})).await;
        api.notifications_after(TimeDelta::ZERO).await;
        api.notifications_after(4 * MINUTE).await;

        let ends_at = json_timestamp(clock::wall() + 30 * MINUTE);
        let silence =
            json!({ "comment": "known", "ends_at": ends_at, "matchers": { "monitors": ["*"] } });
        api.post("silences", silence).await;
        // Advancing time shifts the silence into the past, so backdate the monitor to exist by
        // then.
        let mut tx = api.env.begin().await;
        tx.execute("UPDATE monitor_revisions SET created_at = 0", Vec::new()).await.unwrap();
        tx.commit().await.unwrap();

        assert_eq!(api.notifications_after(29 * MINUTE).await, NO_NOTIFICATIONS);
        assert_eq!(
            api.notifications_after(6 * MINUTE).await,
            NO_NOTIFICATIONS,
            "9 minutes outside the silence"
        );
        assert_eq!(api.notifications_after(2 * MINUTE).await, ["lead opened shop"]);
        api.acknowledge(api.env.incident_for("shop").await.id).await;
        assert_eq!(api.notifications_after(600 * MINUTE).await, NO_NOTIFICATIONS);
    })
    .await;
}

#[tokio::test]
async fn reminders_go_to_configured_channel_until_acknowledged() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let config = json!({ "to": ["ann@example.com"] });
        let channel =
            json!({ "name": "mail", "kind": "email", "config": config, "remind_every": "1m" });
        api.post("channels", channel).await;

        let first_monitor = api.add_failing_monitor("first", json!({})).await;
        api.add_failing_monitor("second", json!({})).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await.len(), 2);
        assert_eq!(api.notifications_after(MINUTE / 2).await, NO_NOTIFICATIONS);
        assert_eq!(api.notifications_after(MINUTE / 2).await, ["mail reminder first"]);

        api.env.set_failing_regions(&[first_monitor], &[]).await;
        assert_eq!(api.notifications_after(MINUTE).await, ["mail reminder second"]);
        let primary_incident_id = api.env.outbox().await.pop().unwrap().1.incident_id;
        assert_eq!(primary_incident_id, api.env.incident_for("first").await.id);
        api.acknowledge(primary_incident_id).await;
        assert_eq!(api.notifications_after(MINUTE).await, NO_NOTIFICATIONS);
    })
    .await;
}

#[tokio::test]
async fn scheduled_route_notifies_only_during_active_hours() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let hour = clock::wall().div_euclid(60 * MINUTE);
        let hours = |from: i64, until: i64| {
            let time = |offset: i64| format!("{}:00", (hour + offset) % 24);
            json!([{ "from": time(from), "until": time(until), "time_zone": "UTC" }])
        };

        for name in ["later", "present"] {
            api.env.create_channel(name, false).await;
        }
        api.post("routes", json!({ "name": "later", "channels": ["later"], "hours": hours(3, 4) }))
            .await;
        api.add_failing_monitor("shop", json!({})).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook opened shop"]);

        api.post(
            "routes",
            json!({ "name": "present", "channels": ["present"], "hours": hours(0, 2) }),
        )
        .await;
        assert_eq!(api.notifications_after(120 * MINUTE).await, ["present opened shop"]);
    })
    .await;
}

#[tokio::test]
async fn channel_gets_recovery_once_its_own_monitors_recover() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.env.create_channel("search", false).await;
        let shop = api.add_failing_monitor("shop", json!({})).await;
        let search = api.add_failing_monitor("search", json!({ "notify": ["search"] })).await;
        assert_eq!(
            api.notifications_after(TimeDelta::ZERO).await,
            ["hook opened shop", "search opened search"]
        );

        api.env.set_failing_regions(&[search], &[]).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["search resolved search"]);
        assert_eq!(api.notifications_after(2 * MINUTE).await, NO_NOTIFICATIONS);
        api.env.set_failing_regions(&[shop], &[]).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook resolved shop"]);
        let outbox = api.env.outbox().await;
        assert!(outbox.iter().all(|(_, notice)| notice.incident_id == outbox[0].1.incident_id));
    })
    .await;
}

#[tokio::test]
async fn alertmanager_receives_group_members_as_separate_alerts() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let config = json!({ "url": "https://alerts.example.com" });
        api.post("channels", json!({ "name": "am", "kind": "alertmanager", "config": config }))
            .await;

        let shop = api.add_failing_monitor("shop", json!({ "labels": { "team": "a" } })).await;
        let search = api.add_failing_monitor("search", json!({ "labels": { "team": "b" } })).await;
        assert_eq!(
            api.notifications_after(TimeDelta::ZERO).await,
            ["hook opened shop", "am opened shop", "am opened search"]
        );
        let (_, last_notice) = api.env.outbox().await.pop().unwrap();
        assert_eq!(
            (last_notice.kind, &*last_notice.labels["team"], last_notice.group),
            (NoticeKind::Opened, "b", None)
        );

        api.env.set_failing_regions(&[shop], &[]).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["am resolved shop"]);
        api.env.set_failing_regions(&[search], &[]).await;
        assert_eq!(
            api.notifications_after(MINUTE).await,
            ["hook resolved shop", "am resolved search"]
        );
    })
    .await;
}
