//! The PostgreSQL backend (version 15 or later), which can be shared by replicas.
//!
//! Statements run in explicit transactions and are never prepared by name. Nothing relies on
//! session state, so transaction-mode connection poolers work. The `servers` module selects a
//! server and handles failover.
//!
//! Timeouts apply on both sides: the server aborts a transaction whose client has disappeared,
//! releasing its locks, and the client abandons an unresponsive server.

pub(crate) mod discovery;
pub(super) mod migrations;
mod results;
pub(crate) mod servers;

use super::tx::{Tx, TxKind};
use super::tx_connection::TxConnection;
use super::value::RowKind;
use super::{Row, StoreError, Value};
use crate::limits::POSTGRES_STATEMENT_TIMEOUT;
use futures_util::TryStreamExt;
use hyperverge_control_base::settings::postgres_urls;
use servers::{ActivePool, Servers, UrlSource};
use sqlx::postgres::PgArguments;
use sqlx::{Arguments, Executor, Postgres};
use std::sync::Arc;

/// SQL that returns the database time, in milliseconds since the Unix epoch.
pub(super) const NOW: &str =
    "SELECT CAST(extract(epoch FROM clock_timestamp()) * 1000 AS BIGINT) AS now";

/// SQL that resets an empty `search_path` for the current transaction. `pg_dump` and `pg_restore`
/// can leave it empty in a pooler's sessions.
macro_rules! reset_search_path_sql {
    () => {
        r#"SELECT set_config('search_path', NULL, TRUE) WHERE current_setting('search_path') IN ('', '""')"#
    };
}

/// SQL that resets an empty `search_path`. Run it first in any transaction on a connection that the
/// store does not manage.
pub const RESET_SEARCH_PATH: &str = reset_search_path_sql!();

