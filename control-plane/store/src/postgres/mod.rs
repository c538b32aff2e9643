//! The PostgreSQL backend (version 15 or later), which can be shared by replicas.
//!
//! Statements run in explicit transactions and are never prepared by name. Nothing relies on
//! session state, so transaction-mode connection poolers work. The `servers` module selects a
//! server and handles failover.
//!
//! Timeouts apply on both sides: the server aborts a transaction whose client has disappeared,
//! releasing its locks, and the client abandons an unresponsive server.

pub(super) mod migrations;
mod results;
pub(crate) mod search;
pub(crate) mod servers;

use super::held::Held;
use super::tx::{Tx, TxKind};
use super::value::RowKind;
use super::{Row, StoreError, Value};
use crate::limits::POSTGRES_STATEMENT;
use futures_util::TryStreamExt;
use hyperverge_control_base::settings::postgres_urls;
use servers::{Current, Servers, UrlSource};
use sqlx::postgres::PgArguments;
use sqlx::{Arguments, Executor, Postgres};
use std::sync::Arc;

/// SQL that returns the database time, in milliseconds since the Unix epoch.
pub(super) const NOW: &str =
    "SELECT CAST(extract(epoch FROM clock_timestamp()) * 1000 AS BIGINT) AS now";

/// SQL that resets an empty `search_path` for the current transaction. `pg_dump` and `pg_restore`
/// can leave it empty in a pooler's sessions.
macro_rules! find_tables {
    () => {
        r#"SELECT set_config('search_path', NULL, TRUE) WHERE current_setting('search_path') IN ('', '""')"#
    };
}

/// SQL that resets an empty `search_path`. Run it first in any transaction on a connection that the
/// store does not manage.
pub const FIND_TABLES: &str = find_tables!();

/// Builds a `BEGIN` statement with timeouts that guard against slow or disconnected clients.
///
/// Settings are `LOCAL` because a pooler reuses sessions. The lock timeout is shorter than the
/// statement timeout, which is shorter than the client's own timeout.
///
/// JIT is disabled because compiling a large query takes longer than running it. `random_page_cost`
/// is lowered because the default assumes spinning disks and leads to scans of all monitors.
macro_rules! begin {
    ($mode:literal) => {
        concat!(
            "BEGIN",
            $mode,
            "; SET LOCAL statement_timeout = '20s'; SET LOCAL lock_timeout = '10s';",
            " SET LOCAL idle_in_transaction_session_timeout = '30s'; SET LOCAL tcp_user_timeout = '30s';",
            " SET LOCAL tcp_keepalives_idle = 10; SET LOCAL tcp_keepalives_interval = 5;",
            " SET LOCAL tcp_keepalives_count = 3; SET LOCAL jit = off; SET LOCAL random_page_cost = 1.1; ",
            find_tables!()
        )
    };
}

/// A handle to a PostgreSQL database.
#[derive(Debug, Clone)]
pub(super) struct Database {
    servers: Arc<Servers>,
}

/// An open PostgreSQL transaction.
#[derive(Debug)]
pub(super) struct Transaction {
    held: Held<Postgres>,
    servers: Arc<Servers>,
    /// Identifies the pool that the connection came from.
    pool: u64,
}

impl Database {
    pub(super) async fn open(urls: &str) -> Result<Self, StoreError> {
        const UNFINISHED: &str = "SELECT 1 WHERE to_regclass('unfinished_copy') IS NOT NULL";
        let options = postgres_urls::servers(urls).map_err(StoreError::Open)?;
        let (servers, writable) = Servers::find(options).await?;
        migrations::run(&writable).await?;

        let database = Self { servers: Arc::new(servers) };
        let mut tx = database.read().await?;
        let is_whole = tx.fetch_all(UNFINISHED, Vec::new()).await?.is_empty();
        tx.commit().await?;
        if is_whole { Ok(database) } else { Err(StoreError::UnfinishedCopy) }
    }

    pub(super) async fn begin(&self) -> Result<Tx, StoreError> {
        self.begin_with(begin!("")).await
    }

    pub(super) async fn read(&self) -> Result<Tx, StoreError> {
        self.begin_with(begin!(" ISOLATION LEVEL REPEATABLE READ READ ONLY")).await
    }

