//! SQLite: one file, one writer, many readers.
//!
//! WAL with synchronous=FULL: a commit is on disk before it is answered. The
//! settings are stated here rather than inherited, and read back at start,
//! because a build of SQLite may default to less. The one writing connection is
//! handed out under a lock; a queue for a lock is fair and silent where
//! SQLITE_BUSY would be neither. Temporary data stays in memory: a container with
//! a read-only root has no folder for it. The file is readable by its owner alone.

mod log;
mod results;
mod unused;
mod users;

pub use unused::Overwritten;
pub use users::user;

use self::log::Log;
use super::held::Held;
use super::tx::{Tx, TxKind};
use super::value::RowKind;
use super::{Row, StoreError, Value, migrator};
use crate::limits::SQLITE_TURN;
use futures_util::TryStreamExt;
use sqlx::error::ErrorKind;
use sqlx::query::Query;
use sqlx::sqlite::{
    SqliteArguments, SqliteConnectOptions, SqliteJournalMode, SqlitePool, SqlitePoolOptions,
    SqliteSynchronous,
};
use sqlx::{Arguments, Executor, Sqlite};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, OwnedMutexGuard};

const READERS: u32 = 8;
/// 16 MiB. A transaction that changes more pages than the cache holds writes some of them twice.
const WRITER_CACHE: &str = "-16384";
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// An open file.
#[derive(Debug, Clone)]
pub(super) struct Database {
    writer: SqlitePool,
    turn: Arc<Mutex<()>>,
    readers: SqlitePool,
    log: Arc<Log>,
}

/// A transaction; a writing one holds the writer's turn.
#[derive(Debug)]
pub(super) struct Transaction {
    held: Held<Sqlite>,
    // The turn is released after `held`, whose field comes first.
    writing: Option<(OwnedMutexGuard<()>, Arc<Log>)>,
}

impl Database {
    pub(super) async fn open(url: &str) -> Result<Self, StoreError> {
        let options = SqliteConnectOptions::from_str(url)
            .map_err(StoreError::Open)?
            .create_if_missing(true)
            .journal_mode(SqliteJournalMode::Wal)
            .synchronous(SqliteSynchronous::Full)
            .busy_timeout(BUSY_TIMEOUT)
            .pragma("temp_store", "MEMORY")
            // Deleted rows become zeros where their page is written anyway.
            .pragma("secure_delete", "FAST")
            .foreign_keys(true);
        if url.contains(":memory:") {
            return Err(StoreError::Url);
        }
        users::wait_for_older(&options).await?;
        let database = Self::connect(options).await?;
        // One that starts at the same time waits for the lock, and finds the work done.
        let mut tx = database.writer.begin_with("BEGIN IMMEDIATE").await?;
        migrator::sqlite().run(&mut *tx).await.map_err(StoreError::Migrate)?;
        tx.commit().await?;
        require_durability(&database.writer).await?;
        Ok(database)
    }

    pub(super) async fn connect_anew(&self) -> Result<Self, StoreError> {
        Self::connect((*self.writer.connect_options()).clone()).await
    }

    async fn connect(options: SqliteConnectOptions) -> Result<Self, StoreError> {
        // A connection to a file cannot break while it is idle, and a test costs two thread switches.
        let pool = |size| SqlitePoolOptions::new().max_connections(size).test_before_acquire(false);
        let cached = options.clone().pragma("cache_size", WRITER_CACHE);
        let writer = pool(1).connect_with(cached).await.map_err(StoreError::Open)?;
        let readers = pool(READERS).connect_lazy_with(options.read_only(true));
        let turn = Arc::default();
        let log = Log::new(writer.clone(), Arc::clone(&turn));
        Ok(Self { writer, turn, readers, log })
    }

    pub(super) fn file(&self) -> std::path::PathBuf {
        self.writer.connect_options().get_filename().to_owned()
    }

    async fn take_turn(&self) -> Result<OwnedMutexGuard<()>, StoreError> {
        let turn = tokio::time::timeout(SQLITE_TURN, self.turn.clone().lock_owned()).await;
        turn.map_err(|_| StoreError::Busy(sqlx::Error::PoolTimedOut))
    }

