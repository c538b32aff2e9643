//! Zeroes unused bytes in the database file while other transactions continue to run.
//!
//! The work alternates between two phases. A scan uses a short read snapshot to find pages that
//! contain leftover data. A write transaction then re-reads a few of those pages and overwrites
//! them. `control-plane/core/src/sqlite_file/` determines which bytes are unused.
//!
//! Each kind of page gets two passes, because SQLite can swap neighbouring pages and so move
//! leftover data into a page that has already been processed.
//!
//! `upkeep.position` stores the index into [`PASSES`] in its upper 32 bits, and the cursor within
//! that pass in its lower 32 bits.

mod free;
mod pages;
mod trees;

use super::Database;
use crate::limits::{UNUSED_LOOK, UNUSED_TRUNCATE, UNUSED_TURN};
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_base::clock;
use hyperverge_logging::debug;
use sqlx::ConnectOptions;
use sqlx::sqlite::SqlitePoolOptions;
use std::time::{Duration, Instant};

const NAME: &str = "overwrite_unused";
const PASSES: [Pass; 4] = [Pass::Free, Pass::Trees, Pass::Free, Pass::Trees];

/// The progress made by one call to [`crate::Store::overwrite_unused`].
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Overwritten {
    /// Whether the whole file has been processed.
    pub is_done: bool,
    pub pages_read: u64,
    pub pages_overwritten: u64,
}

/// The kind of page that a pass processes.
#[derive(Debug, Clone, Copy)]
enum Pass {
    /// Freelist pages. The cursor counts trunk pages from the end of the freelist, which changes
    /// least often.
    Free,
    /// B-tree pages and each row's last overflow page. The cursor is a page number.
    Trees,
}

/// The result of scanning a range of pages.
#[derive(Debug, Default)]
struct Found {
    /// Pages that contain leftover data. In a freelist pass, these are the trunk pages that list
    /// them.
    work: Vec<u32>,
    /// Where the next scan should start, or `None` if the pass is complete.
    next: Option<u32>,
    pages: u64,
}

/// A time limit for holding a snapshot or the write lock.
#[derive(Debug, Clone, Copy)]
struct Limit(Instant, Duration);

impl Limit {
    fn of(time: Duration) -> Self {
        Self(clock::monotonic(), time)
    }

    fn is_over(&self) -> bool {
        self.0.elapsed() >= self.1
    }
}

impl Database {
    /// Returns `true` if SQLite was built with raw page access. That option is set in
    /// `.cargo/config.toml`, which `cargo install --git` ignores.
    pub(crate) async fn can_overwrite_unused(&self) -> Result<bool, StoreError> {
        let query = sqlx::query_scalar("SELECT sqlite_compileoption_used('ENABLE_DBPAGE_VTAB')");
        Ok(query.fetch_one(&self.readers).await?)
    }

    /// Overwrites unused bytes for roughly `budget`. Progress is saved, so the next call resumes
    /// even after a restart.
    pub(crate) async fn overwrite_unused(
        &self,
        budget: Duration,
    ) -> Result<Overwritten, StoreError> {
        let mut done = Overwritten::default();
        let Some(begin) = position(&mut self.read().await?).await? else {
            return Ok(Overwritten { is_done: true, ..done });
        };

        let (limit, mut position) = (Limit::of(budget), begin);
        let worker = self.beside().await?;
        while !limit.is_over() {
            let (pass, place) = ((position >> 32) as usize, position as u32);
            let Some(pass) = PASSES.get(pass) else {
                done.is_done = worker.truncate_log().await?;
                break;
            };

            let mut found = worker.look(*pass, place).await?;
            done.pages_read += found.pages;
            while !found.work.is_empty() {
                done.pages_overwritten += worker.turn(*pass, &mut found.work).await?;
            }

            position = match found.next {
                Some(place) => position >> 32 << 32 | i64::from(place),
                None => ((position >> 32) + 1) << 32,
            };
        }

        if done.is_done || position != begin {
            worker.save((!done.is_done).then_some(position)).await?;
        }
        worker.writer.close().await;
        Ok(done)
    }

