//! Determines which keys a database needs, without migrating or modifying it.

use super::place::sqlite_file;
use super::{BackupError, database_error, facts, postgres};
use hyperverge_control_base::keys::{KeyKind, Keys};
use sqlx::Connection;
use std::path::Path;

const CURRENT: &str = "SELECT name, fingerprint FROM key_fingerprints";
const WITH_OLD: &str = "SELECT name, fingerprint FROM key_fingerprints
    UNION ALL SELECT name, fingerprint FROM other_keys WHERE state = 'old'";

/// The fingerprint of a current or old key, as recorded in the database.
#[derive(Debug)]
pub(crate) struct StoredKey {
    pub(crate) kind: KeyKind,
    pub(crate) fingerprint: String,
}

/// Loads the key fingerprints from the database at `url`. The result is empty if the database
/// doesn't exist or has no tables yet.
pub(crate) async fn of(url: &str) -> Result<Vec<StoredKey>, BackupError> {
    match sqlite_file(url) {
        Some(file) if file.exists() => of_sqlite(&file).await,
        Some(_) => Ok(Vec::new()),
        None => of_postgres(url).await,
    }
}

pub(super) async fn of_sqlite(file: &Path) -> Result<Vec<StoredKey>, BackupError> {
    const TABLES: &str =
        "SELECT COUNT(*) FROM sqlite_schema WHERE name IN ('key_fingerprints', 'other_keys')";
    let read = async {
        let mut database = facts::open(file).await?;
        let rows = match query(sqlx::query_scalar(TABLES).fetch_one(&mut database).await?) {
            Some(sql) => sqlx::query_as(sql).fetch_all(&mut database).await?,
            None => Vec::new(),
        };
        database.close().await.map(|()| keys(rows))
    };
    read.await.map_err(database_error(file.display().to_string()))
}

pub(super) async fn of_postgres(urls: &str) -> Result<Vec<StoredKey>, BackupError> {
    const TABLES: &str =
        "SELECT COUNT(to_regclass('key_fingerprints')) + COUNT(to_regclass('other_keys'))";
    let mut server = postgres::connect(urls).await?;
    let read = async {
        // Use a transaction, so that a connection pooler sends all statements to the same session.
        let mut tx = server.begin().await?;
        sqlx::raw_sql(hyperverge_control_store::RESET_SEARCH_PATH).execute(&mut *tx).await?;
        let tables = sqlx::query_scalar(TABLES).persistent(false).fetch_one(&mut *tx).await?;
        let rows = match query(tables) {
            Some(sql) => sqlx::query_as(sql).persistent(false).fetch_all(&mut *tx).await?,
            None => Vec::new(),
        };
        tx.commit().await?;
        server.close().await.map(|()| keys(rows))
    };
    read.await.map_err(database_error("database.url"))
}

/// Returns the kind of the first key that the database needs but `keys` doesn't contain.
pub(super) fn missing(keys: &Keys, known: &[StoredKey]) -> Option<KeyKind> {
    let held = keys.all_fingerprints();
    known.iter().find(|key| !held.contains(&key.fingerprint)).map(|key| key.kind)
}

/// Chooses the query for the tables that exist. Older schemas only have `key_fingerprints`.
fn query(tables: i64) -> Option<&'static str> {
    match tables {
        0 => None,
        1 => Some(CURRENT),
        _ => Some(WITH_OLD),
    }
}

fn keys(rows: Vec<(String, String)>) -> Vec<StoredKey> {
    let key = |(name, fingerprint): (String, String)| {
        Some(StoredKey { kind: name.parse().ok()?, fingerprint })
    };
    let mut keys: Vec<StoredKey> = rows.into_iter().filter_map(key).collect();
    keys.sort_by_key(|key| key.kind as usize);
    keys
}