    async fn begin_with(&self, statement: &'static str) -> Result<Tx, StoreError> {
        let begin = |pool: sqlx::PgPool| {
            limited(async move { Held::begin(pool.acquire().await?, statement).await })
        };

        let Current { mut pool, mut number, .. } = self.servers.current().await?;
        let mut begun = begin(pool).await;
        if begun.as_ref().is_err_and(search::is_refused_login) {
            self.servers.suspect(number);
            Current { pool, number, .. } = self.servers.current().await?;
            begun = begin(pool).await;
        }

        match begun {
            Ok(held) => {
                let servers = self.servers.clone();
                Ok(Tx::new(TxKind::Postgres(Transaction { held, servers, pool: number })))
            }
            // Either every connection is in use, or the server cannot be reached.
            Err(error @ sqlx::Error::PoolTimedOut) => {
                self.servers.confirm().await?;
                Err(StoreError::Busy(error))
            }
            Err(error) => {
                if !is_usable_after(&error) {
                    self.servers.suspect(number);
                }
                Err(error.into())
            }
        }
    }

    pub(super) async fn connect_anew(&self) -> Result<Self, StoreError> {
        let (servers, _) = Servers::find(self.servers.options()).await?;
        Ok(Self { servers: Arc::new(servers) })
    }

    pub(super) fn follow_login(&self, source: UrlSource) {
        self.servers.source.get_or_init(|| source);
    }

    pub(super) async fn close(&self) {
        self.servers.close().await;
    }
}

/// Applies the client-side statement timeout. Without it, the OS would wait about 15 minutes for an
/// unresponsive server.
async fn limited<T>(work: impl Future<Output = Result<T, sqlx::Error>>) -> Result<T, sqlx::Error> {
    tokio::time::timeout(POSTGRES_STATEMENT, work)
        .await
        .unwrap_or_else(|_| Err(servers::no_answer(POSTGRES_STATEMENT)))
}

/// Returns `true` if the connection is still usable after `error`, meaning that the server
/// responded and still accepts writes.
fn is_usable_after(error: &sqlx::Error) -> bool {
    let code = error.as_database_error().and_then(|error| error.code());
    code.is_some_and(|code| {
        !["08", "25006", "25P03", "57P", "58"].iter().any(|gone| code.starts_with(gone))
    })
}

impl Transaction {
    pub(super) async fn execute(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> Result<u64, StoreError> {
        let query = sqlx::query_with(sql, bind(params)?).persistent(false);
        let outcome = limited(self.held.connection().execute(query)).await;
        Ok(self.settle(outcome)?.rows_affected())
    }

    pub(super) async fn fetch(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
        add: &mut (dyn FnMut(Row) + Send),
    ) -> Result<(), StoreError> {
        let query = sqlx::query_with(sql, bind(params)?).persistent(false);
        let rows =
            self.held.connection().fetch(query).map_ok(|row| add(Row(RowKind::Postgres(row))));
        let outcome = limited(rows.try_collect::<()>()).await;
        self.settle(outcome)
    }

    pub(super) async fn commit(self) -> Result<(), StoreError> {
        let (servers, pool) = (self.servers, self.pool);
        limited(self.held.commit()).await.map_err(|error| {
            if !is_usable_after(&error) {
                servers.suspect(pool);
            }
            error.into()
        })
    }

    fn settle<T>(&mut self, outcome: Result<T, sqlx::Error>) -> Result<T, StoreError> {
        let outcome = self.held.settle(outcome, is_usable_after);
        if self.held.is_broken() {
            self.servers.suspect(self.pool);
        }
        Ok(outcome?)
    }
}

fn bind(params: Vec<Value>) -> Result<PgArguments, StoreError> {
    let mut arguments = PgArguments::default();
    for param in params {
        match param {
            Value::Int(v) => arguments.add(v),
            Value::Real(v) => arguments.add(v),
            Value::Bool(v) => arguments.add(v),
            Value::Text(v) => arguments.add(v),
            Value::Bytes(v) => arguments.add(v),
            Value::Uuid(v) => arguments.add(v),
            Value::Uuids(v) => arguments.add(v),
            Value::Texts(v) => arguments.add(v),
        }
        .map_err(|error| StoreError::Database(sqlx::Error::Encode(error)))?;
    }
    Ok(arguments)
}
