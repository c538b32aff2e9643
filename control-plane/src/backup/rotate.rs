//! Re-encrypts all stored secrets with a new wrapping key.
//!
//! All control planes must be stopped, because they would keep using the old key. A control plane
//! that starts during the rotation waits for the transaction, detects the key change and exits. It
//! uses the new key when it next starts.

use super::encrypted_columns::{Reencryptor, reencrypt_all};
use super::files::{create_parent_dirs, inherit_owner, sqlite_file};
use super::other_sessions::{
    SqliteLockProbe, ensure_no_other_sessions, ensure_not_in_use, with_application_name,
};
use super::upgrade::{Reporter, open_store_at};
use super::{BackupError, ReencryptReport};
use crate::startup::known_keys;
use hyperverge_control_base::keys::{self, KeyKind, OnMissingKey, StagedWrappingKey};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_store::{Dialect, Tx, key_fingerprints, params, sealing};
use std::path::PathBuf;

/// The result of a successful [`rotate_wrapping_key`].
#[derive(Debug, Default)]
pub struct RotationOutcome {
    pub secrets: ReencryptReport,
    /// Path of the new key, if the key is set inline in the configuration and the operator must
    /// update it manually.
    pub pending_key_file: Option<PathBuf>,
}

/// Generates a new wrapping key and re-encrypts all secrets with it.
pub async fn rotate_wrapping_key(settings: &Settings) -> Result<RotationOutcome, BackupError> {
    let to_error = |error: &dyn std::error::Error| {
        BackupError::Rejected(hyperverge_control_base::telemetry::error_chain(error))
    };

    ensure_not_in_use(settings).await?;
    let file = sqlite_file(settings.database.url.expose());
    let lock_probe =
        file.filter(|file| file.exists()).map(|file| SqliteLockProbe::open(&file)).transpose()?;
    let url = with_application_name(settings.database.url.expose());
    let store =
        open_store_at(&url, settings, Reporter::Stderr).await.map_err(|error| to_error(&error))?;

    let keys = keys::load(settings, false, OnMissingKey::Fail).map_err(|error| to_error(&error))?;
    let keys = if settings.keys.wrapping.is_empty() {
        known_keys::finish_pending_rotation(&store, settings, keys)
            .await
            .map_err(|e| to_error(&e))?
    } else {
        // Don't adopt a pending key if the key is configured inline. The previous rotation's key
        // may exist only in the pending key file, which this rotation would overwrite.
        keys
    };
    known_keys::register_or_verify(&store, &keys).await.map_err(|error| to_error(&error))?;
    sealing::migrate_plaintext_secrets(&store, &keys).await?;

    create_parent_dirs(&settings.keys_dir().join("key"))?;
    let next_key = StagedWrappingKey::generate(settings).map_err(|error| to_error(&error))?;
    inherit_owner(next_key.path())?;

    let mut tx = store.begin().await?;
    lock_out_control_planes(&mut tx, lock_probe.as_ref()).await?;
    let secrets = reencrypt_all(
        &mut tx,
        &Reencryptor { old_keys: &keys, new_keys: &next_key.apply_to(&keys) },
    )
    .await?;
    let mut outcome = RotationOutcome { secrets, pending_key_file: None };
    let now = tx.now().await?;
    key_fingerprints::replace(&mut tx, KeyKind::Wrapping, &next_key.fingerprint(), now).await?;
    tx.commit().await?;
    store.close().await;

    if !next_key.install(settings).map_err(|error| to_error(&error))? {
        outcome.pending_key_file = Some(next_key.path().to_owned());
    }
    Ok(outcome)
}

/// Prevents control planes from starting during `tx`, and fails if one is already running.
async fn lock_out_control_planes(
    tx: &mut Tx,
    lock_probe: Option<&SqliteLockProbe>,
) -> Result<(), BackupError> {
    if let Some(lock_probe) = lock_probe {
        return lock_probe.ensure_not_in_use();
    }
    if tx.dialect() == Dialect::Postgres {
        tx.execute("LOCK TABLE key_fingerprints IN ACCESS EXCLUSIVE MODE", params![]).await?;
        ensure_no_other_sessions(tx).await?;
    }
    Ok(())
}
