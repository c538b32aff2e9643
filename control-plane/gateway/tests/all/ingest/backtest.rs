//! Tests that replaying stored results reproduces the decisions made during ingest.

use crate::ingest::fleet::{Fleet, row};
use hyperverge_control_core::backtest::{BacktestParams, Difference, Report, count_differences};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::backtest::backtest;
use hyperverge_control_store::incidents::Incident;
use hyperverge_control_store::monitors;
use hyperverge_protocol::wire::Outcome;
use hyperverge_test_servers::back_ends::on_both_databases;

/// Number of batches in a random scenario.
const SCENARIO_BATCHES: u64 = 90;

/// Waits for the database clock to advance, because transactions within the same millisecond can't
/// be distinguished in the stored data.
pub(crate) async fn wait_for_clock_tick(fleet: &Fleet) {
    let start = fleet.shared.store.now().await.unwrap();
    while fleet.shared.store.now().await.unwrap() <= start {
        tokio::task::yield_now().await;
    }
}

/// A deterministic pseudo-random number generator.
struct SeededRng(u64);

impl SeededRng {
    fn next_below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) % bound
    }
}

/// Reports random results from three agents, each at its own pace, with occasional runs of
/// failures.
pub(crate) async fn run_random_scenario(fleet: &mut Fleet, monitor: MonitorId, seed: u64) {
    let mut rng = SeededRng(seed);
    let mut next_slot = [fleet.slot; 3];
    let mut remaining_failures = [0u64; 3];
    let end_slot = fleet.slot + 95;

    for _ in 0..SCENARIO_BATCHES {
        let agent = rng.next_below(3) as usize;
        if rng.next_below(9) == 0 {
            remaining_failures = [0; 3].map(|_: u64| rng.next_below(6));
        }

        let row_count = 1 + rng.next_below(3) as i64;
        let mut batch = Vec::new();
        for _ in 0..row_count.min(end_slot - next_slot[agent]) {
            let outcome = match remaining_failures[agent] {
                0 => Outcome::Ok,
                1 => Outcome::Degraded,
                _ if rng.next_below(5) == 0 => Outcome::Policy,
                _ => Outcome::Fail,
            };
            remaining_failures[agent] = remaining_failures[agent].saturating_sub(1);
            batch.push(row(monitor, next_slot[agent], outcome));
            next_slot[agent] += 1;
        }

        if !batch.is_empty() {
            fleet.report(agent, batch).await;
            wait_for_clock_tick(fleet).await;
        }
    }
}

async fn backtest_request(fleet: &Fleet, monitor: MonitorId) -> BacktestParams {
    let mut tx = fleet.shared.store.read().await.unwrap();
    let current_spec =
        monitors::get(&mut tx, fleet.organisation, monitor).await.unwrap().unwrap().spec;
    let until = tx.now().await.unwrap();
    let proposed_spec = current_spec.clone();
    let from = until - TimeDelta::from_mins(10);
    BacktestParams {
        proposed: proposed_spec,
        current: current_spec,
        from,
        until,
        group_wait: TimeDelta::ZERO,
    }
}

async fn run_backtest(fleet: &Fleet, monitor: MonitorId, request: BacktestParams) -> Report {
    let tx = fleet.shared.store.read().await.unwrap();
    backtest(tx, fleet.organisation, monitor, request).await.unwrap()
}

#[tokio::test]
async fn backtest_of_current_policy_reproduces_stored_incidents() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let mut monitors = Vec::new();
        for seed in 0..2 {
            let monitor = fleet.add_monitor(&format!("shop-{seed}")).await;
            run_random_scenario(&mut fleet, monitor, seed).await;
            monitors.push(monitor);
        }

        let mut incident_count = 0;
        for monitor in monitors {
            let report =
                run_backtest(&fleet, monitor, backtest_request(&fleet, monitor).await).await;
            let stored_incidents = monitor_incidents(&fleet, monitor).await;
            assert_eq!(report.current, report.proposed);

            // Compare verdicts only for resolved incidents. A backtest always reports an outage's
            // worst verdict, but a real incident only does so once it is resolved.
            let summarise = |incident: &Incident| {
                let worst_verdict = incident.resolved_at.map(|_| incident.verdict);
                (incident.opened_at, incident.resolved_at, worst_verdict, incident.cause.clone())
            };
            let replayed_incidents: Vec<_> = report
                .current
                .iter()
                .map(|outage| {
                    let worst_verdict = outage.resolved_at.map(|_| outage.verdict);
                    (outage.opened_at, outage.resolved_at, worst_verdict, outage.cause.clone())
                })
                .collect();
            assert_eq!(
                replayed_incidents,
                stored_incidents.iter().map(summarise).collect::<Vec<_>>()
            );

            // The stored incidents yield the same outages, except that this test sends no
            // notifications.
            for (actual_outage, replayed_outage) in report.actual.iter().zip(&report.current) {
                assert_eq!(actual_outage.first_failed_at, replayed_outage.first_failed_at);
                assert_eq!(
                    (actual_outage.scope, &actual_outage.regions),
                    (replayed_outage.scope, &replayed_outage.regions)
                );
                assert!(actual_outage.notifications.is_empty());
            }
            let notified_count =
                report.current.iter().filter(|outage| outage.first_notified_at().is_some()).count();
            assert_eq!(
                count_differences(&report.compared_to_actual, Difference::New),
                notified_count
            );
            incident_count += stored_incidents.len();
        }
        assert!(incident_count >= 2, "the stories hold only {incident_count} incidents");
    })
    .await;
}

#[tokio::test]
async fn proposed_policy_is_replayed_against_stored_results() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        let first_slot = fleet.slot;
        for (check_count, outcome) in [(4, Outcome::Ok), (3, Outcome::Fail), (4, Outcome::Ok)] {
            let start_slot = fleet.slot;
            for agent in 0..3 {
                let rows = (start_slot..start_slot + check_count)
                    .map(|slot| row(monitor, slot, outcome))
                    .collect();
                fleet.report(agent, rows).await;
                wait_for_clock_tick(&fleet).await;
            }
            fleet.slot += check_count;
        }

        let mut request = backtest_request(&fleet, monitor).await;
        request.proposed.policy.fail_after = 4;
        let report = run_backtest(&fleet, monitor, request).await;

        assert_eq!(report.input_stats.results, 33);
        assert!(report.proposed.is_empty(), "{report:?}");
        assert_eq!(
            report.current[0].first_failed_at,
            Timestamp::from_millis((first_slot + 4) * 1_000 + 1)
        );
        assert_eq!(count_differences(&report.compared_to_current, Difference::Missed), 1);
    })
    .await;
}

/// Returns the monitor's incidents, oldest first.
async fn monitor_incidents(fleet: &Fleet, monitor: MonitorId) -> Vec<Incident> {
    let mut incidents = fleet.incidents().await;
    incidents.retain(|incident| incident.subject_id == monitor.to_string());
    incidents.reverse();
    incidents
}
