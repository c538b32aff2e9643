//! Tests that a lasting relapse alerts again, clears the acknowledgement and restarts the
//! escalation.

use crate::follow_ups::fixture_with_escalation;
use crate::replay::ApiFixture;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::notification::NoticeRealert;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::params;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const NO_NOTIFICATIONS: [&str; 0] = [];
const ALL_REGIONS: &[usize] = &[0, 1, 2];

impl ApiFixture {
    /// Lets `monitors` stay down for `duration`, and returns the notifications sent as a result.
    async fn stay_down(&mut self, monitors: &[MonitorId], duration: TimeDelta) -> Vec<String> {
        let incidents = self.env.incidents().await;
        let mut tx = self.env.begin().await;
        for mut incident in incidents {
            if let Some(relapse) = &mut incident.details.relapse {
                relapse.started_at -= duration;
                relapse.detected_at -= duration;
            }
            if let Some(realert) = &mut incident.details.realert {
                realert.at -= duration;
                realert.relapse_at -= duration;
            }
            let sql = "UPDATE incidents SET details = $2, acknowledged_at = acknowledged_at - $3 WHERE id = $1";
            let details = serde_json::to_string(&incident.details).unwrap();
            tx.execute(sql, params![incident.id, details, duration]).await.unwrap();
        }
        tx.commit().await.unwrap();

        let sent_before = self.env.outbox().await.len();
        self.env.deliver_and_advance(duration).await;
        for monitor in monitors {
            self.env.set_failing_regions(&[*monitor], ALL_REGIONS).await;
            self.notifications_after(TimeDelta::ZERO).await;
        }
        self.env.notifications_since(sent_before).await
    }

    /// Takes `monitors` down until their second outage has alerted.
    async fn fail_twice(&mut self, monitors: &[MonitorId]) {
        for failing_regions in [ALL_REGIONS, &[], ALL_REGIONS] {
            self.env.set_failing_regions(monitors, failing_regions).await;
            self.notifications_after(TimeDelta::ZERO).await;
        }
    }

    async fn relapse(&mut self, monitors: &[MonitorId]) {
        for failing_regions in [&[], ALL_REGIONS] {
            self.env.set_failing_regions(monitors, failing_regions).await;
            assert_eq!(self.notifications_after(TimeDelta::ZERO).await, NO_NOTIFICATIONS);
        }
    }

    async fn last_realert(&self) -> NoticeRealert {
        self.env.outbox().await.pop().unwrap().1.realert
    }
}

#[tokio::test]
async fn lasting_relapse_clears_acknowledgement_and_restarts_escalation() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        let shop = [api.env.create_monitor("shop", "edge.example", json!({})).await];
        api.fail_twice(&shop).await;
        assert_eq!(api.stay_down(&shop, 10 * MINUTE).await, ["lead opened shop"]);
        api.acknowledge(api.env.incident_for("shop").await.id).await;
        api.relapse(&shop).await;

        assert_eq!(api.stay_down(&shop, MINUTE).await, NO_NOTIFICATIONS);
        assert_eq!(api.stay_down(&shop, MINUTE).await, ["hook widened shop"]);
        assert_eq!(api.last_realert().await, NoticeRealert { count: 1, is_new: true });
        assert_eq!(api.env.incident_for("shop").await.state, IncidentState::Open);

        assert_eq!(api.stay_down(&shop, 9 * MINUTE).await, NO_NOTIFICATIONS);
        assert_eq!(api.stay_down(&shop, MINUTE).await, ["lead reminder shop"]);
        assert_eq!(api.last_realert().await, NoticeRealert { count: 1, is_new: true });
    })
    .await;
}

#[tokio::test]
async fn acknowledgement_during_relapse_stays() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        let shop = [api.env.create_monitor("shop", "edge.example", json!({})).await];
        api.fail_twice(&shop).await;
        api.relapse(&shop).await;
        api.stay_down(&shop, MINUTE).await;
        api.acknowledge(api.env.incident_for("shop").await.id).await;

        assert_eq!(api.stay_down(&shop, 30 * MINUTE).await, ["hook widened shop"]);
        assert_eq!(api.last_realert().await, NoticeRealert::default());
        assert_eq!(api.env.incident_for("shop").await.state, IncidentState::Acknowledged);
    })
    .await;
}

#[tokio::test]
async fn group_that_relapses_together_realerts_once() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        let mut monitors = Vec::new();
        for name in ["cart", "login", "shop"] {
            monitors.push(api.env.create_monitor(name, "edge.example", json!({})).await);
        }
        api.fail_twice(&monitors).await;
        api.acknowledge(api.env.outbox().await.pop().unwrap().1.incident_id).await;
        api.relapse(&monitors).await;

        assert_eq!(api.stay_down(&monitors, 2 * MINUTE).await.len(), 1);
        let incidents = api.env.incidents().await;
        assert!(incidents.iter().all(|incident| incident.state != IncidentState::Acknowledged));
    })
    .await;
}
