//! The fingerprints of the installation's keys, by the name of the key.

use super::{StoreError, Tx};
use crate::params;

/// Whether any fingerprint is stored.
pub async fn any(tx: &mut Tx) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT name FROM key_fingerprints LIMIT 1";
    Ok(tx.fetch_optional(SQL, params![]).await?.is_some())
}

/// The fingerprint of the key with this name.
pub async fn get(tx: &mut Tx, name: &str) -> Result<Option<String>, StoreError> {
    const SQL: &str = "SELECT fingerprint FROM key_fingerprints WHERE name = $1";
    let row = tx.fetch_optional(SQL, params![name]).await?;
    row.map(|row| row.get("fingerprint")).transpose()
}

/// Stores a fingerprint, unless the key already has one.
pub async fn add(tx: &mut Tx, name: &str, fingerprint: &str, now: i64) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO key_fingerprints (name, fingerprint, created_at)
        VALUES ($1, $2, $3) ON CONFLICT (name) DO NOTHING";
    tx.execute(SQL, params![name, fingerprint, now]).await.map(drop)
}
