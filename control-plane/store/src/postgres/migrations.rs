//! Runs migrations in one transaction, so that they work through a pooler in transaction mode.
//!
//! The lock has the number that sqlx uses for its session lock. So this program and one that
//! migrates with sqlx wait for each other.

use crate::older::{SEALED, Wait};
use crate::{StoreError, migrator};
use sqlx::migrate::MigrateError;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, Connection, PgConnection};

/// sqlx names the statements of a migration, and every start uses the same names. A pooler keeps them in its
/// session, also those of an older version or of a start that failed.
const FORGET_NAMES: &str = "DEALLOCATE ALL";
const TABLES: &str = "SELECT to_regclass('_sqlx_migrations') IS NOT NULL";

/// Applies the missing migrations.
pub(crate) async fn run(server: &PgConnectOptions) -> Result<(), StoreError> {
    let mut migrations = migrator::postgres();
    migrations.set_locking(false);
    // Each statement is prepared anew, because another session of the pooler would not know it.
    let server = server.clone().statement_cache_capacity(0);
    let mut connection = server.connect().await?;
    let mut tx = connection.begin().await?;
    sqlx::raw_sql(FORGET_NAMES).execute(&mut *tx).await?;
    sqlx::raw_sql(super::FIND_TABLES).execute(&mut *tx).await?;
    let database: String =
        sqlx::query_scalar("SELECT current_database()").fetch_one(&mut *tx).await?;
    sqlx::query("SELECT pg_advisory_xact_lock($1)").bind(lock(&database)).execute(&mut *tx).await?;
    wait_for_older(&mut tx).await?;
    let newest = migrations.iter().map(|one| one.version).max().unwrap_or(0);
    migrations.set_ignore_missing(are_later_compatible(&mut tx, newest).await?);
    migrations.run(&mut *tx).await.map_err(|error| match error {
        MigrateError::Execute(error) => error.into(),
        other => StoreError::Migrate(other),
    })?;
    sqlx::raw_sql(FORGET_NAMES).execute(&mut *tx).await?;
    tx.commit().await?;
    // The migrations are committed, so an error here does not matter.
    connection.close().await.ok();
    Ok(())
}

/// Whether the names of all migrations after `newest` say that older programs can go on. In a rolling
/// upgrade, a replica of the older version may have to start again.
async fn are_later_compatible(connection: &mut PgConnection, newest: i64) -> sqlx::Result<bool> {
    const SQL: &str = "SELECT COALESCE(bool_and(description LIKE '% compatible'), FALSE)
        FROM _sqlx_migrations WHERE version > $1";
    let there: bool = sqlx::query_scalar(TABLES).fetch_one(&mut *connection).await?;
    Ok(there && sqlx::query_scalar(SQL).bind(newest).fetch_one(connection).await?)
}

/// Waits until no control plane of an older version uses the database. One that starts meanwhile
/// waits for the lock.
async fn wait_for_older(connection: &mut PgConnection) -> Result<(), StoreError> {
    const VERSION: &str = "SELECT COALESCE(MAX(version), 0) FROM _sqlx_migrations";
    // A pooler keeps idle sessions of stopped control planes, so skip those. Consoles and exporters
    // have other names.
    const SESSIONS: &str = "SELECT COALESCE(host(client_addr), 'this host') || ' with pid ' || pid
        FROM pg_stat_activity
        WHERE datname = current_database() AND usename = current_user
            AND backend_type = 'client backend' AND pid <> pg_backend_pid()
            AND wait_event IS DISTINCT FROM 'advisory'
            AND application_name IN ('', current_setting('application_name'))
            AND (state <> 'idle' OR state_change > clock_timestamp() - INTERVAL '10 seconds')
        ORDER BY pid LIMIT 5";
    let there: bool = sqlx::query_scalar(TABLES).fetch_one(&mut *connection).await?;
    if !there {
        return Ok(());
    }
    let version: i64 = sqlx::query_scalar(VERSION).fetch_one(&mut *connection).await?;
    if !(1..SEALED).contains(&version) {
        return Ok(());
    }
    let mut wait = Wait::begin();
    loop {
        // Without this, the transaction would always see the sessions of the first query.
        sqlx::query("SELECT pg_stat_clear_snapshot()").execute(&mut *connection).await?;
        let sessions: Vec<String> =
            sqlx::query_scalar(SESSIONS).fetch_all(&mut *connection).await?;
        if sessions.is_empty() {
            return Ok(());
        }
        wait.on(sessions.join(", ")).await?;
    }
}

/// The number of sqlx's lock for a database.
fn lock(database: &str) -> i64 {
    0x3d32_ad9e * i64::from(crc32fast::hash(database.as_bytes()))
}
