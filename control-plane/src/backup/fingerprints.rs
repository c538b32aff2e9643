//! Determines which keys a database needs, without migrating or modifying it.

use super::files::sqlite_file;
use super::{BackupError, database_error, manifest, postgres};
use hyperverge_control_base::keys::{KeyKind, Keys};
use sqlx::Connection;
use std::path::Path;

const CURRENT_KEYS_SQL: &str = "SELECT name, fingerprint FROM key_fingerprints";
const CURRENT_AND_OLD_KEYS_SQL: &str = "SELECT name, fingerprint FROM key_fingerprints
    UNION ALL SELECT name, fingerprint FROM other_keys WHERE state = 'old'";

/// The fingerprint of a current or old key, as recorded in the database.
#[derive(Debug)]
pub(crate) struct StoredKey {
    pub(crate) kind: KeyKind,
    pub(crate) fingerprint: String,
}

/// Loads the key fingerprints from the database at `url`. The result is empty if the database
/// doesn't exist or has no tables yet.
pub(crate) async fn load(url: &str) -> Result<Vec<StoredKey>, BackupError> {
    match sqlite_file(url) {
        Some(file) if file.exists() => load_from_sqlite(&file).await,
        Some(_) => Ok(Vec::new()),
        None => load_from_postgres(url).await,
    }
}

async fn load_from_sqlite(file: &Path) -> Result<Vec<StoredKey>, BackupError> {
    const COUNT_TABLES_SQL: &str =
        "SELECT COUNT(*) FROM sqlite_schema WHERE name IN ('key_fingerprints', 'other_keys')";
    let read_fingerprints = async {
        let mut database = manifest::open_read_only(file).await?;
        let rows = match fingerprints_sql(
            sqlx::query_scalar(COUNT_TABLES_SQL).fetch_one(&mut database).await?,
        ) {
            Some(sql) => sqlx::query_as(sql).fetch_all(&mut database).await?,
            None => Vec::new(),
        };
        database.close().await.map(|()| parse_rows(rows))
    };
    read_fingerprints.await.map_err(database_error(file.display().to_string()))
}

pub(super) async fn load_from_postgres(urls: &str) -> Result<Vec<StoredKey>, BackupError> {
    const COUNT_TABLES_SQL: &str =
        "SELECT COUNT(to_regclass('key_fingerprints')) + COUNT(to_regclass('other_keys'))";
    let mut connection = postgres::connect(urls).await?;
    let read_fingerprints = async {
        // Use a transaction, so that a connection pooler sends all statements to the same session.
        let mut tx = connection.begin().await?;
        sqlx::raw_sql(hyperverge_control_store::RESET_SEARCH_PATH).execute(&mut *tx).await?;
        let table_count =
            sqlx::query_scalar(COUNT_TABLES_SQL).persistent(false).fetch_one(&mut *tx).await?;
        let rows = match fingerprints_sql(table_count) {
            Some(sql) => sqlx::query_as(sql).persistent(false).fetch_all(&mut *tx).await?,
            None => Vec::new(),
        };
        tx.commit().await?;
        connection.close().await.map(|()| parse_rows(rows))
    };
    read_fingerprints.await.map_err(database_error("database.url"))
}

/// Returns the kind of the first key that the database needs but `keys` doesn't contain.
pub(super) fn find_missing(keys: &Keys, stored_keys: &[StoredKey]) -> Option<KeyKind> {
    let available_fingerprints = keys.all_fingerprints();
    stored_keys
        .iter()
        .find(|key| !available_fingerprints.contains(&key.fingerprint))
        .map(|key| key.kind)
}

/// Chooses the query for the tables that exist. Older schemas only have `key_fingerprints`.
fn fingerprints_sql(table_count: i64) -> Option<&'static str> {
    match table_count {
        0 => None,
        1 => Some(CURRENT_KEYS_SQL),
        _ => Some(CURRENT_AND_OLD_KEYS_SQL),
    }
}

fn parse_rows(rows: Vec<(String, String)>) -> Vec<StoredKey> {
    let parse_row = |(name, fingerprint): (String, String)| {
        Some(StoredKey { kind: name.parse().ok()?, fingerprint })
    };
    let mut keys: Vec<StoredKey> = rows.into_iter().filter_map(parse_row).collect();
    keys.sort_by_key(|key| key.kind as usize);
    keys
}
