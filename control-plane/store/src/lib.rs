//! The control plane's database layer, which runs the same SQL on SQLite and PostgreSQL.
//!
//! Start with [`Store`], which is either an embedded SQLite file or a PostgreSQL database shared by
//! replicas. All work happens in a [`Tx`]: `begin` starts a write transaction, and `read` starts a
//! read-only transaction with a consistent snapshot.
//!
//! - **Modules.** Each module, such as `monitors`, `results` or `incidents`, handles one kind of
//!   data through functions that take `&mut Tx`. A missing row is returned as `None`.
//! - **SQL.** Statements use only features that both databases support (`$1` parameters,
//!   `ON CONFLICT`, `RETURNING` and partial indexes). The few that must differ are methods on `Tx`,
//!   implemented in both `sqlite/` and `postgres/`.
//! - **Query plans.** The expressions `+number` and `text || ''` stop SQLite from choosing an index
//!   that would read far more rows.
//! - **Prepared statements.** PostgreSQL statements are prepared, except behind a pooler or if they
//!   return `*`. List the columns of a query that runs often.
//! - **Boxed futures.** Functions that call a driver return a boxed future, because Rust compiles
//!   an async body again in each crate that awaits it.
//! - **Time.** The current time always comes from the database, through [`Tx::now`].
//!
//! To add a module, create a migration with the same number and name in both migration directories,
//! declare the module here, and add a test in `tests/all/`, which runs against both databases. A
//! simple resource only needs the statements of a [`Table`].

pub mod access;
pub mod accounts;
pub mod agents;
pub mod alerts;
pub mod api_tokens;
pub mod assignments;
pub mod audit;
pub mod backups;
pub mod bulk_edits;
pub mod bulk_mails;
pub mod certificates;
pub mod channel_secrets;
pub mod channels;
pub mod charts;
pub mod clock_repair;
pub mod comments;
pub mod compaction;
pub mod comparisons;
pub mod confirmations;
pub mod damage;
pub mod definitions;
pub mod deliveries;
pub mod durations;
pub mod expirations;
pub mod failure_shares;
pub mod fallback;
pub mod generated;
pub mod groups;
pub mod heartbeats;
pub mod history;
pub mod idempotency;
pub mod identities;
pub mod incidents;
pub mod intents;
pub mod job_spool;
pub mod key_fingerprints;
pub mod key_holders;
pub mod known_addresses;
pub mod latency;
pub mod leases;
pub mod limits;
pub mod links;
pub mod login_sessions;
pub mod manual_corrections;
pub mod monitor_hosts;
pub mod monitor_names;
pub mod monitor_revisions;
pub mod monitor_search;
pub mod monitors;
pub mod named_secrets;
pub mod names;
pub mod notices;
pub mod objectives;
pub mod organisations;
pub mod outage_tails;
pub mod outboxes;
pub mod pacing;
pub mod pending_work;
pub mod pipeline_health;
pub mod presence;
pub mod readiness;
pub mod record;
pub mod references;
pub mod regions;
pub mod report_mails;
pub mod restored;
pub mod results;
pub mod retention;
pub mod revocations;
pub mod routes;
pub mod samples;
pub mod sealing;
pub mod second_factors;
pub mod segments;
pub mod series;
pub mod size;
pub mod slow_days;
pub mod smtp_settings;
pub mod sources;
pub mod spans;
pub mod specs;
pub mod states;
pub mod statistics;
pub mod status_pages;
pub mod status_subscribers;
pub mod suppressions;
pub mod target_observations;
pub mod teams;
pub mod tokens;
pub mod traces;
pub mod transfer;
pub mod trials;
pub mod upgrades;
pub mod uptime;
pub mod uptime_history;
pub mod users;
pub mod votes;

mod bulk;
mod bulk_reads;
mod error;
mod migrator;
mod older;
mod postgres;
mod profile;
mod spec_cache;
mod sqlite;
mod table;
mod tx;
mod tx_connection;
mod value;

