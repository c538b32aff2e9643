//! Compares this process's keys with those of the installation.
//!
//! A replica with other keys must not start. Its tokens would not work, agents would refuse its
//! sets, and it could not decrypt secrets.

use crate::keys::{KeyFileError, KeyKind, KeyState, Keys, KnownKey, NextKey};
use crate::settings::Settings;
use crate::store::{Store, StoreError, key_fingerprints};
use hyperverge_logging::{info, warn};

/// Why the keys are not accepted.
#[derive(Debug, thiserror::Error)]
pub enum KeyMismatch {
    #[error(
        "the {name} key is not this installation's: its fingerprint is {ours}, the database knows {known}; \
         give this process the same keys as the others ([keys] dir). \
         If they are lost, run `hyperverge-control-plane keys reset`"
    )]
    Differs { name: &'static str, ours: String, known: String },
    #[error(
        "the old {name} key {known} is missing, and is not retired yet; put it back beside the \
         current one. If it is lost, run `hyperverge-control-plane keys reset`"
    )]
    LacksOld { name: &'static str, known: String },
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl KeyMismatch {
    /// The process with `keys` lacks this one.
    pub fn of(missing: &KnownKey, keys: &Keys) -> Self {
        let (name, known) = (missing.kind.name(), missing.fingerprint.clone());
        match missing.state {
            KeyState::Old => Self::LacksOld { name, known },
            _ => Self::Differs { name, ours: keys.current(missing.kind), known },
        }
    }
}

/// Whether this installation has keys.
pub async fn are_known(store: &Store) -> Result<bool, StoreError> {
    let mut tx = store.read().await?;
    Ok(!key_fingerprints::all(&mut tx).await?.is_empty())
}

/// Stores the fingerprints at the first start. Later, requires the keys that the database knows,
/// and makes the current ones those of `keys`.
pub async fn require_known(store: &Store, keys: &Keys) -> Result<(), KeyMismatch> {
    let mut tx = store.begin().await?;
    let now = tx.now().await?;
    for kind in KeyKind::ALL {
        key_fingerprints::add(&mut tx, kind, &keys.current(kind), now).await?;
    }
    let known = key_fingerprints::all(&mut tx).await?;
    keys.arrange(None, &known).map_err(|missing| KeyMismatch::of(missing, keys))?;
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
    let mut known = key_fingerprints::all(&mut tx).await?.into_iter();
    let known = known.find(|key| (key.kind, key.state) == (KeyKind::Wrapping, KeyState::Current));
    let known = known.map(|key| key.fingerprint);
    drop(tx);
    // If all keys come from the environment, this process may be unable to read their folder.
    if known.as_ref().is_none_or(|known| keys.held().contains(known)) {
        return Ok(keys);
    }
    let next = NextKey::find(settings)?.filter(|next| known == Some(next.fingerprint()));
    let Some(next) = next else { return Ok(keys) };
    if next.put_in_place(settings)? {
        info!("the rotation of the wrapping key is finished");
    } else {
        warn!(
            file = %next.path().display(),
            "keys.wrapping is the key before the last rotation; put the text of this file in its place"
        );
    }
    Ok(next.within(&keys))
}
