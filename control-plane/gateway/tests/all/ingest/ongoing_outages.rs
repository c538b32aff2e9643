//! Tests that a large ongoing outage isn't re-evaluated every second, and that no changes are
//! missed as a result.

use super::fleet::{Fleet, row};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::evaluate_and_recheck;
use hyperverge_control_store::states::{self, EvaluationHints};
use hyperverge_control_store::{Dialect, monitors};
use hyperverge_protocol::wire::Outcome;
use hyperverge_test_servers::back_ends::on_both_databases;

const HOUR: TimeDelta = TimeDelta::from_hours(1);

async fn report_next_check(fleet: &mut Fleet, monitors: &[MonitorId], outcome: Outcome) {
    let rows = monitors.iter().map(|id| row(*id, fleet.slot, outcome)).collect();
    fleet.report(0, rows).await;
    fleet.slot += 1;
}

/// Evaluates and returns the monitors that are due, allowing agents to be behind by up to
/// `max_lag`.
async fn evaluate_due_monitors(fleet: &Fleet, max_lag: TimeDelta) -> Vec<MonitorId> {
    let mut tx = fleet.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    let due_monitor_ids = states::due_for_evaluation(
        &mut tx,
        fleet.organisation,
        now - max_lag..=now,
        (MonitorId::nil(), MonitorId::max()),
        99,
    )
    .await
    .unwrap();
    evaluate_and_recheck(
        &mut tx,
        fleet.organisation,
        due_monitor_ids.clone(),
        TimeDelta::ZERO,
        now,
    )
    .await
    .unwrap();
    tx.commit().await.unwrap();
    due_monitor_ids
}

#[tokio::test]
async fn ongoing_outage_is_evaluated_only_when_change_is_possible() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let mut monitor_ids = Vec::new();
        for number in 0..60 {
            monitor_ids.push(fleet.add_monitor(&format!("shop-{number}")).await);
        }
        monitor_ids.sort();

        for _ in 0..2 {
            report_next_check(&mut fleet, &monitor_ids, Outcome::Fail).await;
        }
        assert!(evaluate_due_monitors(&fleet, HOUR).await.is_empty(), "the change has looked ahead");
        report_next_check(&mut fleet, &monitor_ids, Outcome::Fail).await;
        assert!(evaluate_due_monitors(&fleet, HOUR).await.is_empty(), "another failure is no change");
        assert_eq!(evaluate_due_monitors(&fleet, TimeDelta::ZERO).await, monitor_ids, "their agent is late");

        fleet.execute("UPDATE monitor_states SET unchanged_until = unchanged_until + 3600000").await;
        assert_eq!(evaluate_due_monitors(&fleet, HOUR).await, monitor_ids, "the clock was set back");

        report_next_check(&mut fleet, &monitor_ids[..1], Outcome::Ok).await;
        assert_eq!(fleet.state(monitor_ids[0]).await.verdict, Verdict::Down);
        let mut tx = fleet.shared.store.begin().await.unwrap();
        let keys = &fleet.shared.keys;
        let spec = monitors::get(&mut tx, fleet.organisation, monitor_ids[1]).await.unwrap().unwrap().spec;
        monitors::replace(&mut tx, keys, fleet.organisation, monitor_ids[1], 2, &spec, Timestamp::from_millis(2)).await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!(evaluate_due_monitors(&fleet, HOUR).await, monitor_ids[..2], "one recovers, and one was edited");

        // Age the results so that less than a minute of their one-hour validity remains.
        fleet.execute("UPDATE region_states SET observed_at = observed_at - 3450000").await;
        evaluate_due_monitors(&fleet, TimeDelta::ZERO).await;
        let count_deferred_sql = "SELECT COUNT(*) AS n FROM monitor_states m JOIN region_states r
            ON r.monitor_id = m.monitor_id AND m.unchanged_until BETWEEN 1 AND r.observed_at + 3600000
            JOIN monitors s ON s.id = m.monitor_id AND s.revision = 1";
        assert_eq!(fleet.count(count_deferred_sql).await, 59, "all but the edited one");
    })
    .await;
}

#[tokio::test]
async fn regional_warning_is_delayed_while_other_regions_are_failing() {
    const COUNT_DELAYED_NOTIFICATIONS: &str =
        "SELECT COUNT(*) AS n FROM page_intents WHERE due_at >= created_at + 60000";
    const COUNT_DELAYED_RECALCULATIONS: &str =
        "SELECT COUNT(*) AS n FROM outdated_records WHERE due_at >= marked_at + 60000";
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let mut monitor_ids = Vec::new();
        for number in 0..60 {
            monitor_ids.push(fleet.add_monitor(&format!("shop-{number}")).await);
        }
        fleet.execute(r#"UPDATE monitors SET open_spec = replace(open_spec, '"interval":"1s"', '"interval":"2m"')"#).await;

        // Only 55 of the 60 monitors fail in the second region.
        let mut report = async |region, failing_count, slot| {
            let outcome = |index| if index < failing_count { Outcome::Fail } else { Outcome::Ok };
            let rows = monitor_ids.iter().enumerate().map(|(index, id)| row(*id, fleet.slot + slot, outcome(index)));
            fleet.report(region, rows.collect()).await;
            (fleet.count(COUNT_DELAYED_NOTIFICATIONS).await, fleet.count(COUNT_DELAYED_RECALCULATIONS).await)
        };

        for (region, failing_count) in [(0, 0), (1, 0), (2, 0)] {
            report(region, failing_count, 0).await;
        }
        for (region, failing_count) in [(0, 60), (1, 55), (2, 0)] {
            report(region, failing_count, 1).await;
        }
        assert_eq!(report(0, 60, 2).await.0, 55);
        assert_eq!(report(1, 55, 2).await, (55, 0), "an outage and its record do not wait");
        assert_eq!(fleet.count("SELECT COUNT(*) AS n FROM page_intents WHERE NOT quiet").await, 55);
    })
    .await;
}

