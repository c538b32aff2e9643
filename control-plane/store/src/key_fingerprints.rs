//! Stores the fingerprint and rotation state of each of the installation's keys.

use super::{StoreError, Tx, backups};
use crate::{from_row, params};
use hyperverge_control_base::keys::{Fingerprints, KeyKind, KeyState, Keys, KnownKey};
use hyperverge_control_core::time::Timestamp;

/// An error returned when a process's keys don't match the fingerprints in the database.
#[derive(Debug, thiserror::Error)]
pub enum KeyMismatch {
    #[error(
        "the {name} key does not match the database (fingerprint {ours}, expected {known}). Copy \
         the keys from another control plane to keys.dir. If they are lost, run \
         `hyperverge-control-plane keys reset`"
    )]
    WrongKey { name: &'static str, ours: String, known: String },
    #[error(
        "the old {name} key {known} is missing but has not been retired; restore it alongside the \
         current key. If it is lost, run `hyperverge-control-plane keys reset`"
    )]
    MissingOldKey { name: &'static str, known: String },
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl KeyMismatch {
    /// Creates the error for a key that the database requires but `keys` does not contain.
    pub fn for_missing_key(missing_key: &KnownKey, keys: &Keys) -> Self {
        let name = missing_key.kind.name();
        let expected_fingerprint = missing_key.fingerprint.clone();
        match missing_key.state {
            KeyState::Old => Self::MissingOldKey { name, known: expected_fingerprint },
            _ => Self::WrongKey {
                name,
                ours: keys.current_fingerprint(missing_key.kind),
                known: expected_fingerprint,
            },
        }
    }
}

/// Returns all keys that are not retired, ordered by state: old, current, then next.
pub async fn list(tx: &mut Tx) -> Result<Vec<KnownKey>, StoreError> {
    const SQL: &str = "SELECT name AS kind, fingerprint, 'current' AS state, created_at
        FROM key_fingerprints UNION ALL SELECT name, fingerprint, state, created_at FROM other_keys";
    let rows = tx.fetch_all(SQL, params![]).await?;
    let mut keys = Vec::new();
    for row in &rows {
        keys.push(from_row!(row => KnownKey { get: fingerprint, created_at; parse: kind, state; }));
    }
    keys.sort_by_key(|key| (key.state, key.created_at));
    Ok(keys)
}

/// Blocks other key changes until the transaction ends.
pub async fn lock(tx: &mut Tx) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE key_fingerprints SET name = name WHERE name = 'link'";
    tx.execute(SQL, params![]).await.map(drop)
}

/// Stores the current key's fingerprint, unless this kind of key already has one.
pub async fn insert_if_absent(
    tx: &mut Tx,
    kind: KeyKind,
    fingerprint: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO key_fingerprints (name, fingerprint, created_at)
        VALUES ($1, $2, $3) ON CONFLICT (name) DO NOTHING";
    tx.execute(SQL, params![kind.name(), fingerprint, now]).await.map(drop)
}

/// Stages the next key for a rotation, replacing any previously staged key.
pub async fn stage_next(
    tx: &mut Tx,
    kind: KeyKind,
    fingerprint: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO other_keys (name, fingerprint, state, created_at)
        VALUES ($1, $2, 'next', $3)";
    backfill_trusted_keys(tx).await?;
    delete(tx, kind, KeyState::Next).await?;
    tx.execute(SQL, params![kind.name(), fingerprint, now]).await.map(drop)
}

/// Promotes the staged key to current, and marks the previous key as old.
pub async fn promote(tx: &mut Tx, next_key: &KnownKey) -> Result<(), StoreError> {
    const DEMOTE_CURRENT: &str = "INSERT INTO other_keys (name, fingerprint, state, created_at)
        SELECT name, fingerprint, 'old', created_at FROM key_fingerprints WHERE name = $1";
    delete(tx, next_key.kind, KeyState::Next).await?;
    tx.execute(DEMOTE_CURRENT, params![next_key.kind.name()]).await?;
    set_current(tx, next_key.kind, &next_key.fingerprint, next_key.created_at).await
}

/// Replaces all keys of the given kind with a single current key.
pub async fn replace(
    tx: &mut Tx,
    kind: KeyKind,
    fingerprint: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    backfill_trusted_keys(tx).await?;
    tx.execute("DELETE FROM other_keys WHERE name = $1", params![kind.name()]).await?;
    set_current(tx, kind, fingerprint, now).await
}

/// Deletes the keys of the given kind in `state`, which is either old or next.
pub async fn delete(tx: &mut Tx, kind: KeyKind, state: KeyState) -> Result<(), StoreError> {
    const SQL: &str = "DELETE FROM other_keys WHERE name = $1 AND state = $2";
    let deleted_count = tx.execute(SQL, params![kind.name(), <&str>::from(state)]).await?;
    // Restoring an earlier backup would bring a retired key back.
    if state == KeyState::Old && deleted_count > 0 {
        backups::record_key_rotation(tx).await?;
    }
    Ok(())
}

async fn set_current(
    tx: &mut Tx,
    kind: KeyKind,
    fingerprint: &str,
    created_at: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str =
        "UPDATE key_fingerprints SET fingerprint = $2, created_at = $3 WHERE name = $1";
    tx.execute(SQL, params![kind.name(), fingerprint, created_at]).await?;
    backups::record_key_rotation(tx).await
}

/// Backfills `trusted_keys` with the current keys for agents and tokens from older releases, which
/// don't record the keys that they trust.
async fn backfill_trusted_keys(tx: &mut Tx) -> Result<(), StoreError> {
    let keys = list(tx).await?.into_iter();
    let current_keys =
        keys.filter(|key| key.kind.is_used_by_agents() && key.state == KeyState::Current);
    let fingerprints =
        current_keys.map(|key| key.fingerprint).collect::<Fingerprints>().to_string();
    for sql in [
        "UPDATE enrollment_tokens SET trusted_keys = $1 WHERE trusted_keys = ''",
        "UPDATE agents SET trusted_keys = $1 WHERE trusted_keys = ''",
    ] {
        tx.execute(sql, params![&fingerprints]).await?;
    }
    Ok(())
}