pub use bulk::BulkWrites;
use bulk_reads::{bulk_select_sql, fetch_bulk, fetch_bulk_by_monitor};
pub use error::StoreError;
use futures_util::future::{BoxFuture, LocalBoxFuture};
use hyperverge_control_core::ids::Id;
use hyperverge_control_core::time::Timestamp;
use migrator::Migrations;
pub use migrator::outdated_sqlite_version;
pub use postgres::RESET_SEARCH_PATH;
pub use postgres::discovery::{DiscoveryError, find_writable as writable_postgres};
pub use postgres::servers::UrlSource;
pub use sqlite::VacuumError;
pub use sqlite::find_lock_holder as sqlite_user;
pub use table::{Record, Table};
pub use tx::Tx;
use tx::TxKind;
pub use value::{Column, Row, Value};

/// Builds a statement's parameter list, for example `params![id, name]`.
#[macro_export]
macro_rules! params {
    ($($value:expr),* $(,)?) => { vec![$($crate::Value::from($value)),*] };
}

/// Builds a struct from a row whose column names match the field names.
///
/// Each group lists a [`Row`] method and the fields to read with it. Write `field = "column"` if the
/// names differ. Any other fields follow `..`, as in
/// `from_row!(row => Agent { get: id, region; parse: state; .. spec: specs::read(row)? })`.
#[macro_export]
macro_rules! from_row {
    (@column $field:ident) => { stringify!($field) };
    (@column $field:ident $column:literal) => { $column };
    ($row:expr => $name:ident {
        $($method:ident: $($field:ident $(= $column:literal)?),+;)+
        $(.. $($other:ident $(: $value:expr)?),+ $(,)?)?
    }) => {
        $name {
            $($($field: $row.$method($crate::from_row!(@column $field $($column)?))?,)+)+
            $($($other $(: $value)?,)+)?
        }
    };
}

/// Builds a statement that tests whether a column is in a list, which needs different SQL on each
/// database.
///
/// For example: `in_list_sql!(tx, "SELECT … WHERE id ", uuids "$2", " AND …")`. The parameter is a
/// `Vec<Uuid>` with `uuids`, or a `Vec<String>` with `texts`.
#[macro_export]
macro_rules! in_list_sql {
    ($tx:expr, $before:expr, uuids $list:literal, $after:literal) => {
        match $tx.dialect() {
            $crate::Dialect::Sqlite => {
                concat!($before, "IN (SELECT unhex(value) FROM json_each(", $list, "))", $after)
            }
            $crate::Dialect::Postgres => concat!($before, "= ANY(", $list, ")", $after),
        }
    };
    ($tx:expr, $before:literal, texts $list:literal, $after:literal) => {
        match $tx.dialect() {
            $crate::Dialect::Sqlite => {
                concat!($before, "IN (SELECT value FROM json_each(", $list, "))", $after)
            }
            $crate::Dialect::Postgres => concat!($before, "= ANY(", $list, ")", $after),
        }
    };
}

