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
use hyperverge_test_fixtures::editor::HOUR;
use hyperverge_test_fixtures::latency_fixture::{CHECK_INTERVAL, LatencyFixture};
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Subject {
    Outage,
    FailureRate,
    Job,
    Objective,
    Slowdown,
    Certificate,
}

impl Subject {
    /// Returns the name of the monitor that causes the failure.
    pub(super) fn monitor_name(self) -> &'static str {
        if self == Self::Job { "backup" } else { "cart" }
    }

    /// Triggers the failure and its notification, leaving `login` healthy. Returns the failing
    /// monitor's ID.
    pub(super) async fn trigger_failure(self, env: &mut LatencyFixture) -> MonitorId {
        let now = env.now().await;
        let mut monitor = env.monitors[0];
        for index in 0..2 {
            env.set_verdicts(index, &[(now - 8 * HOUR, "up")]).await;
        }

        match self {
            Self::Outage => env.regions.set_failing_regions(&[monitor], &[0, 1, 2]).await,
            Self::FailureRate => fail_every_third_check(env, now).await,
            Self::Job => monitor = miss_heartbeat(env).await,
            Self::Objective => burn_error_budget(env, now).await,
            Self::Slowdown => {
                let matches = serde_json::from_value(json!({ "subject": ["latency"] })).unwrap();
                env.regions.create_route("latency", matches).await;
                env.run_slow_checks(6, &[0], &[0]).await;
            }
            Self::Certificate => serve_expiring_certificate(env, now).await,
        }

        env.regions.backdate_unnotified_incidents().await;
        env.evaluate_objectives().await;
        if matches!(self, Self::Outage | Self::FailureRate) {
            let verdict = if self == Self::Outage { "down" } else { "degraded" };
            env.set_verdicts(0, &[(now - 8 * HOUR, "up"), (now - HOUR, verdict)]).await;
            env.regions.deliver_and_advance(HOUR).await;
        }
        monitor
    }
}

async fn fail_every_third_check(env: &LatencyFixture, now: Timestamp) {
    let monitor = env.monitors[0];
    let organisation = env.regions.organisation();
    let mut tx = env.regions.begin().await;
    let (.., spec) = states::load_specs(&mut tx, organisation, &[monitor]).await.unwrap().remove(0);
    let regions = [0, 1, 2].map(|index| env.regions.region_agent(index).0);
    let rule = FailureRateRule::new(&spec, &regions.map(Some)).unwrap();
    let mut recent_checks = RecentChecks::default();

    for slot in 0..60 {
        for (region, index) in regions.into_iter().zip(slot..) {
            let outcome = if index % 3 == 0 { Outcome::Fail } else { Outcome::Ok };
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
            recent_checks.record(region, &check, &rule);
        }
    }

    states::save_evaluation_hints(
        &mut tx,
        organisation,
        &[states::EvaluationHints::with_recent_checks(monitor, recent_checks)],
    )
    .await
    .unwrap();
    env.regions.set_failing_regions_in_tx(&mut tx, &[monitor], &[]).await;
    tx.commit().await.unwrap();
}

async fn miss_heartbeat(env: &LatencyFixture) -> MonitorId {
    let job =
        json!({ "name": "backup", "kind": "heartbeat", "target": "a backup", "interval": "10m" });
    let created_monitor: Value =
        serde_json::from_str(&env.request("POST monitors", job, 201).await).unwrap();
    let id = created_monitor["id"].as_str().unwrap().parse().unwrap();
    let organisation = env.regions.organisation();

    let mut tx = env.regions.begin().await;
    let now = tx.now().await.unwrap();
    tx.execute("UPDATE heartbeats SET ended_at = $1", params![now - HOUR / 2]).await.unwrap();
    let locked_states = states::lock(&mut tx, organisation, vec![id]).await.unwrap();
    evaluate_jobs(&mut tx, organisation, locked_states, TimeDelta::ZERO, now).await.unwrap();
    tx.commit().await.unwrap();
    id
}

/// Burns a latency SLO's error budget by making `cart` slow both seven hours ago and now.
async fn burn_error_budget(env: &mut LatencyFixture, now: Timestamp) {
    let objective =
        json!({ "name": "fast", "monitors": ["cart", "login"], "target": 99.9, "latency": "1s" });
    env.request("POST objectives", objective, 201).await;
    for end in [now - 7 * HOUR, now] {
        env.next_check_at = end - 20 * CHECK_INTERVAL;
        env.run_slow_checks(20, &[0], &[0, 1, 2]).await;
    }
}

async fn serve_expiring_certificate(env: &mut LatencyFixture, now: Timestamp) {
    let expire_soon = |monitor, _, row: &mut NewResult| {
        row.certificate_expires_s =
            row.certificate_expires_s.filter(|_| monitor != 0).or(Some(now.as_secs() + 86_400));
    };
    env.run_checks(3, expire_soon).await;

    let sql = "INSERT INTO expiring_certificates (organisation_id, monitor_id) VALUES ($1, $2)";
    env.regions.base.execute_sql(sql, params![env.regions.organisation(), env.monitors[0]]).await;
    certificates::run_once(&env.regions.base.shared, &mut Default::default()).await.unwrap();
}
