//! Counts the pages that SQLite writes for a batch of failures, whose monitors have unrelated IDs.

use crate::at;
use crate::fleet::create_test_fleet;
use crate::monitor::insert_assigned_monitor;
use crate::states::down_state;
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::confirmation::SkipReason;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::confirmations::{self, SkippedConfirmation};
use hyperverge_control_store::states::{self, EvaluationHints};
use hyperverge_control_store::{Store, Tx, params};
use std::collections::BTreeSet;
use tempfile::TempDir;

const MONITORS: usize = 400;
/// A batch contains every twentieth monitor.
const BATCH_STRIDE: usize = 20;
const WAL_HEADER_BYTES: usize = 32;
const WAL_FRAME_BYTES: usize = 24 + 4_096;

struct TestDatabase {
    store: Store,
    dir: TempDir,
}

impl TestDatabase {
    async fn open() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&format!("sqlite://{}/a.db", dir.path().display())).await.unwrap();
        Self { store, dir }
    }

    fn wal_frames(&self) -> BTreeSet<Vec<u8>> {
        let wal = std::fs::read(self.dir.path().join("a.db-wal")).unwrap();
        wal[WAL_HEADER_BYTES..].chunks(WAL_FRAME_BYTES).map(<[u8]>::to_vec).collect()
    }

    async fn commit_and_count_pages(&self, tx: Tx) -> usize {
        let earlier_frames = self.wal_frames();
        tx.commit().await.unwrap();
        self.wal_frames().difference(&earlier_frames).count()
    }
}

#[tokio::test]
async fn monitors_that_fail_together_share_pages() {
    let database = TestDatabase::open().await;
    let fleet = create_test_fleet(&database.store, 1).await;
    let organisation = fleet.organisation_id;
    let mut tx = database.store.begin().await.unwrap();
    let mut monitors = Vec::new();
    for _ in 0..MONITORS {
        monitors.push(insert_assigned_monitor(&mut tx, &fleet, 1).await);
    }
    // Pad the rows to the size that they have after a failure.
    let padded_json = format!("{:400}", "{}");
    tx.execute("UPDATE monitor_states SET recent_checks = $1", params![padded_json]).await.unwrap();

    let mut hints = Vec::new();
    for monitor in monitors.into_iter().step_by(BATCH_STRIDE) {
        states::upsert_region_state(
            &mut tx,
            organisation,
            monitor,
            fleet.regions[0],
            &down_state(2),
        )
        .await
        .unwrap();
        hints.push(EvaluationHints::unchanged(monitor, at(60_000)));
    }
    tx.commit().await.unwrap();

    let mut tx = database.store.begin().await.unwrap();
    states::save_evaluation_hints(&mut tx, organisation, &hints).await.unwrap();
    let pages = database.commit_and_count_pages(tx).await;
    assert!((1..hints.len() / 2).contains(&pages), "{pages} pages for {} monitors", hints.len());
}

#[tokio::test]
async fn confirmations_skipped_together_share_pages() {
    let database = TestDatabase::open().await;
    let organisation = clock::new_id();
    let monitors: Vec<MonitorId> = (0..MONITORS).map(|_| clock::new_id()).collect();
    let skip = |monitor_id: &MonitorId| SkippedConfirmation {
        monitor_id: *monitor_id,
        region_id: clock::new_id(),
        agent_id: "agent".to_owned(),
        reason: SkipReason::Cooldown,
    };
    let history: Vec<_> = monitors.iter().map(skip).collect();
    let mut tx = database.store.begin().await.unwrap();
    for time in 0..5 {
        confirmations::record_skipped(&mut tx, organisation, &history, at(time)).await.unwrap();
    }
    tx.commit().await.unwrap();

    let batch: Vec<_> = monitors.iter().step_by(BATCH_STRIDE).map(skip).collect();
    let mut tx = database.store.begin().await.unwrap();
    confirmations::record_skipped(&mut tx, organisation, &batch, at(60_000)).await.unwrap();
    let pages = database.commit_and_count_pages(tx).await;
    assert!((1..batch.len() / 2).contains(&pages), "{pages} pages for {} monitors", batch.len());
}
