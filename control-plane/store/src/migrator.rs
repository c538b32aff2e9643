//! Schema migrations for each database, embedded by `build.rs`.
//!
//! This avoids `sqlx::migrate!`, which would compile sqlx, SQLite and about 60 other crates a
//! second time.

use sqlx::SqlStr;
use sqlx::migrate::{Migration, MigrationType, Migrator};

pub(super) fn sqlite() -> Migrator {
    migrator(include!(concat!(env!("OUT_DIR"), "/sqlite.rs")))
}

pub(super) fn postgres() -> Migrator {
    migrator(include!(concat!(env!("OUT_DIR"), "/postgres.rs")))
}

fn migrator(files: &[(&str, &'static str)]) -> Migrator {
    Migrator::with_migrations(files.iter().map(|(name, sql)| migration(name, sql)).collect())
}

fn migration(file_name: &str, sql: &'static str) -> Migration {
    const FORM: &str = "the file of a migration is named like 0001_first_tables.sql";
    let (version, description) = file_name.trim_end_matches(".sql").split_once('_').expect(FORM);
    Migration::new(
        version.parse().expect(FORM),
        description.replace('_', " ").into(),
        MigrationType::Simple,
        SqlStr::from_static(sql),
        false,
    )
}
