//! Verifies that this process has the installation's keys.
//!
//! A replica with different keys must not start: its tokens would be invalid, agents would reject
//! its assignment sets, and it couldn't decrypt secrets.

use hyperverge_control_base::keys::{KeyFileError, KeyKind, KeyState, Keys, StagedWrappingKey};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_store::key_fingerprints::{self, KeyMismatch};
use hyperverge_control_store::{Store, StoreError};
use tracing::{info, warn};

/// Returns `true` if the database has any key fingerprints.
pub async fn has_registered_keys(store: &Store) -> Result<bool, StoreError> {
    let mut tx = store.read().await?;
    Ok(!key_fingerprints::list(&mut tx).await?.is_empty())
}

/// Records the key fingerprints on first startup. On later startups, verifies that `keys` contains
/// the keys recorded in the database, and activates the current ones.
pub async fn register_or_verify(store: &Store, keys: &Keys) -> Result<(), KeyMismatch> {
    let mut tx = store.begin().await?;
    let now = tx.now().await?;
    for kind in KeyKind::ALL {
        key_fingerprints::insert_if_absent(&mut tx, kind, &keys.current_fingerprint(kind), now)
            .await?;
    }
    let registered_keys = key_fingerprints::list(&mut tx).await?;
    keys.reconcile(None, &registered_keys)
        .map_err(|missing| KeyMismatch::for_missing_key(missing, keys))?;
    tx.commit().await?;
    Ok(())
}

/// An error that occurred while completing an interrupted key rotation.
#[derive(Debug, thiserror::Error)]
pub enum RotationError {
    #[error(transparent)]
    File(#[from] KeyFileError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Switches to the pending wrapping key if the database is already encrypted with it.
pub async fn finish_pending_rotation(
    store: &Store,
    settings: &Settings,
    keys: Keys,
) -> Result<Keys, RotationError> {
    let mut tx = store.read().await?;
    let mut registered_keys = key_fingerprints::list(&mut tx).await?.into_iter();
    let current_key =
        registered_keys.find(|key| (key.kind, key.state) == (KeyKind::Wrapping, KeyState::Current));
    let current_fingerprint = current_key.map(|key| key.fingerprint);
    drop(tx);

    // Avoid touching the key directory unless necessary, as it may be unreadable when all keys come
    // from the environment.
    if current_fingerprint
        .as_ref()
        .is_none_or(|fingerprint| keys.all_fingerprints().contains(fingerprint))
    {
        return Ok(keys);
    }

    let staged_key = StagedWrappingKey::find(settings)?
        .filter(|key| current_fingerprint == Some(key.fingerprint()));
    let Some(staged_key) = staged_key else { return Ok(keys) };
    if staged_key.install(settings)? {
        info!("wrapping key rotation completed");
    } else {
        warn!(
            file = %staged_key.path().display(),
            "keys.wrapping is out of date after a key rotation; replace it with the contents of \
             this file"
        );
    }
    Ok(staged_key.apply_to(&keys))
}
