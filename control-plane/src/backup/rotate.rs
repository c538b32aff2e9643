//! Re-encrypts all stored secrets with a new wrapping key.
//!
//! All control planes must be stopped, because they would keep using the old key. A control plane
//! that starts during the rotation waits for the transaction, detects the key change and exits. It
//! uses the new key when it next starts.

use super::other_sessions::{Watch, labelled, require_alone, require_no_sessions};
use super::place::{give, make_parent, sqlite_file};
use super::sealed::{Rekey, everything};
use super::{BackupError, Resealed};
use crate::startup::known_keys;
use hyperverge_control_base::keys::{self, OnMissingKey, KeyKind, StagedWrappingKey};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_store::{Dialect, Store, Tx, key_fingerprints, params, sealing};
use std::path::PathBuf;

/// The result of a successful [`rotate_wrapping_key`].
#[derive(Debug, Default)]
pub struct Rotated {
    pub secrets: Resealed,
    /// Path of the new key, if the key is set inline in the configuration and the operator must
    /// update it manually.
    pub to_change: Option<PathBuf>,
}

/// Generates a new wrapping key and re-encrypts all secrets with it.
pub async fn rotate_wrapping_key(settings: &Settings) -> Result<Rotated, BackupError> {
    let refused = |error: &dyn std::error::Error| {
        BackupError::Refused(hyperverge_control_base::telemetry::error_chain(error))
    };

    require_alone(settings).await?;
    let file = sqlite_file(settings.database.url.expose());
    let watch = file.filter(|file| file.exists()).map(|file| Watch::sqlite(&file)).transpose()?;
    let store = Store::open(&labelled(settings.database.url.expose())).await?;

    let keys = keys::load(settings, false, OnMissingKey::Fail).map_err(|error| refused(&error))?;
    let keys = match settings.keys.wrapping.is_empty() {
        true => {
            known_keys::after_rotation(&store, settings, keys).await.map_err(|e| refused(&e))?
        }
        // The previous rotation's key may exist only in the pending key file, which this rotation
        // would overwrite.
        false => keys,
    };
    known_keys::require_known(&store, &keys).await.map_err(|error| refused(&error))?;
    sealing::migrate_plaintext_secrets(&store, &keys).await?;

    make_parent(&settings.keys_dir().join("key"))?;
    let next = StagedWrappingKey::generate(settings).map_err(|error| refused(&error))?;
    give(next.path())?;

    let mut tx = store.begin().await?;
    lock(&mut tx, watch.as_ref()).await?;
    let secrets = everything(&mut tx, &Rekey { old: &keys, new: &next.apply_to(&keys) }).await?;
    let mut rotated = Rotated { secrets, to_change: None };
    let now = tx.now().await?;
    key_fingerprints::replace(&mut tx, KeyKind::Wrapping, &next.fingerprint(), now).await?;
    tx.commit().await?;
    store.close().await;

    if !next.install(settings).map_err(|error| refused(&error))? {
        rotated.to_change = Some(next.path().to_owned());
    }
    Ok(rotated)
}

/// Prevents control planes from starting during `tx`, and fails if one is already running.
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
