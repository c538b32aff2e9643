//! Compares this process's keys with those of the installation.
//!
//! A replica with other keys must not start. Its tokens would not work, agents would refuse its
//! sets, and it could not decrypt secrets.

use crate::keys::{KeyFileError, Keys, NextKey};
use crate::settings::Settings;
use crate::store::{Store, StoreError, key_fingerprints};

/// Why the keys are not accepted.
#[derive(Debug, thiserror::Error)]
pub enum KeyMismatch {
    #[error(
        "the {name} key is not this installation's: its fingerprint is {ours}, the database knows {known}; \
         give this process the same keys as the others ([keys] dir)"
    )]
    Differs { name: &'static str, ours: String, known: String },
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Whether this installation has keys.
pub async fn are_known(store: &Store) -> Result<bool, StoreError> {
    let mut tx = store.read().await?;
    key_fingerprints::any(&mut tx).await
}

/// Stores the fingerprints at the first start. Later, requires them to be the same.
pub async fn require_known(store: &Store, keys: &Keys) -> Result<(), KeyMismatch> {
    let mut tx = store.begin().await?;
    let now = tx.now().await?;
    for (name, ours) in keys.fingerprints() {
        key_fingerprints::add(&mut tx, name, &ours, now).await?;
        let known = key_fingerprints::get(&mut tx, name).await?.unwrap_or_default();
        if known != ours {
            return Err(KeyMismatch::Differs { name, ours, known });
        }
    }
    tx.commit().await?;
    Ok(())
}

/// Why an interrupted rotation cannot be finished.
#[derive(Debug, thiserror::Error)]
pub enum RotationError {
    #[error(transparent)]
    File(#[from] KeyFileError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Uses the next wrapping key if the database is already encrypted with it.
pub async fn after_rotation(
    store: &Store,
    settings: &Settings,
    keys: Keys,
) -> Result<Keys, RotationError> {
    let mut tx = store.read().await?;
    let known = key_fingerprints::get(&mut tx, "wrapping").await?;
    drop(tx);
    // If all keys come from the environment, this process may be unable to read their folder.
    if known.is_none() || known == Some(keys.wrapping_fingerprint()) {
        return Ok(keys);
    }
    let next = NextKey::find(settings)?.filter(|next| known == Some(next.fingerprint()));
    let Some(next) = next else { return Ok(keys) };
    if next.put_in_place(settings)? {
        tracing::info!("the rotation of the wrapping key is finished");
    } else {
        tracing::warn!(
            file = %next.path().display(),
            "keys.wrapping is the key before the last rotation; put the text of this file in its place"
        );
    }
    Ok(next.within(&keys))
}
