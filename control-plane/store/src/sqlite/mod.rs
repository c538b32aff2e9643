//! The SQLite backend, with one writer connection and a pool of readers.
//!
//! The database uses WAL mode with `synchronous=FULL`, so commits are durable before they return.
//! Only `Store::begin_unsynced` lowers that. These settings are applied explicitly and verified at
//! startup, because a SQLite build may have weaker defaults.
//!
//! Writers queue on a mutex, which is fair and avoids `SQLITE_BUSY` errors. Temporary data is kept
//! in memory, because a container with a read-only root has no temporary directory. The database
//! file is readable only by its owner.

mod file_locks;
mod log;
mod results;
mod vacuum;

pub use file_locks::find_lock_holder;
pub use vacuum::VacuumError;
pub(crate) use vacuum::request_vacuum;

use self::log::Checkpointer;
use super::tx::{Tx, TxKind};
use super::tx_connection::TxConnection;
use super::value::RowKind;
use super::{Migrations, Row, StoreError, Value, migrator};
use crate::job_spool::JobSpool;
use crate::limits::{SQLITE_MAX_WAL_PAGES, SQLITE_WRITE_LOCK_TIMEOUT};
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

/// Each write transaction sets its own durability, because all of them share one connection.
pub(super) const BEGIN_SYNCED: &str = "PRAGMA synchronous = FULL; BEGIN IMMEDIATE";
pub(super) const BEGIN_UNSYNCED: &str = "PRAGMA synchronous = NORMAL; BEGIN IMMEDIATE";

const MAX_READERS: u32 = 8;
/// A 16 MiB page cache for the writer. A transaction that overflows the cache writes some pages
/// twice.
const WRITER_CACHE_SIZE: &str = "-16384";
/// Prepared statements per connection. An outage cycles through about 250 different statements.
const STATEMENT_CACHE_SIZE: usize = 256;
/// Rows that SQLite's thread can read ahead before it has to sleep.
const ROW_BUFFER_SIZE: usize = 512;
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// A handle to an open SQLite database.
#[derive(Debug, Clone)]
pub(super) struct Database {
    writer: SqlitePool,
    write_lock: Arc<Mutex<()>>,
    readers: SqlitePool,
    checkpointer: Arc<Checkpointer>,
    pub(super) job_spool: JobSpool,
}

/// An open SQLite transaction. Write transactions hold the write lock.
#[derive(Debug)]
pub(super) struct Transaction {
    conn: TxConnection<Sqlite>,
    // Declared after `conn` so that the write lock is released after the connection is dropped.
    write_guard: Option<(OwnedMutexGuard<()>, Arc<Checkpointer>)>,
    changed_rows: u64,
}

impl Database {
    pub(super) async fn open(url: &str, migrations: Migrations) -> Result<Self, StoreError> {
        let options = SqliteConnectOptions::from_str(url)
            .map_err(StoreError::Open)?
            .create_if_missing(true)
            .journal_mode(SqliteJournalMode::Wal)
            .synchronous(SqliteSynchronous::Full)
            // On macOS, a plain `fsync` doesn't survive a power cut. Other systems ignore this.
            .pragma("fullfsync", "ON")
            .busy_timeout(BUSY_TIMEOUT)
            .statement_cache_capacity(STATEMENT_CACHE_SIZE)
            .row_buffer_size(ROW_BUFFER_SIZE)
            .pragma("wal_autocheckpoint", SQLITE_MAX_WAL_PAGES.to_string())
            .pragma("temp_store", "MEMORY")
            // Zero deleted content when that requires no extra page writes.
            .pragma("secure_delete", "FAST")
            .foreign_keys(true);
        if url.contains(":memory:") {
            return Err(StoreError::InvalidUrl);
        }
        if migrations == Migrations::Skip {
            return Self::connect(options.create_if_missing(false)).await;
        }

        file_locks::wait_for_older_processes(&options).await?;
        let database = Self::connect(options).await?;

        // A process that starts concurrently blocks here, and then finds the migrations already
        // applied.
        let mut tx = database.writer.begin_with("BEGIN IMMEDIATE").await?;
        let count_tables = sqlx::query_scalar("SELECT COUNT(*) FROM sqlite_schema");
        let existing_tables: i64 = count_tables.fetch_one(&mut *tx).await?;
        migrator::sqlite().run(&mut *tx).await.map_err(StoreError::Migrate)?;
        if existing_tables == 0 {
            vacuum::skip_for_new_file(&mut tx).await?;
        }
        tx.commit().await?;
        database.writer.execute("PRAGMA wal_checkpoint(PASSIVE)").await?;

        verify_durability(&database.writer).await?;
        Ok(database)
    }

