//! Schema migrations for each database, embedded by `build.rs`.
//!
//! This avoids `sqlx::migrate!`, which would compile sqlx, SQLite and about 60 other crates a
//! second time.

use sqlx::SqlStr;
use sqlx::migrate::{Migration, MigrationType, Migrator};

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