/// Builds a `BEGIN` statement with timeouts that guard against slow or disconnected clients.
///
/// Settings are `LOCAL` because a pooler reuses sessions. The lock timeout is shorter than the
/// statement timeout, which is shorter than the client's own timeout.
///
/// JIT is disabled because compiling a large query takes longer than running it. `random_page_cost`
/// is lowered because the default assumes spinning disks and leads to scans of all monitors.
macro_rules! begin_sql {
    ($mode:literal) => {
        concat!(
            "BEGIN",
            $mode,
            "; SET LOCAL statement_timeout = '20s'; SET LOCAL lock_timeout = '10s';",
            " SET LOCAL idle_in_transaction_session_timeout = '30s'; SET LOCAL tcp_user_timeout = '30s';",
            " SET LOCAL tcp_keepalives_idle = 10; SET LOCAL tcp_keepalives_interval = 5;",
            " SET LOCAL tcp_keepalives_count = 3; SET LOCAL jit = off; SET LOCAL random_page_cost = 1.1; ",
            reset_search_path_sql!()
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
    conn: TxConnection<Postgres>,
    servers: Arc<Servers>,
    /// Identifies the pool that the connection came from.
    pool_generation: u64,
}

impl Database {
    pub(super) async fn open(urls: &str) -> Result<Self, StoreError> {
        const SELECT_UNFINISHED_COPY: &str =
            "SELECT 1 WHERE to_regclass('unfinished_copy') IS NOT NULL";
        let options = postgres_urls::parse_servers(urls).map_err(StoreError::Open)?;
        let (servers, writable_server) = Servers::connect(options).await?;
        migrations::run(&writable_server).await?;

        let database = Self { servers: Arc::new(servers) };
        let mut tx = database.begin_read_only().await?;
        let is_complete = tx.fetch_all(SELECT_UNFINISHED_COPY, Vec::new()).await?.is_empty();
        tx.commit().await?;
        if is_complete { Ok(database) } else { Err(StoreError::UnfinishedCopy) }
    }

    pub(super) async fn begin(&self) -> Result<Tx, StoreError> {
        self.begin_with(begin_sql!("")).await
    }

    pub(super) async fn begin_read_only(&self) -> Result<Tx, StoreError> {
        self.begin_with(begin_sql!(" ISOLATION LEVEL REPEATABLE READ READ ONLY")).await
    }

    async fn begin_with(&self, statement: &'static str) -> Result<Tx, StoreError> {
        let begin = |pool: sqlx::PgPool| {
            with_timeout(async move { TxConnection::begin(pool.acquire().await?, statement).await })
        };

        let ActivePool { mut pool, mut generation, .. } = self.servers.active_pool().await?;
        let mut result = begin(pool).await;
        if result.as_ref().is_err_and(discovery::is_login_rejected) {
            self.servers.mark_suspect(generation);
            ActivePool { pool, generation, .. } = self.servers.active_pool().await?;
            result = begin(pool).await;
        }

        match result {
            Ok(conn) => {
                let servers = self.servers.clone();
                Ok(Tx::new(TxKind::Postgres(Transaction {
                    conn,
                    servers,
                    pool_generation: generation,
                })))
            }
            // Either every connection is in use, or the server cannot be reached.
            Err(error @ sqlx::Error::PoolTimedOut) => {
                self.servers.check_reachable().await?;
                Err(StoreError::Busy(error))
            }
            Err(error) => {
                if !is_usable_after(&error) {
                    self.servers.mark_suspect(generation);
                }
                Err(error.into())
            }
        }
    }

    pub(super) async fn reconnect(&self) -> Result<Self, StoreError> {
        let (servers, _) = Servers::connect(self.servers.options()).await?;
        Ok(Self { servers: Arc::new(servers) })
    }

    pub(super) fn set_url_source(&self, source: UrlSource) {
        self.servers.url_source.get_or_init(|| source);
    }

    pub(super) async fn close(&self) {
        self.servers.close().await;
    }
}

/// Applies the client-side statement timeout. Without it, the OS would wait about 15 minutes for an
/// unresponsive server.
async fn with_timeout<T>(
    future: impl Future<Output = Result<T, sqlx::Error>>,
) -> Result<T, sqlx::Error> {
    tokio::time::timeout(POSTGRES_STATEMENT_TIMEOUT, future)
        .await
        .unwrap_or_else(|_| Err(servers::timeout_error(POSTGRES_STATEMENT_TIMEOUT)))
}

/// Returns `true` if the connection is still usable after `error`, meaning that the server
/// responded and still accepts writes.
fn is_usable_after(error: &sqlx::Error) -> bool {
    let code = error.as_database_error().and_then(|error| error.code());
    code.is_some_and(|code| {
        !["08", "25006", "25P03", "57P", "58"].iter().any(|prefix| code.starts_with(prefix))
    })
}

impl Transaction {
    pub(super) async fn execute(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> Result<u64, StoreError> {
        let query = sqlx::query_with(sql, bind(params)?).persistent(false);
        let outcome = with_timeout(self.conn.connection().execute(query)).await;
        Ok(self.record_result(outcome)?.rows_affected())
    }

    pub(super) async fn fetch(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
        on_row: &mut (dyn FnMut(Row) + Send),
    ) -> Result<(), StoreError> {
        let query = sqlx::query_with(sql, bind(params)?).persistent(false);
        let rows =
            self.conn.connection().fetch(query).map_ok(|row| on_row(Row(RowKind::Postgres(row))));
        let outcome = with_timeout(rows.try_collect::<()>()).await;
        self.record_result(outcome)
    }

    pub(super) async fn commit(self) -> Result<(), StoreError> {
        let servers = self.servers;
        let pool_generation = self.pool_generation;
        with_timeout(self.conn.commit()).await.map_err(|error| {
            if !is_usable_after(&error) {
                servers.mark_suspect(pool_generation);
            }
            error.into()
        })
    }

    fn record_result<T>(&mut self, outcome: Result<T, sqlx::Error>) -> Result<T, StoreError> {
        let outcome = self.conn.record_result(outcome, is_usable_after);
        if self.conn.is_broken() {
            self.servers.mark_suspect(self.pool_generation);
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
