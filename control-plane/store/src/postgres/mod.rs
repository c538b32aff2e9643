//! PostgreSQL 15 and newer, the database that replicas share.
//!
//! Nothing here depends on session state, so a pooler in transaction mode works: statements run in
//! explicit transactions and are not prepared by name. `servers` chooses the server and handles a
//! failover.
//!
//! Both sides limit every transaction. The server ends one whose client is gone, which frees its
//! locks. The client gives up a server that does not answer.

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

/// The clock of the database, ms.
pub(super) const NOW: &str =
    "SELECT CAST(extract(epoch FROM clock_timestamp()) * 1000 AS BIGINT) AS now";

/// `pg_dump` and `pg_restore` leave an empty `search_path` in the sessions of a pooler. This resets it for one
/// transaction.
macro_rules! find_tables {
    () => {
        r#"SELECT set_config('search_path', NULL, TRUE) WHERE current_setting('search_path') IN ('', '""')"#
    };
}

/// The first statement of a transaction on a connection that is not the store's own.
pub const FIND_TABLES: &str = find_tables!();

/// Limits for a client that is slow or gone. They are `LOCAL`, because a pooler reuses the session.
/// The server ends a statement before the client gives up, and a wait for a lock even earlier.
/// Compiling a statement about many monitors would take longer than running it. With the
/// costs of a rotating disk, it would read the rows of all monitors.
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

/// An open server.
#[derive(Debug, Clone)]
pub(super) struct Database {
    servers: Arc<Servers>,
}

/// A transaction.
#[derive(Debug)]
pub(super) struct Transaction {
    held: Held<Postgres>,
    servers: Arc<Servers>,
    /// The number of its pool.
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

/// Gives up a server that does not answer. The operating system would wait for a quarter of an
/// hour.
async fn limited<T>(work: impl Future<Output = Result<T, sqlx::Error>>) -> Result<T, sqlx::Error> {
    tokio::time::timeout(POSTGRES_STATEMENT, work)
        .await
        .unwrap_or_else(|_| Err(servers::no_answer(POSTGRES_STATEMENT)))
}

/// Whether the connection and its server work after an error: the server answered, and still
/// accepts writes.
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