    pub(super) async fn reconnect(&self) -> Result<Self, StoreError> {
        Self::connect((*self.writer.connect_options()).clone()).await
    }

    async fn connect(options: SqliteConnectOptions) -> Result<Self, StoreError> {
        // Skip the health check on acquire: an idle file connection cannot break, and the check
        // costs two context switches.
        let pool_options =
            |size| SqlitePoolOptions::new().max_connections(size).test_before_acquire(false);
        let writer_options = options.clone().pragma("cache_size", WRITER_CACHE_SIZE);
        let writer =
            pool_options(1).connect_with(writer_options).await.map_err(StoreError::Open)?;
        let readers = pool_options(MAX_READERS).connect_lazy_with(options.read_only(true));

        let write_lock = Arc::default();
        let checkpointer = Checkpointer::new(writer.clone(), Arc::clone(&write_lock));
        let job_spool = JobSpool::for_database(writer.connect_options().get_filename());
        Ok(Self { writer, write_lock, readers, checkpointer, job_spool })
    }

    async fn acquire_write_lock(&self) -> Result<OwnedMutexGuard<()>, StoreError> {
        let guard =
            tokio::time::timeout(SQLITE_WRITE_LOCK_TIMEOUT, self.write_lock.clone().lock_owned())
                .await;
        guard.map_err(|_| StoreError::Busy(sqlx::Error::PoolTimedOut))
    }

    pub(super) async fn begin(&self, sql: &'static str) -> Result<Tx, StoreError> {
        let guard = self.acquire_write_lock().await?;
        let conn = TxConnection::new(self.writer.acquire().await?).begin(sql).await?;
        let write_guard = Some((guard, self.checkpointer.clone()));
        Ok(self.wrap(Transaction { conn, write_guard, changed_rows: 0 }))
    }

    pub(super) async fn begin_read_only(&self) -> Result<Tx, StoreError> {
        let conn = TxConnection::new(self.readers.acquire().await?).begin("BEGIN").await?;
        Ok(self.wrap(Transaction { conn, write_guard: None, changed_rows: 0 }))
    }

    fn wrap(&self, transaction: Transaction) -> Tx {
        Tx::new(TxKind::Sqlite(transaction)).with_job_spool(self.job_spool.clone())
    }

    pub(super) async fn close(&self) {
        self.readers.close().await;
        self.writer.close().await;
    }
}

/// Verifies that SQLite is actually using the durability settings that were requested.
async fn verify_durability(pool: &SqlitePool) -> Result<(), StoreError> {
    let mode: String = sqlx::query_scalar("PRAGMA journal_mode").fetch_one(pool).await?;
    let synchronous: i64 = sqlx::query_scalar("PRAGMA synchronous").fetch_one(pool).await?;
    if mode != "wal" || synchronous < 2 {
        return Err(StoreError::Open(sqlx::Error::Configuration(
            format!(
                "SQLite has journal_mode={mode} and synchronous={synchronous}, expected wal and 2"
            )
            .into(),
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
        on_row: &mut (dyn FnMut(Row) + Send),
    ) -> Result<(), StoreError> {
        let query = sqlx::query_with(sql, bind(params)?);
        let rows =
            self.conn.connection().fetch(query).map_ok(|row| on_row(Row(RowKind::Sqlite(row))));
        let outcome = rows.try_collect::<()>().await;
        Ok(self.conn.record_result(outcome, is_usable_after)?)
    }

    pub(super) async fn commit(self) -> Result<(), StoreError> {
        self.conn.commit().await?;
        if let Some((guard, checkpointer)) = self.write_guard {
            drop(guard);
            checkpointer.on_commit(self.changed_rows);
        }
        Ok(())
    }

    async fn run(&mut self, query: Query<'_, Sqlite, SqliteArguments>) -> Result<u64, StoreError> {
        let outcome = self.conn.connection().execute(query).await;
        let rows = self.conn.record_result(outcome, is_usable_after)?.rows_affected();
        self.changed_rows += rows;
        Ok(rows)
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
fn json_list<T: std::fmt::Display>(items: impl Iterator<Item = T>) -> String {
    let mut list = String::from("[");
    for item in items {
        list.push_str(if list.len() == 1 { "\"" } else { ",\"" });
        list.push_str(&item.to_string());
        list.push('"');
    }
    list.push(']');
    list
}