/// Builds a statement that reads a table named `listed` from a JSON parameter (see
/// `encode_json_rows`).
///
/// For example: `with_rows_sql!(tx, "$2", [id uuid, reason text], "UPDATE … FROM listed l WHERE …")`.
/// The supported column types are `uuid`, `bigint`, `text`, `bytea` and `boolean`.
///
/// SQLite's planner assumes that an organisation has few rows, and would scan them all. To prevent
/// this, use `CROSS JOIN` to fix the join order, and add `hint "id IN (SELECT id FROM listed)"` to
/// an `UPDATE`. The hint is omitted on PostgreSQL, which would otherwise rescan the list for every
/// row.
#[macro_export]
macro_rules! with_rows_sql {
    ($tx:expr, $list:literal, [$first:ident $sql_type:ident $(, $name:ident $sql_types:ident)*], $rest:literal
        $(, hint $hint:literal)?) => {
        match $tx.dialect() {
            $crate::Dialect::Sqlite => concat!(
                "WITH listed AS MATERIALIZED (SELECT ", $crate::with_rows_sql!(@column $first $sql_type),
                $(", ", $crate::with_rows_sql!(@column $name $sql_types),)*
                " FROM jsonb_each(", $list, ")) ", $rest $(, " AND ", $hint)?
            ),
            $crate::Dialect::Postgres => concat!(
                "WITH listed AS (SELECT * FROM json_to_recordset(CAST(", $list, " AS json)) AS r(",
                stringify!($first), " ", stringify!($sql_type),
                $(", ", stringify!($name), " ", stringify!($sql_types),)* ")) ", $rest
            ),
        }
    };
    (@column $name:ident uuid) => {
        concat!("unhex(value ->> '", stringify!($name), "') AS ", stringify!($name))
    };
    (@column $name:ident bytea) => {
        concat!("unhex(value ->> '", stringify!($name), r"', '\x') AS ", stringify!($name))
    };
    (@column $name:ident $sql_type:ident) => {
        concat!("value ->> '", stringify!($name), "' AS ", stringify!($name))
    };
}

/// The database engine behind a [`Store`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    Sqlite,
    Postgres,
}

/// A connection to a database that has been migrated to a schema version this binary supports.
#[derive(Debug, Clone)]
pub struct Store {
    backend: Backend,
}

#[derive(Debug, Clone)]
enum Backend {
    Sqlite(sqlite::Database),
    Postgres(postgres::Database),
}

