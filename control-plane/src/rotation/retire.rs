//! The `keys retire` command, which removes the old keys of a given kind.

use super::dependants::OldKeyDependants;
use super::{describe_key_files, keys_in_state, short_fingerprint, wait_for_processes};
use crate::backup::encrypted_columns::{Reencryptor, reencrypt_all};
use crate::backup::files::write_keys;
use anyhow::{Context, bail, ensure};
use hyperverge_control_base::keys::{
    self, KeyFile, KeyKind, KeyState, KnownKey, OnMissingKey, Seed,
};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_store::key_fingerprints::{self, KeyMismatch};
use hyperverge_control_store::{Store, Tx};

fn advice(kind: KeyKind) -> impl Iterator<Item = &'static str> {
    let specific = match kind {
        KeyKind::Wrapping => Some(crate::backup::commands::NEW_PASSPHRASE_ADVICE),
        KeyKind::Link => Some(
            "The self-signed certificate's fingerprint changes. Print it with the `fingerprint` \
             command, and give it to the CLIs and scripts that pin the old one.",
        ),
        _ => None,
    };
    std::iter::once("Make a new backup, because earlier backups contain the retired key.")
        .chain(specific)
}

pub(super) async fn retire(
    store: &Store,
    settings: &Settings,
    kind: KeyKind,
    force: bool,
) -> anyhow::Result<Vec<String>> {
    let initial_keys = key_fingerprints::list(&mut store.read().await?).await?;
    let lagging_processes = wait_for_processes(store, kind).await?;

    let mut tx = store.begin().await?;
    key_fingerprints::lock(&mut tx).await?;
    let known_keys = key_fingerprints::list(&mut tx).await?;
    let has_key_in_state = |state| keys_in_state(&known_keys, kind, state).next().is_some();
    let key_was_added = known_keys.len() > initial_keys.len();
    ensure!(
        lagging_processes.is_empty() && !has_key_in_state(KeyState::Next) && !key_was_added,
        "not every control plane uses the new {kind} key yet: {}",
        if lagging_processes.is_empty() {
            "start a control plane that has the new key".to_owned()
        } else {
            lagging_processes.join(", ")
        }
    );
    if !has_key_in_state(KeyState::Old) {
        return Ok(vec![format!(
            "There is no old {kind} key to retire. Run `keys rotate {kind}` to create a new key \
             first."
        )]);
    }

    let current_key =
        keys_in_state(&known_keys, kind, KeyState::Current).next().context("no current key")?;
    let mut local_seeds = keys::read_seeds(settings, kind)?.into_iter();
    let seed = local_seeds.find(|seed| kind.fingerprint(seed) == current_key.fingerprint);
    let name = short_fingerprint(&current_key.fingerprint);
    let seed = seed.with_context(|| format!("the {kind} key {name} is missing on this host"))?;

    let dependants = OldKeyDependants::load(&mut tx, &[kind]).await?;
    if !dependants.is_empty() && !force {
        bail!(
            "cannot retire the old {kind} key, because these agents and tokens still depend on \
             it:\n{}\nStart or upgrade the agents so that they receive the new key, and delete \
             the tokens with `hyperverge regions delete-token ID`. Alternatively, add --force and \
             enrol the agents again",
            dependants.to_lines().collect::<Vec<_>>().join("\n")
        );
    }

    let old_passphrases = describe_old_passphrases(settings, kind, seed)?;
    dependants.expire_tokens(&mut tx).await?;
    let mut lines = match kind {
        KeyKind::Wrapping => reencrypt_secrets(&mut tx, settings, &known_keys).await?,
        _ => Vec::new(),
    };
    key_fingerprints::delete(&mut tx, kind, KeyState::Old).await?;
    tx.commit().await?;

    lines.push(format!("{name} is now the only {kind} key."));
    if !dependants.is_empty() {
        lines.push("These agents must enrol again, and these tokens have expired:".into());
        lines.extend(dependants.to_lines());
    }
    if kind.is_inline(&settings.keys) {
        lines.push(format!(
            "You can remove the retired keys from keys.{kind}. They are no longer used."
        ));
    } else {
        write_keys(&settings.keys_dir(), &KeyFile::for_keys(kind, &[seed]))?;
        let files = describe_key_files(settings, kind);
        lines.push(format!(
            "Deleted the old key from {files}. Any remaining copies are no longer accepted."
        ));
    }
    lines.extend(advice(kind).map(str::to_owned));
    lines.extend(old_passphrases);
    Ok(lines)
}

/// Lists the generated backup passphrases that can't be derived once only `current` remains.
fn describe_old_passphrases(
    settings: &Settings,
    kind: KeyKind,
    current: Seed,
) -> anyhow::Result<Vec<String>> {
    if kind != KeyKind::Wrapping || !settings.backup.passphrase.is_empty() {
        return Ok(Vec::new());
    }
    let keys = keys::load(settings, false, OnMissingKey::Fail)?;
    let mut lines = Vec::new();
    for seed in keys::read_seeds(settings, kind)?.into_iter().filter(|seed| *seed != current) {
        let passphrase = keys.with_keys(kind, seed, &[]).backup_passphrase();
        lines.push(format!("The old passphrase, which can't be shown again, is {passphrase}"));
    }
    Ok(lines)
}

/// Re-encrypts all secrets with the current wrapping key.
async fn reencrypt_secrets(
    tx: &mut Tx,
    settings: &Settings,
    known_keys: &[KnownKey],
) -> anyhow::Result<Vec<String>> {
    let old_keys = keys::load(settings, false, OnMissingKey::Fail)?;
    old_keys
        .reconcile(None, known_keys)
        .map_err(|missing| KeyMismatch::for_missing_key(missing, &old_keys))?;
    let new_keys = old_keys.with_keys(KeyKind::Wrapping, old_keys.wrapping_key(), &[]);
    Ok(reencrypt_all(tx, &Reencryptor { old_keys: &old_keys, new_keys: &new_keys })
        .await?
        .to_lines())
}
