//! Runs PostgreSQL migrations in a single transaction, so that they work through a transaction-mode
//! pooler.
//!
//! The advisory lock uses the same ID as sqlx's session lock, so it also excludes processes that
//! migrate using sqlx directly.

use crate::older::{MINIMUM_SCHEMA_VERSION, UpgradeWaiter};
use crate::{StoreError, migrator};
use sqlx::migrate::MigrateError;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, Connection, PgConnection};

/// Drops all prepared statements to avoid name collisions.
///
/// sqlx uses the same statement names on every start, and a pooler's session may still hold them
/// from an older release or a failed start.
const DEALLOCATE_ALL: &str = "DEALLOCATE ALL";
const MIGRATIONS_TABLE_EXISTS: &str = "SELECT to_regclass('_sqlx_migrations') IS NOT NULL";

/// Applies any pending migrations.
pub(crate) async fn run(server: &PgConnectOptions) -> Result<(), StoreError> {
    let mut migrations = migrator::postgres();
    migrations.set_locking(false);

    // Disable the statement cache, because a pooler may switch to a session that lacks the prepared
    // statement.
    let server = server.clone().statement_cache_capacity(0);
    let mut connection = server.connect().await?;
    let mut tx = connection.begin().await?;
    sqlx::raw_sql(DEALLOCATE_ALL).execute(&mut *tx).await?;
    sqlx::raw_sql(super::RESET_SEARCH_PATH).execute(&mut *tx).await?;

    let database: String =
        sqlx::query_scalar("SELECT current_database()").fetch_one(&mut *tx).await?;
    sqlx::query("SELECT pg_advisory_xact_lock($1)")
        .bind(advisory_lock_id(&database))
        .execute(&mut *tx)
        .await?;
    wait_for_older_processes(&mut tx).await?;

    let latest_version = migrations.iter().map(|migration| migration.version).max().unwrap_or(0);
    migrations.set_ignore_missing(are_newer_migrations_compatible(&mut tx, latest_version).await?);
    migrations.run(&mut *tx).await.map_err(|error| match error {
        MigrateError::Execute(error) => error.into(),
        other => StoreError::Migrate(other),
    })?;
    exclude_unsupported_versions(&mut tx).await?;

    sqlx::raw_sql(DEALLOCATE_ALL).execute(&mut *tx).await?;
    tx.commit().await?;
    // The migrations are committed, so an error here does not matter.
    connection.close().await.ok();
    Ok(())
}

/// Returns `true` if every applied migration after `latest_version` is marked as backwards
/// compatible in its name.
///
/// This allows an older replica to restart during a rolling upgrade.
async fn are_newer_migrations_compatible(
    connection: &mut PgConnection,
    latest_version: i64,
) -> sqlx::Result<bool> {
    const SQL: &str = "SELECT COALESCE(bool_and(description LIKE '% compatible'), FALSE)
        FROM _sqlx_migrations WHERE version > $1";
    let table_exists: bool =
        sqlx::query_scalar(MIGRATIONS_TABLE_EXISTS).fetch_one(&mut *connection).await?;
    Ok(table_exists && sqlx::query_scalar(SQL).bind(latest_version).fetch_one(connection).await?)
}

/// Stops control planes before the minimum version from starting, by removing the `compatible` mark
/// from a migration that they lack. Supported versions contain that migration, so they ignore its
/// mark.
async fn exclude_unsupported_versions(connection: &mut PgConnection) -> sqlx::Result<()> {
    const SQL: &str = "UPDATE _sqlx_migrations
        SET description = regexp_replace(description, ' compatible$', '')
        WHERE version = $1 AND description LIKE '% compatible'";
    sqlx::query(SQL).bind(MINIMUM_SCHEMA_VERSION).execute(connection).await.map(drop)
}

/// Waits until no older control plane is using the database. Any that start in the meantime block
/// on the migration lock.
async fn wait_for_older_processes(connection: &mut PgConnection) -> Result<(), StoreError> {
    const SELECT_VERSION: &str = "SELECT COALESCE(MAX(version), 0) FROM _sqlx_migrations";
    // Ignore idle sessions, which a pooler keeps open after a control plane stops. SQL consoles and
    // exporters are excluded by their `application_name`.
    const SELECT_SESSIONS: &str =
        "SELECT COALESCE(host(client_addr), 'this host') || ' with pid ' || pid
        FROM pg_stat_activity
        WHERE datname = current_database() AND usename = current_user
            AND backend_type = 'client backend' AND pid <> pg_backend_pid()
            AND wait_event IS DISTINCT FROM 'advisory'
            AND application_name IN ('', current_setting('application_name'))
            AND (state <> 'idle' OR state_change > clock_timestamp() - INTERVAL '10 seconds')
        ORDER BY pid LIMIT 5";

    let table_exists: bool =
        sqlx::query_scalar(MIGRATIONS_TABLE_EXISTS).fetch_one(&mut *connection).await?;
    if !table_exists {
        return Ok(());
    }
    let version: i64 = sqlx::query_scalar(SELECT_VERSION).fetch_one(&mut *connection).await?;
    if !(1..MINIMUM_SCHEMA_VERSION).contains(&version) {
        return Ok(());
    }

    let mut waiter = UpgradeWaiter::new();
    loop {
        // `pg_stat_activity` is cached for the whole transaction, so clear the snapshot to see
        // current sessions.
        sqlx::query("SELECT pg_stat_clear_snapshot()").execute(&mut *connection).await?;
        let sessions: Vec<String> =
            sqlx::query_scalar(SELECT_SESSIONS).fetch_all(&mut *connection).await?;
        if sessions.is_empty() {
            return Ok(());
        }
        waiter.wait_for(sessions.join(", ")).await?;
    }
}

/// Returns the advisory lock ID that sqlx uses for `database`.
fn advisory_lock_id(database: &str) -> i64 {
    0x3d32_ad9e * i64::from(crc32fast::hash(database.as_bytes()))
}
