//! Tests for confirmation checks, which re-test a target after a failure: what triggers them, which
//! agents run them, and which results are accepted.

use crate::ingest::fleet::{Fleet, row};
use bytes::Bytes;
use hyperverge_control_core::correlation::confirmation::{
    MAX_PER_AGENT, MAX_PER_HOST, RESERVED_PER_AUDIENCE,
};
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::{ConfirmationId, MonitorId};
use hyperverge_control_core::incident::{IncidentCloseReason, IncidentState};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_gateway::ingest::ingest_task;
use hyperverge_control_scheduler as tasks;
use hyperverge_control_services::evaluation;
use hyperverge_control_store::confirmations::{self, ConfirmationRound};
use hyperverge_control_store::{Dialect, monitor_hosts, monitors, organisations};
use hyperverge_protocol::wire::{Outcome, ResultRow};
use hyperverge_test_servers::back_ends::on_both_databases;
use tokio_util::sync::CancellationToken;

const COUNT_CONFIRMATIONS: &str = "SELECT COUNT(*) AS n FROM bursts";
/// Hides the hosts' usual check rates, which leaves them only the minimum allowance.
const FORGET_HOSTS: &str = "UPDATE monitors SET host = NULL";
const COUNT_REGION_STATES: &str = "SELECT COUNT(*) AS n FROM region_states";

async fn load_confirmations(fleet: &Fleet, monitor: MonitorId) -> Vec<ConfirmationRound> {
    let mut tx = fleet.shared.store.read().await.unwrap();
    let range = (Timestamp::UNIX_EPOCH, Timestamp::MAX);
    confirmations::load_history(&mut tx, fleet.organisation, monitor, range, 50)
        .await
        .unwrap()
        .rounds
}

/// Builds the result of confirmation check `index`, which started `delay_ms` after it was
/// requested.
fn confirmation_row(
    confirmation: &ConfirmationRound,
    monitor: MonitorId,
    index: u32,
    delay_ms: i64,
    outcome: Outcome,
) -> ResultRow {
    let started_us = (confirmation.asked_at.as_millis() + delay_ms) * 1_000;
    ResultRow {
        burst_id: Bytes::copy_from_slice(confirmation.id.as_bytes()),
        burst_index: index,
        due_us: started_us,
        started_us,
        ended_us: started_us + 500,
        ..row(monitor, started_us.div_euclid(1_000_000), outcome)
    }
}

/// Reports a success from every region and then one failure from the first region. Returns the
/// confirmation request that this triggers.
async fn trigger_confirmation(fleet: &mut Fleet, monitor: MonitorId) -> ConfirmationRound {
    for agent in 0..fleet.agents.len() {
        fleet.report(agent, vec![row(monitor, fleet.slot, Outcome::Ok)]).await;
    }
    fleet.report(0, vec![row(monitor, fleet.slot + 1, Outcome::Fail)]).await;
    load_confirmations(fleet, monitor).await.remove(0)
}

#[tokio::test]
async fn first_failure_requests_confirmation_from_all_regions() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        let confirmation = trigger_confirmation(&mut fleet, monitor).await;
        assert_eq!((confirmation.region.as_str(), confirmation.failures), ("region-0", 2));
        assert!(
            confirmation.settled_at.is_none() && confirmation.expires_at > confirmation.asked_at
        );
        let regions: Vec<_> =
            confirmation.orders.iter().map(|order| order.region.as_str()).collect();
        assert_eq!(regions, ["region-0", "region-1", "region-2"], "the first too");

        fleet.report(0, vec![row(monitor, fleet.slot + 2, Outcome::Fail)]).await;
        fleet.report(1, vec![row(monitor, fleet.slot + 2, Outcome::Fail)]).await;
        assert_eq!(fleet.count(COUNT_CONFIRMATIONS).await, 1, "one burst of a monitor at a time");
        let metrics = &fleet.shared.metrics;
        assert_eq!(metrics.confirmations_requested_total.get(), 1);
        let skipped_count =
            metrics.confirmations_skipped_total.with_label_values(&["asked_already"]).get();
        assert_eq!(skipped_count, 2, "the streak went on, and the other region's began");
    })
    .await;
}

