//! Checkpoints SQLite's write-ahead log (WAL) while the database is idle.
//!
//! SQLite checkpoints automatically during the commit that fills the WAL. That commit takes
//! several times longer than usual, which can delay a notification. Running checkpoints when idle
//! means that this only happens under heavy writes.
//!
//! A checkpoint copies each changed page once, however many commits changed it, so spacing
//! checkpoints out reduces disk writes. Commits are durable as soon as they are in the WAL.
//!
//! A checkpoint holds the write lock. With a concurrent writer it would never catch up, and the WAL
//! would keep growing.

use crate::limits::{
    SQLITE_CHECKPOINT_IDLE_TIME, SQLITE_CHECKPOINT_INTERVAL, SQLITE_ROWS_PER_CHECKPOINT,
};
use hyperverge_control_base::clock;
use sqlx::SqlitePool;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use tokio::sync::{Mutex, watch};
use tracing::debug;

/// Runs WAL checkpoints for one database when it is idle.
#[derive(Debug)]
pub(super) struct Checkpointer {
    writer: SqlitePool,
    write_lock: Arc<Mutex<()>>,
    /// Number of rows changed since the last checkpoint.
    changed_rows: AtomicU64,
    /// The earliest time for the next checkpoint.
    not_before: watch::Sender<Instant>,
}

impl Checkpointer {
    pub(super) fn new(writer: SqlitePool, write_lock: Arc<Mutex<()>>) -> Arc<Self> {
        let not_before = watch::Sender::new(clock::monotonic());
        Arc::new(Self { writer, write_lock, changed_rows: AtomicU64::new(0), not_before })
    }

    /// Records a commit. If a checkpoint is due, schedules it to run if the database stays idle.
    pub(super) fn on_commit(self: Arc<Self>, rows: u64) {
        let total_rows = self.changed_rows.fetch_add(rows, Ordering::Relaxed) + rows;
        if !self.is_due(total_rows, clock::monotonic()) {
            return;
        }
        tokio::spawn(async move {
            tokio::time::sleep(SQLITE_CHECKPOINT_IDLE_TIME).await;
            if let Err(error) = self.checkpoint_if_idle(total_rows).await {
                debug!(%error, "SQLite WAL checkpoint failed; committed data is still safe in the WAL");
            }
        });
    }

    fn is_due(&self, total_rows: u64, now: Instant) -> bool {
        total_rows >= SQLITE_ROWS_PER_CHECKPOINT && now >= *self.not_before.borrow()
    }

    async fn checkpoint_if_idle(&self, expected_rows: u64) -> Result<(), sqlx::Error> {
        if self.changed_rows.load(Ordering::Relaxed) != expected_rows {
            return Ok(());
        }
        let Ok(_guard) = self.write_lock.try_lock() else { return Ok(()) };
        self.changed_rows.store(0, Ordering::Relaxed);
        self.not_before.send_replace(clock::monotonic() + SQLITE_CHECKPOINT_INTERVAL);

        let mut connection = self.writer.acquire().await?;
        let result = sqlx::query("PRAGMA wal_checkpoint(PASSIVE)").execute(&mut *connection).await;
        // Close the connection on error, because a full disk may leave it unable to write.
        result.map(drop).inspect_err(|_| connection.close_on_drop())
    }
}

#[cfg(test)]
mod tests {
    use super::super::Database;
    use super::*;
    use crate::Migrations;
    use crate::params;
    use std::time::Duration;

    #[tokio::test]
    async fn idle_database_checkpoints_wal_after_enough_changes() {
        const MARKER: &str = "written to the log first";
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("log.db");
        let database = Database::open(&format!("sqlite://{}", file.display()), Migrations::Apply)
            .await
            .unwrap();
        let is_checkpointed =
            || String::from_utf8_lossy(&std::fs::read(&file).unwrap()).contains(MARKER);

        for half in 0..2 {
            assert!(!is_checkpointed(), "copied after {half} commits");
            let mut tx = database.begin(super::super::BEGIN_SYNCED).await.unwrap();
            for number in 0..SQLITE_ROWS_PER_CHECKPOINT / 2 {
                let insert = "INSERT INTO upkeep (name, position) VALUES ($1, 0)";
                tx.execute(insert, params![format!("{MARKER} {half} {number}")]).await.unwrap();
            }
            tx.commit().await.unwrap();
        }

        let wait_for_checkpoint = async {
            while !is_checkpointed() {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), wait_for_checkpoint)
            .await
            .expect("the log is copied");
    }

    #[tokio::test]
    async fn frequent_commits_do_not_cause_frequent_checkpoints() {
        let dir = tempfile::tempdir().unwrap();
        let url = format!("sqlite://{}/log.db", dir.path().display());
        let checkpointer = Database::open(&url, Migrations::Apply).await.unwrap().checkpointer;
        let started_at = clock::monotonic();

        checkpointer.checkpoint_if_idle(0).await.unwrap();

        assert!(!checkpointer.is_due(u64::MAX, started_at + SQLITE_CHECKPOINT_INTERVAL / 2));
        assert!(checkpointer.is_due(u64::MAX, clock::monotonic() + SQLITE_CHECKPOINT_INTERVAL));
    }
}
