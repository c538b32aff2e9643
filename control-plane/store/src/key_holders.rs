//! Which keys the running processes have. A rotation waits for all of them.

use super::{Row, StoreError, Tx, key_fingerprints};
use crate::limits::KEY_HOLDER_MS;
use crate::{from_row, params};
use hyperverge_control_base::keys::{Fingerprints, KeyState};
use hyperverge_control_core::ids::ProcessId;

/// A running process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyHolder {
    /// Its host and process id.
    pub process: String,
    pub held: Fingerprints,
    /// The keys that it takes for the current ones.
    pub in_use: Fingerprints,
}

/// Stores that this run of a process works with these keys.
pub async fn put(tx: &mut Tx, run: ProcessId, holder: &KeyHolder) -> Result<(), StoreError> {
    const GONE: &str = "DELETE FROM key_holders WHERE heard_at < $1 OR heard_at > $2";
    const SQL: &str = "INSERT INTO key_holders (run, process, held, in_use, heard_at)
        VALUES ($1, $2, $3, $4, $5) ON CONFLICT (run) DO UPDATE SET held = excluded.held,
            in_use = excluded.in_use, heard_at = excluded.heard_at";
    let (now, KeyHolder { process, held, in_use }) = (tx.now().await?, holder);
    tx.execute(SQL, params![run, process, held.to_string(), in_use.to_string(), now]).await?;
    // A time in the future comes from before the clock was set back.
    tx.execute(GONE, params![now - 10 * KEY_HOLDER_MS, now + KEY_HOLDER_MS]).await.map(drop)
}

/// Stores that this run has ended.
pub async fn remove(tx: &mut Tx, run: ProcessId) -> Result<(), StoreError> {
    tx.execute("DELETE FROM key_holders WHERE run = $1", params![run]).await.map(drop)
}

/// The processes that run.
pub async fn running(tx: &mut Tx) -> Result<Vec<KeyHolder>, StoreError> {
    const SQL: &str = "SELECT * FROM key_holders WHERE heard_at > $1 ORDER BY process";
    let since = tx.now().await? - KEY_HOLDER_MS;
    let rows = tx.fetch_all(SQL, params![since]).await?;
    let read = |row: &Row| Ok(from_row!(row => KeyHolder { get: process; word: held, in_use; }));
    rows.iter().map(read).collect()
}

/// Makes each next key current that the caller (`held`) and every running process has.
pub async fn promote_held(tx: &mut Tx, held: &Fingerprints) -> Result<(), StoreError> {
    key_fingerprints::lock(tx).await?;
    let holders = running(tx).await?;
    for key in key_fingerprints::all(tx).await? {
        let mut all = holders.iter().map(|holder| &holder.held).chain([held]);
        if key.state == KeyState::Next && all.all(|held| held.contains(&key.fingerprint)) {
            key_fingerprints::promote(tx, &key).await?;
        }
    }
    Ok(())
}