#[tokio::test]
async fn failure_of_down_monitor_does_not_wait_for_confirmation_budget() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store.clone(), 3).await;
        let monitor = fleet.add_monitor("shop").await;
        for (offset, agent) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
            fleet.report(agent, vec![row(monitor, fleet.slot + offset, Outcome::Fail)]).await;
        }

        // Another replica holds the budget's lock. SQLite has no concurrent writers.
        let mut other_tx = store.begin().await.unwrap();
        organisations::lock(&mut other_tx, fleet.organisation).await.unwrap();
        let _other_tx = (store.dialect() == Dialect::Postgres).then_some(other_tx);

        let skipped = &fleet.shared.metrics.confirmations_skipped_total;
        let skipped = skipped.with_label_values(&["already_down"]);
        let count_before = skipped.get();
        fleet.report(2, vec![row(monitor, fleet.slot + 1, Outcome::Fail)]).await;
        assert_eq!(skipped.get(), count_before + 1);
    })
    .await;
}

#[tokio::test]
async fn skipped_confirmation_is_requested_on_next_failure() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        trigger_confirmation(&mut fleet, monitor).await;

        // The first failure was transient, and a real outage starts while its confirmation checks
        // are still pending.
        fleet.report(0, vec![row(monitor, fleet.slot + 2, Outcome::Ok)]).await;
        fleet.report(0, vec![row(monitor, fleet.slot + 3, Outcome::Fail)]).await;
        assert_eq!(fleet.count(COUNT_CONFIRMATIONS).await, 1);

        fleet.execute("UPDATE bursts SET asked_at = asked_at - 3600000, settled_at = 1").await;
        fleet.report(0, vec![row(monitor, fleet.slot + 4, Outcome::Fail)]).await;
        assert_eq!(fleet.count(COUNT_CONFIRMATIONS).await, 2);
    })
    .await;
}

#[tokio::test]
async fn confirmed_failure_marks_monitor_down_before_next_scheduled_check() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        let confirmation = trigger_confirmation(&mut fleet, monitor).await;
        let failed_row = |index, delay_ms| {
            confirmation_row(&confirmation, monitor, index, delay_ms, Outcome::Fail)
        };
        assert_eq!(fleet.report(0, vec![failed_row(1, 5)]).await, (1, 0, 0));
        let local_incident = fleet.incidents().await.remove(0);
        assert_eq!(
            (local_incident.scope, local_incident.paged),
            (Scope::Local, false),
            "two in a row, in one region"
        );

        fleet.report(1, vec![failed_row(1, 6)]).await;
        assert_eq!(fleet.state(monitor).await.verdict, Verdict::Up);
        fleet.report(1, vec![failed_row(2, 1_007)]).await;
        let incidents = fleet.incidents().await;
        assert_eq!((incidents.len(), incidents[0].id), (1, local_incident.id));
        assert_eq!(fleet.state(monitor).await.verdict, Verdict::Down, "two of three");

        // The confirmation completes when the last region reports, here with both results in one
        // batch.
        fleet.report(0, vec![failed_row(2, 1_005)]).await;
        assert!(load_confirmations(&fleet, monitor).await[0].settled_at.is_none());
        fleet.report(2, vec![failed_row(1, 7), failed_row(2, 1_008)]).await;
        assert_eq!(fleet.incidents().await[0].scope, Scope::Global);
        let completed_confirmation = load_confirmations(&fleet, monitor).await.remove(0);
        assert_eq!(completed_confirmation.outcome.as_deref(), Some("answered"));
        for order in &completed_confirmation.orders {
            assert_eq!((order.failures, order.successes), (2, 0));
            assert!(order.answered_at.is_some());
        }
        assert_eq!(fleet.count(COUNT_CONFIRMATIONS).await, 1, "no answer asks again");
    })
    .await;
}

