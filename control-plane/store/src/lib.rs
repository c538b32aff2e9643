//! The store: one SQL text for two databases.
//!
//! A [`Store`] is an embedded SQLite file, or a PostgreSQL database that replicas share. All work
//! happens in a [`Tx`]: `begin` starts one that writes, and `read` one with a consistent snapshot.
//!
//! - **SQL.** Statements use only what both databases understand (`$1` parameters, `ON CONFLICT`,
//!   `RETURNING`, partial indexes). The few that must differ have a method on `Tx`, with one body
//!   in `sqlite/` and one in `postgres/`.
//! - **Plans.** `+number` and `text || ''` keep SQLite from an index that would read far more rows.
//! - **PgBouncer.** Every statement runs in an explicit transaction and is not prepared by name, so
//!   transaction mode works.
//! - **Boxed futures.** Rust compiles an async body again in each crate that awaits it. So the
//!   functions that reach a driver return a boxed future.
//! - **Time** is the database's: [`Tx::now`].
//! - **Modules.** Each handles one kind of data, with functions that take `&mut Tx`. "Not found" is
//!   `None`.
//!
//! To add a module, write a migration with the same number and name in both folders, the module
//! here, and a test in `tests/all/`, which runs on both databases. A plain resource needs only
//! the statements of a [`Table`].

pub mod access;
pub mod accounts;
pub mod agents;
pub mod alerts;
pub mod api_tokens;
pub mod assignments;
pub mod audit;
pub mod bulk_mails;
pub mod certificates;
pub mod channel_secrets;
pub mod channels;
pub mod charts;
pub mod comments;
pub mod compaction;
pub mod comparisons;
pub mod confirmations;
pub mod definitions;
pub mod deliveries;
pub mod durations;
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
pub mod monitor_names;
pub mod monitors;
pub mod monitors_found;
pub mod named_secrets;
pub mod names;
pub mod notices;
pub mod objectives;
pub mod organisations;
pub mod outboxes;
pub mod pasts;
pub mod presence;
pub mod pulse;
pub mod record;
pub mod references;
pub mod regions;
pub mod report_mails;
pub mod restored;
pub mod results;
pub mod retention;
pub mod routes;
pub mod samples;
pub mod sealing;
pub mod second_factors;
pub mod segments;
pub mod series;
pub mod sightings;
pub mod size;
pub mod slow_days;
pub mod sources;
pub mod spans;
pub mod specs;
pub mod states;
pub mod statistics;
pub mod status_pages;
pub mod status_subscribers;
pub mod suppressions;
pub mod tokens;
pub mod traces;
pub mod transfer;
pub mod trials;
pub mod upgrades;
pub mod uptime;
pub mod users;
pub mod votes;

mod bulk;
mod error;
mod held;
mod migrator;
mod older;
mod postgres;
mod profile;
mod sqlite;
mod table;
mod tx;
mod value;

pub use bulk::BulkWrites;
pub use error::StoreError;
use futures_util::future::{BoxFuture, LocalBoxFuture};
use hyperverge_control_core::ids::Id;
use hyperverge_control_core::time::Timestamp;
pub use postgres::FIND_TABLES;
pub use postgres::search::{NoServer, writable as writable_postgres};
pub use postgres::servers::UrlSource;
pub use sqlite::Overwritten;
pub use sqlite::user as sqlite_user;
use std::time::Duration;
pub use table::{Record, Table};
pub use tx::Tx;
use tx::TxKind;
pub use value::{Column, Row, Value};

/// Builds the parameter list of a statement: `params![id, name]`.
#[macro_export]
macro_rules! params {
    ($($value:expr),* $(,)?) => { vec![$($crate::Value::from($value)),*] };
}

/// Builds a value whose fields have the names of a row's columns. Each method of [`Row`] reads some
/// of them, and other fields follow after `..`:
/// `from_row!(row => Agent { get: id, region; word: state; .. spec: specs::read(row)? })`.
#[macro_export]
macro_rules! from_row {
    ($row:expr => $name:ident {
        $($method:ident: $($field:ident),+;)+ $(.. $($other:ident: $value:expr),+ $(,)?)?
    }) => {
        $name {
            $($($field: $row.$method(stringify!($field))?,)+)+
            $($($other: $value,)+)?
        }
    };
}

