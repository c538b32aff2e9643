//! The kinds of failure under test, and how to trigger each.

use hyperverge_control_core::correlation::CheckReport;
use hyperverge_control_core::failure_rate::{FailureRateRule, RecentChecks};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler::certificates;
use hyperverge_control_services::evaluation::evaluate_jobs;
use hyperverge_control_store::results::NewResult;
use hyperverge_control_store::{params, states};
use hyperverge_protocol::outcome::Outcome;
use hyperverge_test_fixtures::checked::{Checked, STEP_MS};
use hyperverge_test_fixtures::editor::HOUR_MS;
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Subject {
    Outage,
    Rate,
    Job,
    Objective,
    Slowdown,
    Certificate,
}

impl Subject {
    /// Returns the name of the monitor that causes the failure.
    pub(super) fn monitor(self) -> &'static str {
        if self == Self::Job { "backup" } else { "cart" }
    }

    /// Triggers the failure and its notification, leaving `login` healthy. Returns the failing
    /// monitor's ID.
    pub(super) async fn fail(self, checked: &mut Checked) -> MonitorId {
        let (now, mut monitor) = (checked.now().await, checked.monitors[0]);
        for index in 0..2 {
            checked.record(index, &[(now - 8 * HOUR_MS, "up")]).await;
        }

        match self {
            Self::Outage => checked.scene.see(&[monitor], &[0, 1, 2]).await,
            Self::Rate => fail_a_third(checked, now).await,
            Self::Job => monitor = miss_a_report(checked).await,
            Self::Objective => burn(checked, now).await,
            Self::Slowdown => {
                let matches = serde_json::from_value(json!({ "subject": ["latency"] })).unwrap();
                checked.scene.route("latency", matches).await;
                checked.slow(6, &[0], &[0]).await;
            }
            Self::Certificate => expire(checked, now).await,
        }

        checked.scene.began_earlier().await;
        checked.judge().await;
        if matches!(self, Self::Outage | Self::Rate) {
            let verdict = if self == Self::Outage { "down" } else { "degraded" };
            checked.record(0, &[(now - 8 * HOUR_MS, "up"), (now - HOUR_MS, verdict)]).await;
            checked.scene.time_passes(HOUR_MS).await;
        }
        monitor
    }
}

async fn fail_a_third(checked: &Checked, now: Timestamp) {
    let (monitor, organisation) = (checked.monitors[0], checked.scene.organisation());
    let mut tx = checked.scene.begin().await;
    let (.., spec) = states::load_specs(&mut tx, organisation, &[monitor]).await.unwrap().remove(0);
    let regions = [0, 1, 2].map(|index| checked.scene.seat(index).0);
    let (rule, mut recent) =
        (FailureRateRule::new(&spec, &regions.map(Some)).unwrap(), RecentChecks::default());

    for slot in 0..60 {
        for (region, turn) in regions.into_iter().zip(slot..) {
            let outcome = if turn % 3 == 0 { Outcome::Fail } else { Outcome::Ok };
            let started_at = now - TimeDelta::from_mins(60 - slot);
            let check = CheckReport {
                slot,
                confirmation: None,
                started_at,
                outcome,
                reason: None,
                message: None,
                failure: None,
            };
            recent.record(region, &check, &rule);
        }
    }

    states::save_evaluation_hints(&mut tx, organisation, &[states::EvaluationHints::with_recent(monitor, recent)])
        .await
        .unwrap();
    checked.scene.saw(&mut tx, &[monitor], &[]).await;
    tx.commit().await.unwrap();
}

async fn miss_a_report(checked: &Checked) -> MonitorId {
    let job =
        json!({ "name": "backup", "kind": "heartbeat", "target": "a backup", "interval": "10m" });
    let made: Value = serde_json::from_str(&checked.call("POST monitors", job, 201).await).unwrap();
    let (id, organisation) =
        (made["id"].as_str().unwrap().parse().unwrap(), checked.scene.organisation());

    let mut tx = checked.scene.begin().await;
    let now = tx.now().await.unwrap();
    tx.execute("UPDATE heartbeats SET ended_at = $1", params![now - HOUR_MS / 2]).await.unwrap();
    let locked = states::lock(&mut tx, organisation, vec![id]).await.unwrap();
    evaluate_jobs(&mut tx, organisation, locked, TimeDelta::ZERO, now).await.unwrap();
    tx.commit().await.unwrap();
    id
}

/// Burns a latency SLO's error budget by making `cart` slow both seven hours ago and now.
async fn burn(checked: &mut Checked, now: Timestamp) {
    let objective =
        json!({ "name": "fast", "monitors": ["cart", "login"], "target": 99.9, "latency": "1s" });
    checked.call("POST objectives", objective, 201).await;
    for end in [now - 7 * HOUR_MS, now] {
        checked.next_at = end - 20 * STEP_MS;
        checked.slow(20, &[0], &[0, 1, 2]).await;
    }
}

async fn expire(checked: &mut Checked, now: Timestamp) {
    let soon = |monitor, _, row: &mut NewResult| {
        row.certificate_expires_s =
            row.certificate_expires_s.filter(|_| monitor != 0).or(Some(now.as_secs() + 86_400));
    };
    checked.check(3, soon).await;

    let sql = "INSERT INTO expiring_certificates (organisation_id, monitor_id) VALUES ($1, $2)";
    checked
        .scene
        .fixture
        .run(sql, params![checked.scene.organisation(), checked.monitors[0]])
        .await;
    certificates::round(&checked.scene.fixture.shared, &mut Default::default()).await.unwrap();
}
