//! Overwrites the unused bytes of the file with zeros, while other transactions run.
//!
//! A look reads pages in a short snapshot and finds those with remains. A turn reads them again in a writing
//! transaction and overwrites a few. `control-plane/core/src/sqlite_file/` decides which bytes are unused.
//!
//! Each kind of page has two passes. SQLite can swap neighbouring pages, and their unused bytes with them. Such bytes
//! may move from a page that a pass has not reached to one that it has.
//!
//! `upkeep.position` holds the pass in its high half, as an index of [`PASSES`], and the place in its low half.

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

/// What a call of [`crate::Store::overwrite_unused`] did.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Overwritten {
    /// Whether nothing is left to do.
    pub is_done: bool,
    pub pages_read: u64,
    pub pages_overwritten: u64,
}

/// The pages that a pass is about.
#[derive(Debug, Clone, Copy)]
enum Pass {
    /// Free pages. Places are trunks of the freelist, from its end, which changes least.
    Free,
    /// B-tree pages, and the last overflow page of each row. Places are page numbers.
    Trees,
}

/// What a look at some pages found.
#[derive(Debug, Default)]
struct Found {
    /// Pages with remains; of free pages, the trunks that list them.
    work: Vec<u32>,
    /// Where the next look begins; `None` at the end of the pass.
    next: Option<u32>,
    pages: u64,
}

/// A limited time, for a snapshot or for the writer's turn.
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
    /// Whether SQLite was compiled with the options of `.cargo/config.toml`, which `cargo install --git` does not read.
    pub(crate) async fn can_overwrite_unused(&self) -> Result<bool, StoreError> {
        let query = sqlx::query_scalar("SELECT sqlite_compileoption_used('ENABLE_DBPAGE_VTAB')");
        Ok(query.fetch_one(&self.readers).await?)
    }

    /// Works for about `budget`. The next call goes on, also after a restart.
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

    /// A second writing connection that shares the turn. Its commits do not copy the log into the file, so that
    /// [`Self::turn`] can do it when the next writer has the turn.
    async fn beside(&self) -> Result<Self, StoreError> {
        let options = (*self.writer.connect_options()).clone().pragma("wal_autocheckpoint", "0");
        // Copying the log may take seconds on a busy disk, and nobody waits for it.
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

    /// Overwrites pages of `work` for one turn. Then it pauses as long as the turn took, for other writers.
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

    /// Empties the log, which holds older versions of pages. Returns false while a transaction reads from it.
    async fn truncate_log(&self) -> Result<bool, StoreError> {
        // No writer waits while this copies most of the log.
        sqlx::query("PRAGMA wal_checkpoint(PASSIVE)").execute(&self.writer).await?;
        let _turn = self.take_turn().await?;
        let mut connection = self.writer.acquire().await?;
        let wait = format!("PRAGMA busy_timeout = {}", UNUSED_TRUNCATE.as_millis());
        sqlx::raw_sql(sqlx::AssertSqlSafe(wait)).execute(&mut *connection).await?;
        let truncate = sqlx::query_scalar("PRAGMA wal_checkpoint(TRUNCATE)");
        let is_busy: i64 = truncate.fetch_one(&mut *connection).await?;
        Ok(is_busy == 0)
    }

    /// Notes how far the work is; `None` when it is done.
    async fn save(&self, position: Option<i64>) -> Result<(), StoreError> {
        // Another process that does the same work may be further.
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

/// How far the work is; `None` when nothing is left to do.
async fn position(tx: &mut Tx) -> Result<Option<i64>, StoreError> {
    const SQL: &str = "SELECT position FROM upkeep WHERE name = $1";
    tx.fetch_optional(SQL, params![NAME]).await?.map(|row| row.get("position")).transpose()
}
