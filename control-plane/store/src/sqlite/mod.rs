//! The SQLite backend, with one writer connection and a pool of readers.
//!
//! The database uses WAL mode with `synchronous=FULL`, so commits are durable before they return.
//! These settings are applied explicitly and verified at startup, because a SQLite build may have
//! weaker defaults.
//!
//! Writers queue on a mutex, which is fair and avoids `SQLITE_BUSY` errors. Temporary data is kept
//! in memory, because a container with a read-only root has no temporary directory. The database
//! file is readable only by its owner.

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
/// A 16 MiB page cache for the writer. A transaction that overflows the cache writes some pages
/// twice.
const WRITER_CACHE: &str = "-16384";
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// A handle to an open SQLite database.
#[derive(Debug, Clone)]
pub(super) struct Database {
    writer: SqlitePool,
    turn: Arc<Mutex<()>>,
    readers: SqlitePool,
    log: Arc<Log>,
}

/// An open SQLite transaction. Write transactions hold the write lock.
#[derive(Debug)]
pub(super) struct Transaction {
    held: Held<Sqlite>,
    // Declared after `conn` so that the write lock is released after the connection is dropped.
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
            // Zero deleted content when that requires no extra page writes.
            .pragma("secure_delete", "FAST")
            .foreign_keys(true);
        if url.contains(":memory:") {
            return Err(StoreError::Url);
        }

        users::wait_for_older(&options).await?;
        let database = Self::connect(options).await?;

        // A process that starts concurrently blocks here, and then finds the migrations already
        // applied.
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
        // Skip the health check on acquire: an idle file connection cannot break, and the check
        // costs two context switches.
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

/// Verifies that SQLite is actually using the durability settings that were requested.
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

/// Returns `true` for constraint violations, which fail only the current statement.
///
/// After any other error, such as a full disk, SQLite may have rolled back the transaction or
/// become read-only.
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

/// Formats items as a JSON array of strings. The items must not need escaping.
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