#[tokio::test]
async fn transient_failure_stores_state_only_for_failing_region() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        let confirmation = trigger_confirmation(&mut fleet, monitor).await;
        let generation = fleet.state(monitor).await.generation;
        for agent in [1, 2] {
            fleet
                .report(agent, vec![confirmation_row(&confirmation, monitor, 1, 5, Outcome::Ok)])
                .await;
        }
        assert_eq!(fleet.count(COUNT_REGION_STATES).await, 1, "the first region's, which failed");

        fleet.report(0, vec![confirmation_row(&confirmation, monitor, 1, 5, Outcome::Ok)]).await;
        assert_eq!(
            fleet.count(COUNT_REGION_STATES).await,
            1,
            "well again, and remembered for one more look"
        );
        assert_eq!(fleet.state(monitor).await.generation, generation);
        assert!(fleet.incidents().await.is_empty());
        let completed_confirmation = load_confirmations(&fleet, monitor).await.remove(0);
        assert_eq!(completed_confirmation.outcome.as_deref(), Some("answered"));
        assert!(
            completed_confirmation
                .orders
                .iter()
                .all(|order| (order.failures, order.successes) == (0, 1))
        );

        // This scheduled check ran before the confirmation checks, but its result arrives after
        // them. It must only affect history, not the current state.
        fleet.report(0, vec![row(monitor, fleet.slot + 3, Outcome::Fail)]).await;
        assert_eq!(
            (fleet.count(COUNT_REGION_STATES).await, fleet.count(COUNT_CONFIRMATIONS).await),
            (1, 1)
        );
        fleet
            .report(0, vec![confirmation_row(&confirmation, monitor, 2, 1_009, Outcome::Ok)])
            .await;
        assert_eq!(
            (fleet.count(COUNT_REGION_STATES).await, fleet.count(COUNT_CONFIRMATIONS).await),
            (0, 1)
        );
    })
    .await;
}

#[tokio::test]
async fn unrequested_and_duplicate_confirmation_results_are_ignored() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor = fleet.add_monitor("shop").await;
        let other_monitor = fleet.add_monitor("other").await;
        let mut confirmation = trigger_confirmation(&mut fleet, monitor).await;
        let valid_row = confirmation_row(&confirmation, monitor, 1, 5, Outcome::Fail);
        let too_early = confirmation_row(&confirmation, monitor, 1, -1, Outcome::Fail);
        let bad_index = confirmation_row(&confirmation, monitor, 3, 5, Outcome::Fail);
        let wrong_monitor = confirmation_row(&confirmation, other_monitor, 1, 5, Outcome::Fail);
        let confirmation_id = std::mem::replace(&mut confirmation.id, ConfirmationId::from_u128(9));
        let unknown_confirmation = confirmation_row(&confirmation, monitor, 1, 5, Outcome::Fail);
        let invalid_rows = vec![too_early, bad_index, wrong_monitor, unknown_confirmation];
        assert_eq!(fleet.report(0, invalid_rows).await, (0, 0, 4));
        assert!(fleet.incidents().await.is_empty());

        assert_eq!(fleet.report(1, vec![valid_row.clone()]).await, (1, 0, 0));
        assert_eq!(fleet.report(1, vec![valid_row.clone()]).await, (0, 1, 0));

        // Simulate a restarted agent repeating the same confirmation check at a later time.
        let repeated_row = confirmation_row(
            &ConfirmationRound { id: confirmation_id, ..confirmation },
            monitor,
            1,
            1_500,
            Outcome::Fail,
        );
        assert_eq!(
            fleet.report(1, vec![repeated_row]).await.0,
            1,
            "history, and no second failure"
        );
        assert!(fleet.incidents().await.is_empty());
        fleet.execute("DELETE FROM burst_orders").await;
        assert_eq!(fleet.report(2, vec![valid_row]).await, (0, 0, 1), "it was not ordered that");
    })
    .await;
}

#[tokio::test]
async fn confirmations_are_capped_per_agent_and_target_host() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let mut monitors = Vec::new();
        for index in 0..240 {
            let target = format!("https://host-{index}.example.com/");
            monitors.push(fleet.add_monitor_with_target(&format!("m{index}"), &target).await);
        }
        let mut same_host_monitors = Vec::new();
        for index in 0..20 {
            same_host_monitors.push(fleet.add_monitor(&format!("h{index}")).await);
        }

        let slot = fleet.slot;
        let rows_for = |ids: &[MonitorId], slot, outcome| {
            ids.iter().map(|id| row(*id, slot, outcome)).collect()
        };
        for agent in 0..2 {
            fleet.report(agent, rows_for(&monitors, slot, Outcome::Ok)).await;
            fleet.report(agent, rows_for(&same_host_monitors, slot, Outcome::Ok)).await;
        }

        fleet.execute(FORGET_HOSTS).await;
        fleet.report(1, rows_for(&same_host_monitors, slot + 1, Outcome::Fail)).await;
        assert_eq!(fleet.count(COUNT_CONFIRMATIONS).await, i64::from(MAX_PER_HOST));

        // The per-agent cap and the team's reserve apply across multiple batches.
        for batch in monitors.chunks(100) {
            fleet.report(0, rows_for(batch, slot + 1, Outcome::Fail)).await;
        }
        let allowed = MAX_PER_AGENT + RESERVED_PER_AUDIENCE;
        assert_eq!(fleet.count(COUNT_CONFIRMATIONS).await, i64::from(MAX_PER_HOST + allowed));
        let skipped_counter = &fleet.shared.metrics.confirmations_skipped_total;
        assert_eq!(
            skipped_counter.with_label_values(&["host_cap"]).get(),
            20 - u64::from(MAX_PER_HOST)
        );
        assert_eq!(
            skipped_counter.with_label_values(&["origin_cap"]).get(),
            240 - u64::from(allowed)
        );
        assert_eq!(fleet.count("SELECT COUNT(*) AS n FROM incidents WHERE paged").await, 0);
    })
    .await;
}