impl Store {
    /// Opens the database at `url` and applies any pending migrations.
    ///
    /// `url` is either `sqlite:///path` or `postgres://…`. Given several comma-separated PostgreSQL
    /// URLs, the store uses the first server that accepts writes. `sqlite::memory:` is rejected.
    pub fn open(url: &str) -> LocalBoxFuture<'_, Result<Self, StoreError>> {
        Self::open_with(url, Migrations::Apply)
    }

    /// Like [`Self::open`], but leaves the schema unchanged. Queries fail if they need a migration
    /// that is still pending.
    pub fn open_without_migrating(url: &str) -> LocalBoxFuture<'_, Result<Self, StoreError>> {
        Self::open_with(url, Migrations::Skip)
    }

    fn open_with(
        url: &str,
        migrations: Migrations,
    ) -> LocalBoxFuture<'_, Result<Self, StoreError>> {
        Box::pin(async move {
            let backend = if url.starts_with("sqlite:") {
                Backend::Sqlite(sqlite::Database::open(url, migrations).await?)
            } else if url.starts_with("postgres:") || url.starts_with("postgresql:") {
                Backend::Postgres(postgres::Database::open(url, migrations).await?)
            } else {
                return Err(StoreError::InvalidUrl);
            };
            Ok(Self { backend })
        })
    }

    /// Sets the source of fresh credentials to use whenever PostgreSQL rejects a login.
    pub fn set_credentials_source(&self, source: UrlSource) {
        if let Backend::Postgres(database) = &self.backend {
            database.set_url_source(source);
        }
    }

    /// Returns the database engine in use.
    pub fn dialect(&self) -> Dialect {
        match self.backend {
            Backend::Sqlite(_) => Dialect::Sqlite,
            Backend::Postgres(_) => Dialect::Postgres,
        }
    }

    /// Starts a write transaction. SQLite allows only one writer at a time.
    #[track_caller]
    pub fn begin(&self) -> BoxFuture<'_, Result<Tx, StoreError>> {
        self.begin_write(sqlite::BEGIN_SYNCED)
    }

    /// Like [`Self::begin`], but SQLite commits without waiting for the disk, so a power cut can
    /// undo the transaction. Use it only for liveness data, such as leases and heartbeats, and for
    /// work that a task would repeat.
    #[track_caller]
    pub fn begin_unsynced(&self) -> BoxFuture<'_, Result<Tx, StoreError>> {
        self.begin_write(sqlite::BEGIN_UNSYNCED)
    }

    #[track_caller]
    fn begin_write(&self, sqlite_sql: &'static str) -> BoxFuture<'_, Result<Tx, StoreError>> {
        let profile = profile::Profile::start(std::panic::Location::caller(), true);
        Box::pin(async move {
            let tx = match &self.backend {
                Backend::Sqlite(database) => database.begin(sqlite_sql).await?,
                Backend::Postgres(database) => database.begin().await?,
            };
            Ok(tx.with_profile(profile))
        })
    }

    /// Starts a read-only transaction with a consistent snapshot.
    #[track_caller]
    pub fn read(&self) -> BoxFuture<'_, Result<Tx, StoreError>> {
        let profile = profile::Profile::start(std::panic::Location::caller(), false);
        Box::pin(async move {
            let tx = match &self.backend {
                Backend::Sqlite(database) => database.begin_read_only().await?,
                Backend::Postgres(database) => database.begin_read_only().await?,
            };
            Ok(tx.with_profile(profile))
        })
    }

    /// Returns the current time according to the database.
    pub async fn now(&self) -> Result<Timestamp, StoreError> {
        let mut tx = self.read().await?;
        tx.now().await
    }

    /// Opens fresh connections to the same database, for comparison with this store's existing
    /// connections.
    pub async fn connect_fresh(&self) -> Result<Self, StoreError> {
        let backend = match &self.backend {
            Backend::Sqlite(database) => Backend::Sqlite(database.reconnect().await?),
            Backend::Postgres(database) => Backend::Postgres(database.reconnect().await?),
        };
        Ok(Self { backend })
    }

    /// Returns `true` if an upgrade has left plain-text secrets for [`Self::vacuum`] to erase.
    pub async fn is_vacuum_requested(&self) -> Result<bool, StoreError> {
        match &self.backend {
            Backend::Sqlite(database) => Ok(database.vacuum_position().await?.is_some()),
            Backend::Postgres(_) => Ok(false),
        }
    }

    /// Erases the remains of deleted rows from a SQLite file, unless it contains more than
    /// `max_data_bytes` of live data. Writes wait until this finishes. Does nothing on PostgreSQL.
    pub fn vacuum(&self, max_data_bytes: i64) -> BoxFuture<'_, Result<(), VacuumError>> {
        Box::pin(async move {
            match &self.backend {
                Backend::Sqlite(database) => database.vacuum(max_data_bytes).await,
                Backend::Postgres(_) => Ok(()),
            }
        })
    }

    /// Closes every connection, waiting for its current transaction to finish.
    pub fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            match &self.backend {
                Backend::Sqlite(database) => database.close().await,
                Backend::Postgres(database) => database.close().await,
            }
        })
    }
}

/// Encodes flat structs or JSON objects as the parameter for [`crate::with_rows_sql!`]. IDs must be
/// encoded with [`encode_json_uuid`]. Prefer structs for frequent writes, because they allocate less.
fn encode_json_rows(rows: impl Iterator<Item = impl serde::Serialize>) -> String {
    serde_json::to_string(&Vec::from_iter(rows)).expect("rows have only string keys")
}

/// Encodes a UUID in a format that [`crate::with_rows_sql!`] can read on both databases.
fn encode_json_uuid(id: impl Id) -> String {
    id.as_uuid().simple().to_string()
}

/// Encodes bytes in a format that [`crate::with_rows_sql!`] can read on both databases.
fn encode_json_bytes(bytes: Vec<u8>) -> String {
    format!(r"\x{}", hex::encode(bytes))
}

/// Serialises `value` as JSON for storage in `column`.
fn to_json_column<T: serde::Serialize>(
    column: &'static str,
    value: &T,
) -> Result<String, StoreError> {
    serde_json::to_string(value)
        .map_err(|error| StoreError::Column { column, source: Box::new(error) })
}