    /// Opens a second writer connection that shares the write lock.
    ///
    /// Automatic checkpoints are disabled, so that [`Self::overwrite_batch`] can checkpoint after
    /// releasing the lock.
    async fn beside(&self) -> Result<Self, StoreError> {
        let options = (*self.writer.connect_options()).clone().pragma("wal_autocheckpoint", "0");
        // Don't log slow statements: a checkpoint can take seconds on a busy disk, but blocks
        // nothing.
        let options = options.disable_statement_logging();
        let pool = SqlitePoolOptions::new().max_connections(1);
        let writer = pool.connect_with(options).await.map_err(StoreError::Open)?;
        Ok(Self { writer, ..self.clone() })
    }

    async fn look(&self, pass: Pass, place: u32) -> Result<Found, StoreError> {
        let (mut tx, limit) = (self.read().await?, Limit::of(UNUSED_LOOK));
        match pass {
            Pass::Free => free::look(&mut tx, place, limit).await,
            Pass::Trees => trees::look(&mut tx, place, limit).await,
        }
    }

    /// Overwrites some of `dirty_pages` in one transaction, then sleeps for the same duration to
    /// let other writers run.
    async fn turn(&self, pass: Pass, work: &mut Vec<u32>) -> Result<u64, StoreError> {
        let mut tx = self.begin().await?;
        let limit = Limit::of(UNUSED_TURN);
        let overwritten = match pass {
            Pass::Free => free::overwrite(&mut tx, work, limit).await?,
            Pass::Trees => trees::overwrite(&mut tx, work, limit).await?,
        };
        tx.commit().await?;

        let waited = limit.0.elapsed();
        debug!(?waited, overwritten, "overwrote unused bytes");
        sqlx::query("PRAGMA wal_checkpoint(PASSIVE)").execute(&self.writer).await?;
        tokio::time::sleep(waited).await;
        Ok(overwritten)
    }

    /// Truncates the WAL, which contains old versions of pages. Returns `false` if a reader is
    /// still using it.
    async fn truncate_log(&self) -> Result<bool, StoreError> {
        // Checkpoint most of the WAL before taking the write lock, to avoid blocking writers.
        sqlx::query("PRAGMA wal_checkpoint(PASSIVE)").execute(&self.writer).await?;

        let _turn = self.take_turn().await?;
        let mut connection = self.writer.acquire().await?;
        let wait = format!("PRAGMA busy_timeout = {}", UNUSED_TRUNCATE.as_millis());
        sqlx::raw_sql(sqlx::AssertSqlSafe(wait)).execute(&mut *connection).await?;
        let truncate = sqlx::query_scalar("PRAGMA wal_checkpoint(TRUNCATE)");
        let is_busy: i64 = truncate.fetch_one(&mut *connection).await?;
        Ok(is_busy == 0)
    }

    /// Saves the current position, or marks the task as complete if `position` is `None`.
    async fn save(&self, position: Option<i64>) -> Result<(), StoreError> {
        // Only move the position forwards, because another process may have made more progress.
        const MOVE: &str = "UPDATE upkeep SET position = $2 WHERE name = $1 AND position < $2";
        const END: &str = "DELETE FROM upkeep WHERE name = $1";
        let mut tx = self.begin().await?;
        match position {
            Some(position) => tx.execute(MOVE, params![NAME, position]).await?,
            None => tx.execute(END, params![NAME]).await?,
        };
        tx.commit().await
    }
}

/// Returns the saved position, or `None` if the task is complete.
async fn position(tx: &mut Tx) -> Result<Option<i64>, StoreError> {
    const SQL: &str = "SELECT position FROM upkeep WHERE name = $1";
    tx.fetch_optional(SQL, params![NAME]).await?.map(|row| row.get("position")).transpose()
}