/// Two monitors get identical results, but only the first is allowed to skip full evaluation.
#[tokio::test]
async fn fast_path_matches_full_evaluation() {
    use Outcome::{Degraded, Fail, Ok, Policy};
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 3).await;
        let monitor_ids =
            vec![fleet.add_monitor("marked").await, fleet.add_monitor("evaluated").await];
        let regional_outage = [Fail, Fail, Ok];
        let global_outage = [Fail; 3];
        let phases = [
            (regional_outage, 7),
            (global_outage, 6),
            ([Fail, Ok, Fail], 1),
            (global_outage, 6),
            ([Policy, Fail, Fail], 3),
            ([Degraded, Ok, Ok], 3),
        ];

        for (outcomes, repeats) in phases {
            for iteration in 0..repeats {
                let mut tx = fleet.shared.store.begin().await.unwrap();
                let unchanged_until = tx.now().await.unwrap() + TimeDelta::from_secs(50);
                if iteration > 2 {
                    states::save_evaluation_hints(
                        &mut tx,
                        fleet.organisation,
                        &[EvaluationHints::unchanged(monitor_ids[0], unchanged_until)],
                    )
                    .await
                    .unwrap();
                }
                tx.commit().await.unwrap();

                for (region, outcome) in outcomes.into_iter().enumerate() {
                    let rows = monitor_ids.iter().map(|id| row(*id, fleet.slot, outcome)).collect();
                    fleet.report(region, rows).await;
                }
                fleet.slot += 1;

                let mut tx = fleet.shared.store.read().await.unwrap();
                let loaded_monitors =
                    states::load_monitors(&mut tx, fleet.organisation, &monitor_ids).await.unwrap();
                assert_eq!(
                    (&loaded_monitors[0].regions, &loaded_monitors[0].recent_checks),
                    (&loaded_monitors[1].regions, &loaded_monitors[1].recent_checks)
                );
                let fast_path_state = fleet.state(monitor_ids[0]).await;
                let evaluated_state = fleet.state(monitor_ids[1]).await;
                assert_eq!(
                    (fast_path_state.verdict, fast_path_state.scope),
                    (evaluated_state.verdict, evaluated_state.scope)
                );
            }
        }
    })
    .await;
}

#[tokio::test]
async fn repeated_failure_does_not_load_monitor() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let shop = [fleet.add_monitor("shop").await];
        for _ in 0..5 {
            report_next_check(&mut fleet, &shop, Outcome::Fail).await;
        }

        fleet.execute("UPDATE monitors SET open_spec = '{}'").await;
        let mut tx = fleet.shared.store.begin().await.unwrap();
        let unchanged_until = tx.now().await.unwrap() + TimeDelta::from_secs(50);
        states::save_evaluation_hints(
            &mut tx,
            fleet.organisation,
            &[EvaluationHints::unchanged(shop[0], unchanged_until)],
        )
        .await
        .unwrap();
        tx.commit().await.unwrap();

        report_next_check(&mut fleet, &shop, Outcome::Fail).await;
        assert_eq!(fleet.count("SELECT failures AS n FROM region_states").await, 6);
    })
    .await;
}

#[tokio::test]
async fn periodic_evaluation_skips_locked_monitors() {
    on_both_databases(async |store| {
        let fleet = Fleet::new(store, 1).await;
        let monitor_ids = vec![fleet.add_monitor("locked").await, fleet.add_monitor("free").await];
        let store = &fleet.shared.store;
        let mut ingest_tx = store.begin().await.unwrap();
        states::lock(&mut ingest_tx, fleet.organisation, monitor_ids[..1].to_vec()).await.unwrap();
        // Keep the transaction open only on PostgreSQL, because SQLite allows a single writer.
        let open_tx = (store.dialect() == Dialect::Postgres).then_some(ingest_tx);

        let mut tx = store.begin().await.unwrap();
        let locked_states =
            states::lock_available(&mut tx, fleet.organisation, monitor_ids.clone()).await.unwrap();
        let locked_ids: Vec<MonitorId> =
            locked_states.iter().map(|state| state.monitor_id).collect();
        assert_eq!(locked_ids, monitor_ids[usize::from(open_tx.is_some())..]);
    })
    .await;
}
