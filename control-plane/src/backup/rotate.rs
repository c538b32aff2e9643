//! Encrypts every stored secret with another wrapping key.
//!
//! No control plane may run meanwhile, because it would continue to use the old key. One that
//! starts waits for the transaction, finds that the database has another key, and exits. Its next
//! start uses the new key.

use super::other_sessions::{Watch, labelled, require_alone, require_no_sessions};
use super::place::{give, make_parent, sqlite_file};
use super::sealed::{Rekey, everything};
use super::{BackupError, Resealed};
use crate::startup::known_keys;
use hyperverge_control_base::keys::{self, Absent, KeyKind, NextKey};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_store::{Dialect, Store, Tx, key_fingerprints, params, sealing};
use std::path::PathBuf;

/// What [`rotate_wrapping_key`] did.
#[derive(Debug, Default)]
pub struct Rotated {
    pub secrets: Resealed,
    /// The file with the new key, if the configuration gives the key as text and a person must
    /// change it.
    pub to_change: Option<PathBuf>,
}

/// Creates a new wrapping key and encrypts everything with it.
pub async fn rotate_wrapping_key(settings: &Settings) -> Result<Rotated, BackupError> {
    let refused = |error: &dyn std::error::Error| {
        BackupError::Refused(hyperverge_control_base::telemetry::chain(error))
    };
    require_alone(settings).await?;
    let file = sqlite_file(settings.database.url.expose());
    let watch = file.filter(|file| file.exists()).map(|file| Watch::sqlite(&file)).transpose()?;
    let store = Store::open(&labelled(settings.database.url.expose())).await?;
    let keys = keys::open(settings, false, Absent::Refuse).map_err(|error| refused(&error))?;
    let keys = match settings.keys.wrapping.is_empty() {
        true => {
            known_keys::after_rotation(&store, settings, keys).await.map_err(|e| refused(&e))?
        }
        // The key of the last rotation may exist only in its file, which this would replace.
        false => keys,
    };
    known_keys::require_known(&store, &keys).await.map_err(|error| refused(&error))?;
    sealing::seal_stored(&store, &keys).await?;
    make_parent(&settings.keys_dir().join("key"))?;
    let next = NextKey::make(settings).map_err(|error| refused(&error))?;
    give(next.path())?;
    let mut tx = store.begin().await?;
    lock(&mut tx, watch.as_ref()).await?;
    let secrets = everything(&mut tx, &Rekey { old: &keys, new: &next.within(&keys) }).await?;
    let mut rotated = Rotated { secrets, to_change: None };
    let now = tx.now().await?;
    key_fingerprints::replace(&mut tx, KeyKind::Wrapping, &next.fingerprint(), now).await?;
    tx.commit().await?;
    store.close().await;
    if !next.put_in_place(settings).map_err(|error| refused(&error))? {
        rotated.to_change = Some(next.path().to_owned());
    }
    Ok(rotated)
}

/// Blocks control planes that start now, and fails if one is already running.
async fn lock(tx: &mut Tx, watch: Option<&Watch>) -> Result<(), BackupError> {
    if let Some(watch) = watch {
        return watch.require_nobody();
    }
    if tx.dialect() == Dialect::Postgres {
        tx.execute("LOCK TABLE key_fingerprints IN ACCESS EXCLUSIVE MODE", params![]).await?;
        require_no_sessions(tx).await?;
    }
    Ok(())
}