#[tokio::test]
async fn confirmation_skips_ineligible_agents_and_inconclusive_results() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let monitor = fleet.add_monitor("shop").await;
        fleet.execute("UPDATE agents SET lost_at = 1").await;
        fleet.report(0, vec![row(monitor, fleet.slot, Outcome::Fail)]).await;
        assert_eq!(fleet.count(COUNT_CONFIRMATIONS).await, 0, "every agent is offline");
        let skipped_counter = &fleet.shared.metrics.confirmations_skipped_total;
        assert_eq!(skipped_counter.with_label_values(&["nobody_to_ask"]).get(), 1);

        fleet.execute("UPDATE agents SET lost_at = NULL").await;
        fleet
            .execute("UPDATE agents SET lost_at = 1 WHERE id = (SELECT MIN(id) FROM agents)")
            .await;
        let second_monitor = fleet.add_monitor("second").await;
        fleet.report(0, vec![row(second_monitor, fleet.slot, Outcome::Fail)]).await;
        assert_eq!(
            load_confirmations(&fleet, second_monitor).await[0].orders.len(),
            1,
            "one of them is lost"
        );

        let third_monitor = fleet.add_monitor("third").await;
        fleet.report(0, vec![row(third_monitor, fleet.slot, Outcome::Policy)]).await;
        assert!(
            load_confirmations(&fleet, third_monitor).await.is_empty(),
            "what says nothing is not confirmed"
        );
    })
    .await;
}

#[tokio::test]
async fn reconnected_agent_confirms_a_failure_before_it_is_marked_online() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let monitor = fleet.add_monitor("shop").await;
        fleet.execute("UPDATE agents SET lost_at = 1, last_heartbeat_at = 2").await;
        fleet.report(0, vec![row(monitor, fleet.slot, Outcome::Fail)]).await;
        assert_eq!(load_confirmations(&fleet, monitor).await[0].orders.len(), 2);
    })
    .await;
}