    pub(super) async fn begin(&self) -> Result<Tx, StoreError> {
        let turn = self.take_turn().await?;
        let held = Held::begin(self.writer.acquire().await?, "BEGIN IMMEDIATE").await?;
        Ok(Tx::new(TxKind::Sqlite(Transaction { held, writing: Some((turn, self.log.clone())) })))
    }

    pub(super) async fn read(&self) -> Result<Tx, StoreError> {
        let held = Held::begin(self.readers.acquire().await?, "BEGIN").await?;
        Ok(Tx::new(TxKind::Sqlite(Transaction { held, writing: None })))
    }

    pub(super) async fn close(&self) {
        self.readers.close().await;
        self.writer.close().await;
    }
}

/// Asks SQLite what it really does: a promise of durability is not left to a default.
async fn require_durability(pool: &SqlitePool) -> Result<(), StoreError> {
    let mode: String = sqlx::query_scalar("PRAGMA journal_mode").fetch_one(pool).await?;
    let synchronous: i64 = sqlx::query_scalar("PRAGMA synchronous").fetch_one(pool).await?;
    if mode != "wal" || synchronous < 2 {
        return Err(StoreError::Open(sqlx::Error::Configuration(
            format!("journal_mode is {mode} and synchronous {synchronous}, not wal and 2").into(),
        )));
    }
    Ok(())
}

impl Transaction {
    pub(super) async fn execute(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> Result<u64, StoreError> {
        self.run(sqlx::query_with(sql, bind(params)?)).await
    }

    pub(super) async fn fetch(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
        add: &mut (dyn FnMut(Row) + Send),
    ) -> Result<(), StoreError> {
        let query = sqlx::query_with(sql, bind(params)?);
        let rows = self.held.connection().fetch(query).map_ok(|row| add(Row(RowKind::Sqlite(row))));
        let outcome = rows.try_collect::<()>().await;
        Ok(self.held.settle(outcome, is_usable_after)?)
    }

    pub(super) async fn commit(self) -> Result<(), StoreError> {
        self.held.commit().await?;
        if let Some((turn, log)) = self.writing {
            drop(turn);
            log.committed();
        }
        Ok(())
    }

    async fn run(&mut self, query: Query<'_, Sqlite, SqliteArguments>) -> Result<u64, StoreError> {
        let outcome = self.held.connection().execute(query).await;
        Ok(self.held.settle(outcome, is_usable_after)?.rows_affected())
    }
}

/// A broken constraint fails one statement. After anything else, such as a full disk, SQLite may have
/// ended the transaction, or have fallen back to reading only.
fn is_usable_after(error: &sqlx::Error) -> bool {
    error.as_database_error().is_some_and(|error| !matches!(error.kind(), ErrorKind::Other))
}

fn bind(params: Vec<Value>) -> Result<SqliteArguments, StoreError> {
    let mut arguments = SqliteArguments::default();
    for param in params {
        match param {
            Value::Int(v) => arguments.add(v),
            Value::Real(v) => arguments.add(v),
            Value::Bool(v) => arguments.add(v),
            Value::Text(v) => arguments.add(v),
            Value::Bytes(v) => arguments.add(v),
            Value::Uuid(v) => arguments.add(v),
            Value::Uuids(v) => arguments.add(json_list(v.iter().map(|id| id.simple()))),
            Value::Texts(v) => arguments.add(serde_json::Value::from(v).to_string()),
        }
        .map_err(|error| StoreError::Database(sqlx::Error::Encode(error)))?;
    }
    Ok(arguments)
}

/// A JSON list of words that need no escaping.
fn json_list<T: std::fmt::Display>(words: impl Iterator<Item = T>) -> String {
    let mut list = String::from("[");
    for word in words {
        list.push_str(if list.len() == 1 { "\"" } else { ",\"" });
        list.push_str(&word.to_string());
        list.push('"');
    }
    list.push(']');
    list
}
