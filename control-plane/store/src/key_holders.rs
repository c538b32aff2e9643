//! Tracks the keys loaded by each running process, so that a rotation can wait until every process
//! has the new key.

use super::{Row, StoreError, Tx, key_fingerprints};
use crate::limits::KEY_HOLDER_TIMEOUT;
use crate::{from_row, params};
use hyperverge_control_base::keys::{Fingerprints, KeyState};
use hyperverge_control_core::ids::ProcessId;

/// A running process and the keys that it has loaded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyHolder {
    /// The host name and process ID.
    pub process: String,
    pub held: Fingerprints,
    /// The keys that the process treats as current.
    pub in_use: Fingerprints,
}

/// Records the keys held by the process instance `run_id`.
pub async fn upsert(tx: &mut Tx, run_id: ProcessId, holder: &KeyHolder) -> Result<(), StoreError> {
    const DELETE_STALE: &str = "DELETE FROM key_holders WHERE heard_at < $1 OR heard_at > $2";
    const SQL: &str = "INSERT INTO key_holders (run, process, held, in_use, heard_at)
        VALUES ($1, $2, $3, $4, $5) ON CONFLICT (run) DO UPDATE SET held = excluded.held,
            in_use = excluded.in_use, heard_at = excluded.heard_at";
    let now = tx.now().await?;
    let KeyHolder { process, held, in_use } = holder;
    tx.execute(SQL, params![run_id, process, held.to_string(), in_use.to_string(), now]).await?;
    // Also delete rows with future timestamps, which were written before the clock went backwards.
    tx.execute(DELETE_STALE, params![now - 10 * KEY_HOLDER_TIMEOUT, now + KEY_HOLDER_TIMEOUT])
        .await
        .map(drop)
}

/// Removes the entry for a process instance that is exiting.
pub async fn remove(tx: &mut Tx, run_id: ProcessId) -> Result<(), StoreError> {
    tx.execute("DELETE FROM key_holders WHERE run = $1", params![run_id]).await.map(drop)
}

/// Returns the processes that are currently running.
pub async fn list_running(tx: &mut Tx) -> Result<Vec<KeyHolder>, StoreError> {
    const SQL: &str = "SELECT * FROM key_holders WHERE heard_at > $1 ORDER BY process";
    let since = tx.now().await? - KEY_HOLDER_TIMEOUT;
    let rows = tx.fetch_all(SQL, params![since]).await?;
    let parse_row =
        |row: &Row| Ok(from_row!(row => KeyHolder { get: process; parse: held, in_use; }));
    rows.iter().map(parse_row).collect()
}

/// Promotes each staged key that has been loaded by both the caller and every running process.
pub async fn promote_ready_keys(tx: &mut Tx, caller_keys: &Fingerprints) -> Result<(), StoreError> {
    key_fingerprints::lock(tx).await?;
    let holders = list_running(tx).await?;
    for key in key_fingerprints::list(tx).await? {
        let mut key_sets = holders.iter().map(|holder| &holder.held).chain([caller_keys]);
        if key.state == KeyState::Next && key_sets.all(|key_set| key_set.contains(&key.fingerprint))
        {
            key_fingerprints::promote(tx, &key).await?;
        }
    }
    Ok(())
}