#[tokio::test]
async fn confirmation_stops_when_expired_or_monitor_is_disabled() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let shop = fleet.add_monitor("shop").await;
        let other_monitor = fleet.add_monitor("other").await;
        trigger_confirmation(&mut fleet, shop).await;
        let mut tx = fleet.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        let spec = monitors::get(&mut tx, fleet.organisation, shop).await.unwrap().unwrap().spec;
        let close_reason = IncidentCloseReason::Disabled;
        evaluation::reset_monitor(&mut tx, fleet.organisation, shop, &spec, close_reason, now)
            .await
            .unwrap();
        tx.commit().await.unwrap();
        assert_eq!(load_confirmations(&fleet, shop).await[0].outcome.as_deref(), Some("ended"));

        trigger_confirmation(&mut fleet, other_monitor).await;
        tasks::confirmations::run_once(&fleet.shared).await.unwrap();
        assert!(load_confirmations(&fleet, other_monitor).await[0].settled_at.is_none());
        fleet.execute("UPDATE bursts SET expires_at = asked_at").await;
        tasks::confirmations::run_once(&fleet.shared).await.unwrap();
        assert_eq!(
            load_confirmations(&fleet, other_monitor).await[0].outcome.as_deref(),
            Some("expired")
        );

        // A new failure triggers confirmation checks again, provided that enough time has passed
        // and a check has succeeded in between.
        fleet.execute("UPDATE bursts SET asked_at = asked_at - 3600000").await;
        let slot = fleet.slot;
        fleet.report(0, vec![row(other_monitor, slot + 2, Outcome::Ok)]).await;
        fleet.report(0, vec![row(other_monitor, slot + 3, Outcome::Fail)]).await;
        assert_eq!(load_confirmations(&fleet, other_monitor).await.len(), 2);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn confirmation_completes_when_results_arrive_concurrently() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let stop = CancellationToken::new();
        for round in 0..6 {
            let target = format!("https://host-{round}.example.com/");
            let monitor = fleet.add_monitor_with_target(&format!("m{round}"), &target).await;
            let confirmation = trigger_confirmation(&mut fleet, monitor).await;

            let mut submissions = tokio::task::JoinSet::new();
            for agent in 0..3 {
                let (replica, ingest_future) = ingest_task(fleet.shared.clone(), stop.clone());
                tokio::spawn(ingest_future);
                let outcome = if agent == 0 { Outcome::Ok } else { Outcome::Fail };
                let rows = (1..=2).map(|index| {
                    confirmation_row(&confirmation, monitor, index, i64::from(index) * 10, outcome)
                });
                let batch = fleet.next_batch(agent, rows.collect());
                let envelope = fleet.sign(agent, &batch);
                let source = fleet.agents[agent].source.clone();
                submissions.spawn(async move { replica.submit(&source, &envelope).await.unwrap() });
            }

            submissions.join_all().await;
            let completed_confirmation = load_confirmations(&fleet, monitor).await.remove(0);
            assert_eq!(
                completed_confirmation.outcome.as_deref(),
                Some("answered"),
                "round {round}"
            );
        }
        stop.cancel();

        let incidents = fleet.incidents().await;
        assert_eq!(incidents.len(), 6);
        assert!(incidents.iter().all(|incident| incident.state == IncidentState::Open));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn confirmation_limits_apply_across_replicas() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 4).await;
        let stop = CancellationToken::new();
        for round in 0..5 {
            let target = format!("https://host-{round}.example.com/");
            let mut monitors = Vec::new();
            for index in 0..8 {
                monitors.push(
                    fleet.add_monitor_with_target(&format!("m{round}-{index}"), &target).await,
                );
            }

            fleet.execute(FORGET_HOSTS).await;
            let mut submissions = tokio::task::JoinSet::new();
            for agent in 0..4 {
                let (replica, ingest_future) = ingest_task(fleet.shared.clone(), stop.clone());
                tokio::spawn(ingest_future);
                // Give each replica different monitors, so that they compete only for the shared
                // limits on confirmation checks.
                let replica_monitors = &monitors[2 * agent..2 * agent + 2];
                let slot = fleet.slot + round;
                let rows =
                    replica_monitors.iter().map(|id| row(*id, slot, Outcome::Fail)).collect();
                let batch = fleet.next_batch(agent, rows);
                let envelope = fleet.sign(agent, &batch);
                let source = fleet.agents[agent].source.clone();
                submissions.spawn(async move { replica.submit(&source, &envelope).await.unwrap() });
            }

            submissions.join_all().await;
            let expected = (round + 1) * i64::from(MAX_PER_HOST);
            assert_eq!(fleet.count(COUNT_CONFIRMATIONS).await, expected, "round {round}");
        }
        stop.cancel();
    })
    .await;
}

#[tokio::test]
async fn second_failure_on_a_host_checks_its_other_monitors_once() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let mut monitors = Vec::new();
        for index in 0..20 {
            let name = format!("m{index}");
            monitors
                .push(fleet.add_monitor_with_interval(&name, "https://example.com/", "1m").await);
        }
        let elsewhere =
            fleet.add_monitor_with_interval("elsewhere", "https://example.net/", "1m").await;

        // Monitors from an older release have no host until the scheduler indexes them.
        fleet.execute(FORGET_HOSTS).await;
        while tasks::monitor_hosts::run_once(&fleet.shared.store).await.unwrap() {}
        let mut tx = fleet.shared.store.read().await.unwrap();
        let rate =
            monitor_hosts::checks_per_minute(&mut tx, fleet.organisation, "example.com").await;
        assert_eq!(rate.unwrap(), 20 * 2 * 60);
        drop(tx);

        let slot = fleet.slot + 90;
        for (index, expected_rounds) in [1, 20, 20].into_iter().enumerate() {
            fleet.report(0, vec![row(monitors[index], slot, Outcome::Fail)]).await;
            assert_eq!(fleet.count(COUNT_CONFIRMATIONS).await, expected_rounds, "failure {index}");
        }
        assert_eq!(load_confirmations(&fleet, monitors[19]).await[0].failures, 2);
        assert_eq!(load_confirmations(&fleet, elsewhere).await, []);
    })
    .await;
}
