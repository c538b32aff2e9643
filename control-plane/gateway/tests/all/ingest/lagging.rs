//! Tests that the control plane defers work that would further delay late results.

use super::fleet::{Fleet, row};
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler::correlator::pause;
use hyperverge_control_store::{Dialect, leases, params, record, states};
use hyperverge_protocol::wire::{Lane, Outcome, ResultBatch};
use hyperverge_test_servers::back_ends::on_both_databases;
use std::time::Duration;

#[tokio::test]
async fn monitor_stays_unknown_while_agent_uploads_backlog() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let stalled_monitor = fleet.add_monitor("stalled").await;
        let drained_monitor = fleet.add_monitor("ended").await;
        let verdict_after = async |fleet: &mut Fleet, lane: Lane, number, monitor, slot| {
            let batch = fleet.next_batch(0, vec![row(monitor, slot, Outcome::Ok)]);
            let batch = ResultBatch { lane: lane.into(), number, ..batch };
            fleet.send(0, &fleet.sign(0, &batch)).await.unwrap();
            fleet.state(monitor).await.verdict
        };

        let old_slot = fleet.slot;
        assert_eq!(
            verdict_after(&mut fleet, Lane::Backlog, 1, drained_monitor, old_slot).await,
            Verdict::Unknown
        );
        assert_eq!(
            verdict_after(&mut fleet, Lane::Live, 1, stalled_monitor, old_slot).await,
            Verdict::Unknown
        );

        fleet.execute("UPDATE agent_batches SET received_at = received_at - 31000").await;
        assert_eq!(
            verdict_after(&mut fleet, Lane::Live, 2, stalled_monitor, old_slot + 1).await,
            Verdict::Up
        );
        let recent_slot = clock::wall().as_secs() - 1;
        assert_eq!(
            verdict_after(&mut fleet, Lane::Backlog, 2, drained_monitor, recent_slot).await,
            Verdict::Up
        );
    })
    .await;
}

#[tokio::test]
async fn healthy_monitor_is_reevaluated_when_agent_lags_two_intervals() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        fleet.report(0, vec![row(monitor, fleet.slot, Outcome::Ok)]).await;

        let mut tx = fleet.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        // The agent's results lag by 100 seconds.
        for (interval_ms, assigned_at, expected_count) in
            [(120_000i64, 1, 0), (49_000, 1, 1), (120_000, now.as_millis(), 1)]
        {
            let sql = "UPDATE assignments SET interval_ms = $1, assigned_at = $2";
            tx.execute(sql, params![interval_ms, assigned_at]).await.unwrap();
            let fresh_range = now - TimeDelta::from_secs(15)..=now;
            let id_range = (MonitorId::nil(), MonitorId::max());
            let due_monitors =
                states::due_for_evaluation(&mut tx, fleet.organisation, fresh_range, id_range, 9);
            assert_eq!(
                due_monitors.await.unwrap().len(),
                expected_count,
                "{interval_ms} {assigned_at}"
            );
        }
    })
    .await;
}

#[tokio::test]
async fn correlator_keeps_lease_while_paused() {
    on_both_databases(async |store| {
        let fleet = Fleet::new(store, 1).await;
        let mut tx = fleet.shared.store.begin().await.unwrap();
        let organisation = fleet.organisation;
        let holder = clock::new_id();
        for (lag_ms, seconds) in [(0, 2), (60_000, 8)] {
            let now = tx.now().await.unwrap();
            let sql = "UPDATE agents SET last_heartbeat_at = $1, complete_through = $2";
            tx.execute(sql, params![now, now - TimeDelta::from_millis(lag_ms)]).await.unwrap();
            let expired_lease =
                leases::acquire(&mut tx, organisation, "correlator", holder, TimeDelta::ZERO).await;
            let expired_lease = expired_lease.unwrap().unwrap();
            let pause =
                pause::extend_lease_for_pause(&mut tx, &expired_lease, Duration::from_secs(6))
                    .await
                    .unwrap();
            assert_eq!(pause, Duration::from_secs(seconds));

            let sql = "SELECT fence FROM leases WHERE holder = $1 AND held_until > $2";
            let active_leases = tx
                .fetch_all(sql, params![holder, now + TimeDelta::from_secs(seconds as i64)])
                .await;
            assert_eq!(active_leases.unwrap().len(), 1);
        }
    })
    .await;
}

#[tokio::test]
async fn history_recalculation_skips_concurrently_invalidated_monitor() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store.clone(), 1).await;
        let monitor = fleet.add_monitor("shop").await;
        fleet.report(0, vec![row(monitor, fleet.slot, Outcome::Ok)]).await;
        fleet.execute("UPDATE outdated_records SET is_claimed = TRUE").await;
        let claimed_count = async || {
            let mut tx = store.begin().await.unwrap();
            let claims =
                record::lock_valid_claims(&mut tx, fleet.organisation, false, vec![monitor]).await;
            tx.commit().await.unwrap();
            claims.unwrap().len()
        };

        assert_eq!(claimed_count().await, 1);
        let mut renewal_tx = store.begin().await.unwrap();
        record::mark_all_outdated(&mut renewal_tx, Timestamp::UNIX_EPOCH, clock::wall())
            .await
            .unwrap();
        if renewal_tx.dialect() == Dialect::Sqlite {
            renewal_tx.commit().await.unwrap();
        }
        assert_eq!(claimed_count().await, 0);
    })
    .await;
}
