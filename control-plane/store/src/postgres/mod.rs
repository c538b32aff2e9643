//! The PostgreSQL backend (version 15 or later), which can be shared by replicas.
//!
//! Statements run in explicit transactions. Only direct connections keep session state, such as
//! prepared statements, so transaction-mode poolers work too (see `session`). The `servers` module
//! selects a server and handles failover.
//!
//! Timeouts apply on both sides: the server aborts a transaction whose client has disappeared,
//! releasing its locks, and the client abandons an unresponsive server.

pub(crate) mod discovery;
pub(super) mod migrations;
mod prepared;
mod results;
pub(crate) mod servers;
mod session;

pub use session::RESET_SEARCH_PATH;

use super::tx::{Tx, TxKind};
use super::tx_connection::TxConnection;
use super::value::RowKind;
use super::{Migrations, Row, StoreError, Value};
use crate::limits::{POSTGRES_STATEMENT_TIMEOUT, STATEMENTS_BEFORE_REPLANNING};
use futures_util::TryStreamExt;
use hyperverge_control_base::settings::postgres_urls;
use servers::{Servers, UrlSource};
use session::BeginSql;
use sqlx::postgres::PgArguments;
use sqlx::query::Query;
use sqlx::{Arguments, AssertSqlSafe, Executor, Postgres};
use std::sync::Arc;

/// SQL that returns the database time, in milliseconds since the Unix epoch.
pub(super) const NOW: &str =
    "SELECT CAST(extract(epoch FROM clock_timestamp()) * 1000 AS BIGINT) AS now";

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
    statement_count: u64,
}

impl Database {
    pub(super) async fn open(urls: &str, pending: Migrations) -> Result<Self, StoreError> {
        const SELECT_UNFINISHED_COPY: &str =
            "SELECT 1 WHERE to_regclass('unfinished_copy') IS NOT NULL";
        let options = postgres_urls::parse_servers(urls).map_err(StoreError::Open)?;
        let (servers, writable_server) = Servers::connect(options).await?;
        if pending == Migrations::Apply {
            migrations::run(&writable_server).await?;
        }

        let database = Self { servers: Arc::new(servers) };
        let mut tx = database.begin_read_only().await?;
        let is_complete = tx.fetch_all(SELECT_UNFINISHED_COPY, Vec::new()).await?.is_empty();
        tx.commit().await?;
        if is_complete { Ok(database) } else { Err(StoreError::UnfinishedCopy) }
    }

    pub(super) async fn begin(&self) -> Result<Tx, StoreError> {
        self.begin_with(session::READ_WRITE).await
    }

    pub(super) async fn begin_read_only(&self) -> Result<Tx, StoreError> {
        self.begin_with(session::READ_ONLY).await
    }

    async fn begin_with(&self, sql: BeginSql) -> Result<Tx, StoreError> {
        let mut active = self.servers.active_pool().await?;
        let mut result = with_timeout(session::begin(&active.pool, &active.has_pooler, sql)).await;
        if result.as_ref().is_err_and(discovery::is_login_rejected) {
            self.servers.mark_suspect(active.generation);
            active = self.servers.active_pool().await?;
            result = with_timeout(session::begin(&active.pool, &active.has_pooler, sql)).await;
        }

        let generation = active.generation;
        match result {
            Ok(conn) => {
                let servers = self.servers.clone();
                Ok(Tx::new(TxKind::Postgres(Transaction {
                    conn,
                    servers,
                    pool_generation: generation,
                    statement_count: 0,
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
/// responded and still accepts writes. `0A000` means that a schema change, such as a new column
/// type, has made a prepared statement unusable.
fn is_usable_after(error: &sqlx::Error) -> bool {
    let code = error.as_database_error().and_then(|error| error.code());
    code.is_some_and(|code| {
        !["08", "0A000", "25006", "25P03", "57P", "58"]
            .iter()
            .any(|prefix| code.starts_with(prefix))
    })
}

impl Transaction {
    pub(super) async fn execute(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> Result<u64, StoreError> {
        let query = self.build_query(sql, params).await?;
        let outcome = with_timeout(self.conn.connection().execute(query)).await;
        Ok(self.record_result(outcome)?.rows_affected())
    }

    pub(super) async fn fetch(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
        on_row: &mut (dyn FnMut(Row) + Send),
    ) -> Result<(), StoreError> {
        let query = self.build_query(sql, params).await?;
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

    async fn build_query(
        &mut self,
        sql: &'static str,
        params: Vec<Value>,
    ) -> Result<Query<'static, Postgres, PgArguments>, StoreError> {
        if self.is_direct()
            && let Some(cacheable_sql) = prepared::cacheable_sql(sql, &params)
        {
            self.replan_long_transaction().await?;
            return Ok(sqlx::query_with(AssertSqlSafe(cacheable_sql), bind(params)?));
        }
        Ok(sqlx::query_with(sql, bind(params)?).persistent(false))
    }

    /// Discards cached plans whenever a long transaction has doubled in length.
    ///
    /// A plan for an empty table scans the whole table. [`crate::statistics`] invalidates such
    /// plans as tables grow, but can't see the rows that this transaction has inserted.
    async fn replan_long_transaction(&mut self) -> Result<(), StoreError> {
        self.statement_count += 1;
        if self.statement_count >= STATEMENTS_BEFORE_REPLANNING
            && self.statement_count.is_power_of_two()
        {
            let discard = self.conn.connection().execute(sqlx::raw_sql("DISCARD PLANS"));
            let outcome = with_timeout(discard).await;
            self.record_result(outcome)?;
        }
        Ok(())
    }

    fn is_direct(&self) -> bool {
        self.conn.peek().is_some_and(session::is_direct)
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
