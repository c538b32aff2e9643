//! Schema migrations for each database, embedded by `build.rs`.
//!
//! This avoids `sqlx::migrate!`, which would compile sqlx, SQLite and about 60 other crates a
//! second time.

use sqlx::migrate::{Migration, MigrationType, Migrator};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection, SqlStr};
use std::path::Path;

/// What to do about pending migrations when opening a database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Migrations {
    Apply,
    Skip,
}

/// Returns the schema version of a SQLite file, if opening it would migrate an existing schema.
pub async fn outdated_sqlite_version(file: &Path) -> sqlx::Result<Option<i64>> {
    const COUNT_MIGRATION_TABLES: &str =
        "SELECT COUNT(*) FROM sqlite_schema WHERE name = '_sqlx_migrations'";
    const SELECT_VERSION: &str = "SELECT MAX(version) FROM _sqlx_migrations";
    if !file.exists() {
        return Ok(None);
    }

    let mut connection = SqliteConnectOptions::new().filename(file).connect().await?;
    let tables: i64 = sqlx::query_scalar(COUNT_MIGRATION_TABLES).fetch_one(&mut connection).await?;
    let version: Option<i64> = match tables {
        0 => None,
        _ => sqlx::query_scalar(SELECT_VERSION).fetch_one(&mut connection).await?,
    };
    connection.close().await?;
    Ok(version.filter(|version| sqlite().iter().any(|migration| migration.version > *version)))
}

pub(super) fn sqlite() -> Migrator {
    build_migrator(include!(concat!(env!("OUT_DIR"), "/sqlite.rs")))
}

pub(super) fn postgres() -> Migrator {
    build_migrator(include!(concat!(env!("OUT_DIR"), "/postgres.rs")))
}

fn build_migrator(files: &[(&str, &'static str)]) -> Migrator {
    Migrator::with_migrations(files.iter().map(|(name, sql)| parse_migration(name, sql)).collect())
}

fn parse_migration(file_name: &str, sql: &'static str) -> Migration {
    const INVALID_NAME_MESSAGE: &str =
        "the file of a migration is named like 0001_first_tables.sql";
    let (version, description) =
        file_name.trim_end_matches(".sql").split_once('_').expect(INVALID_NAME_MESSAGE);
    Migration::new(
        version.parse().expect(INVALID_NAME_MESSAGE),
        description.replace('_', " ").into(),
        MigrationType::Simple,
        SqlStr::from_static(sql),
        false,
    )
}