/// A statement that compares a column with a list. The two databases need different texts for that.
/// Example: `among!(tx, "SELECT … WHERE id ", uuids "$2", " AND …")`. The parameter is a
/// `Vec<Uuid>`, or after `texts` a `Vec<String>`.
#[macro_export]
macro_rules! among {
    ($tx:expr, $before:literal, uuids $list:literal, $after:literal) => {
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

/// A statement over a list of rows, which a parameter holds as JSON (`rows_text`). Example:
/// `listed!(tx, "$2", [id uuid, why text], "UPDATE … FROM listed l WHERE …")`. Types are `uuid`,
/// `bigint`, `text`, `bytea` and `boolean`.
///
/// SQLite takes an organisation for a few rows, and would read all of them. Join with `CROSS JOIN`,
/// which fixes its order, and end an `UPDATE` with `hint "id IN (SELECT id FROM listed)"`.
/// PostgreSQL does not get the hint, because it would then read the list again for each row.
#[macro_export]
macro_rules! listed {
    ($tx:expr, $list:literal, [$first:ident $kind:ident $(, $name:ident $kinds:ident)*], $rest:literal
        $(, hint $hint:literal)?) => {
        match $tx.dialect() {
            $crate::Dialect::Sqlite => concat!(
                "WITH listed AS MATERIALIZED (SELECT ", $crate::listed!(@column $first $kind),
                $(", ", $crate::listed!(@column $name $kinds),)*
                " FROM json_each(", $list, ")) ", $rest $(, " AND ", $hint)?
            ),
            $crate::Dialect::Postgres => concat!(
                "WITH listed AS (SELECT * FROM jsonb_to_recordset(CAST(", $list, " AS jsonb)) AS r(",
                stringify!($first), " ", stringify!($kind),
                $(", ", stringify!($name), " ", stringify!($kinds),)* ")) ", $rest
            ),
        }
    };
    (@column $name:ident uuid) => {
        concat!("unhex(value ->> '", stringify!($name), "') AS ", stringify!($name))
    };
    (@column $name:ident bytea) => {
        concat!("unhex(value ->> '", stringify!($name), r"', '\x') AS ", stringify!($name))
    };
    (@column $name:ident $kind:ident) => {
        concat!("value ->> '", stringify!($name), "' AS ", stringify!($name))
    };
}

/// A query that returns all its rows as one JSON text, for [`gather`]. With SQLite, thousands of
/// rows take a third of the time. Columns of bytes and ids come last, as hexadecimal digits.
/// `gathered!(tx, "c.slot, c.reason", bytes ["c.details"], uuids ["c.burst_id"], "FROM …")`.
/// The form `…, "FROM … id ", among "$2")` ends with a list of ids. Rows come in any order.
macro_rules! gathered {
    ($tx:expr, $columns:literal, bytes $bytes:tt, uuids $uuids:tt, $before:literal, among $list:literal) => {
        match $tx.dialect() {
            $crate::Dialect::Sqlite => $crate::gathered!($tx, $columns, bytes $bytes, uuids $uuids,
                concat!($before, "IN (SELECT unhex(value) FROM json_each(", $list, "))")),
            $crate::Dialect::Postgres => $crate::gathered!($tx, $columns, bytes $bytes, uuids $uuids,
                concat!($before, "= ANY(", $list, ")")),
        }
    };
    ($tx:expr, $columns:literal, bytes [$($bytes:literal),*], uuids [$($uuid:literal),*], $rest:expr) => {
        match $tx.dialect() {
            $crate::Dialect::Sqlite => concat!(
                "SELECT json_group_array(json_array(", $columns, $(", hex(", $bytes, ")",)*
                $(", hex(", $uuid, ")",)* ")) AS gathered ", $rest
            ),
            $crate::Dialect::Postgres => concat!(
                "SELECT CAST(json_agg(json_build_array(", $columns, $(", encode(", $bytes, ", 'hex')",)*
                $(", CAST(", $uuid, " AS TEXT)",)* ")) AS TEXT) AS gathered ", $rest
            ),
        }
    };
}
pub(crate) use gathered;

/// Runs a query that [`gathered!`] built.
async fn gather<T: serde::de::DeserializeOwned>(
    tx: &mut Tx,
    sql: &'static str,
    params: Vec<Value>,
) -> Result<Vec<T>, StoreError> {
    let row = tx.fetch_optional(sql, params).await?;
    let text: Option<String> = row.map_or(Ok(None), |row| row.get("gathered"))?;
    let rows = text.map_or(Ok(Vec::new()), |text| serde_json::from_str(&text));
    rows.map_err(|error| StoreError::Column { column: "gathered", source: Box::new(error) })
}

/// The database that a store uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    Sqlite,
    Postgres,
}

/// An open and migrated database of a version that this program knows.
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
    /// Opens `url` and applies missing migrations. `url` is `sqlite:///path` or `postgres://…`. Of
    /// several PostgreSQL URLs, separated by commas, the first server that accepts writes is used.
    /// `sqlite::memory:` is refused.
    pub fn open(url: &str) -> LocalBoxFuture<'_, Result<Self, StoreError>> {
        Box::pin(async move {
            let backend = if url.starts_with("sqlite:") {
                Backend::Sqlite(sqlite::Database::open(url).await?)
            } else if url.starts_with("postgres:") || url.starts_with("postgresql:") {
                Backend::Postgres(postgres::Database::open(url).await?)
            } else {
                return Err(StoreError::Url);
            };
            Ok(Self { backend })
        })
    }

    /// When PostgreSQL refuses the login from now on, the store takes a new one from `source`.
    pub fn follow_login(&self, source: UrlSource) {
        if let Backend::Postgres(database) = &self.backend {
            database.follow_login(source);
        }
    }

    /// Which database this is.
    pub fn dialect(&self) -> Dialect {
        match self.backend {
            Backend::Sqlite(_) => Dialect::Sqlite,
            Backend::Postgres(_) => Dialect::Postgres,
        }
    }

    /// Begins a transaction that writes. SQLite has one writer at a time.
    #[track_caller]
    pub fn begin(&self) -> BoxFuture<'_, Result<Tx, StoreError>> {
        let profile = profile::Profile::start(std::panic::Location::caller(), true);
        Box::pin(async move {
            let tx = match &self.backend {
                Backend::Sqlite(database) => database.begin().await?,
                Backend::Postgres(database) => database.begin().await?,
            };
            Ok(tx.with_profile(profile))
        })
    }

    /// Begins a transaction that only reads, from one snapshot.
    #[track_caller]
    pub fn read(&self) -> BoxFuture<'_, Result<Tx, StoreError>> {
        let profile = profile::Profile::start(std::panic::Location::caller(), false);
        Box::pin(async move {
            let tx = match &self.backend {
                Backend::Sqlite(database) => database.read().await?,
                Backend::Postgres(database) => database.read().await?,
            };
            Ok(tx.with_profile(profile))
        })
    }

    /// The database's time, ms.
    pub async fn now(&self) -> Result<Timestamp, StoreError> {
        let mut tx = self.read().await?;
        tx.now().await
    }

    /// The same database with new connections, to compare them with those of this store.
    pub async fn connect_anew(&self) -> Result<Self, StoreError> {
        let backend = match &self.backend {
            Backend::Sqlite(database) => Backend::Sqlite(database.connect_anew().await?),
            Backend::Postgres(database) => Backend::Postgres(database.connect_anew().await?),
        };
        Ok(Self { backend })
    }

    /// Whether this build can run [`Self::overwrite_unused`]. If not, the work waits for a build that can.
    pub async fn can_overwrite_unused(&self) -> Result<bool, StoreError> {
        match &self.backend {
            Backend::Sqlite(database) => database.can_overwrite_unused().await,
            Backend::Postgres(_) => Ok(true),
        }
    }

    /// Overwrites remains of deleted rows in a SQLite file, for about `budget`. Each call continues
    /// where the last one ended, until all is done.
    pub async fn overwrite_unused(&self, budget: Duration) -> Result<Overwritten, StoreError> {
        match &self.backend {
            Backend::Sqlite(database) => database.overwrite_unused(budget).await,
            Backend::Postgres(_) => Ok(Overwritten { is_done: true, ..Overwritten::default() }),
        }
    }

    /// Closes every connection after its transaction.
    pub fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            match &self.backend {
                Backend::Sqlite(database) => database.close().await,
                Backend::Postgres(database) => database.close().await,
            }
        })
    }
}

/// Rows for [`crate::listed!`]: objects whose ids are written by [`listed_id`].
fn rows_text(rows: impl Iterator<Item = serde_json::Value>) -> String {
    serde_json::Value::Array(rows.collect()).to_string()
}

/// An id as [`crate::listed!`] reads it on both databases.
fn listed_id(id: impl Id) -> String {
    id.as_uuid().simple().to_string()
}

/// Bytes as [`crate::listed!`] reads them on both databases.
fn listed_bytes(bytes: Vec<u8>) -> String {
    format!(r"\x{}", hex::encode(bytes))
}

/// A value as the JSON text that `column` holds.
fn json_text<T: serde::Serialize>(column: &'static str, value: &T) -> Result<String, StoreError> {
    serde_json::to_string(value)
        .map_err(|error| StoreError::Column { column, source: Box::new(error) })
}
