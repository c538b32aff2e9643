//! Tests that database failures make the agent keep its batch and retry.

use crate::ingest::fleet::{Fleet, rejection_code, row};
use futures_util::FutureExt;
use hyperverge_control_store::params;
use hyperverge_protocol::wire::{Outcome, RefusalCode};
use hyperverge_test_servers::back_ends::on_both_databases;

#[tokio::test]
async fn database_error_rejects_batch_as_busy_and_retry_succeeds() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let batch = fleet.next_batch(0, vec![row(monitor, slot, Outcome::Ok)]);
        let envelope = fleet.sign(0, &batch);

        rename_table(&fleet, "ALTER TABLE missed_slots RENAME TO gone").await;
        rename_table(&fleet, "ALTER TABLE agent_batches RENAME TO missed_slots").await;
        let result = fleet.send(0, &envelope).await;
        assert_eq!(rejection_code(&result), RefusalCode::Busy);
        let rejection = result.unwrap_err().0;
        assert!(rejection.retry_after_ms > 0 && !rejection.fatal);
        assert_eq!(rejection.number, 1);
        assert_eq!(fleet.count("SELECT COUNT(*) AS n FROM checks").await, 0);

        rename_table(&fleet, "ALTER TABLE missed_slots RENAME TO agent_batches").await;
        rename_table(&fleet, "ALTER TABLE gone RENAME TO missed_slots").await;
        assert_eq!(fleet.send(0, &envelope).await.unwrap().stored_rows, 1);
    })
    .await;
}

async fn rename_table(fleet: &Fleet, sql: &'static str) {
    let mut tx = fleet.shared.store.begin().await.unwrap();
    tx.execute(sql, params![]).await.unwrap();
    tx.commit().await.unwrap();
}

#[tokio::test]
async fn closed_database_rejects_batch_as_busy() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let batch = fleet.next_batch(0, vec![row(monitor, slot, Outcome::Ok)]);
        let envelope = fleet.sign(0, &batch);
        fleet.shared.store.close().await;
        assert_eq!(rejection_code(&fleet.send(0, &envelope).await), RefusalCode::Busy);
    })
    .await;
}

#[tokio::test]
async fn queue_gauge_returns_to_zero_after_cancelled_submission() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let batch = fleet.next_batch(0, vec![row(monitor, slot, Outcome::Ok)]);
        let envelope = fleet.sign(0, &batch);

        // Poll once and drop the future, as happens when the agent's connection is lost.
        assert!(fleet.send(0, &envelope).now_or_never().is_none());
        assert_eq!(fleet.shared.metrics.ingest_queue_batches.get(), 1, "the batch is still queued");

        fleet.send(0, &envelope).await.unwrap();
        assert_eq!(fleet.shared.metrics.ingest_queue_batches.get(), 0);
    })
    .await;
}
