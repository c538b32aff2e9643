//! The `keys retire` command, which removes the old keys of a given kind.

use super::dependants::Dependants;
use super::{file_names, in_state, short, wait_for_processes};
use crate::backup::place::write_keys;
use crate::backup::sealed::{Rekey, everything};
use anyhow::{Context, bail, ensure};
use hyperverge_control_base::keys::{self, OnMissingKey, KeyFile, KeyKind, KeyState, KnownKey};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_store::key_fingerprints::{self, KeyMismatch};
use hyperverge_control_store::{Store, Tx};

pub(super) async fn retire(
    store: &Store,
    settings: &Settings,
    kind: KeyKind,
    force: bool,
) -> anyhow::Result<Vec<String>> {
    let before = key_fingerprints::list(&mut store.read().await?).await?;
    let late = wait_for_processes(store, kind).await?;

    let mut tx = store.begin().await?;
    key_fingerprints::lock(&mut tx).await?;
    let known = key_fingerprints::list(&mut tx).await?;
    let has = |state| in_state(&known, kind, state).next().is_some();
    let has_more = known.len() > before.len();
    ensure!(
        late.is_empty() && !has(KeyState::Next) && !has_more,
        "not every control plane uses the new {kind} key yet: {}",
        if late.is_empty() { "start one that has it".to_owned() } else { late.join(", ") }
    );
    if !has(KeyState::Old) {
        return Ok(vec![format!(
            "There is no old {kind} key. `keys rotate {kind}` adds a new one."
        )]);
    }

    let current = in_state(&known, kind, KeyState::Current).next().context("no current key")?;
    let mut held = keys::read_seeds(settings, kind)?.into_iter();
    let seed = held.find(|seed| kind.fingerprint(seed) == current.fingerprint);
    let name = short(&current.fingerprint);
    let seed = seed.with_context(|| format!("this host lacks the {kind} key {name}"))?;

    let dependants = Dependants::of(&mut tx, &[kind]).await?;
    if !dependants.is_empty() && !force {
        bail!(
            "nothing is retired, because these know only an old {kind} key:\n{}\n\
             Start or upgrade the agents, so that they learn the new key, and delete the tokens \
             with `hyperverge regions delete-token ID`. Or add --force, and enrol the agents again",
            dependants.lines().collect::<Vec<_>>().join("\n")
        );
    }

    dependants.expire_tokens(&mut tx).await?;
    let mut lines = match kind {
        KeyKind::Wrapping => reseal(&mut tx, settings, &known).await?,
        _ => Vec::new(),
    };
    key_fingerprints::delete(&mut tx, kind, KeyState::Old).await?;
    tx.commit().await?;

    lines.push(format!("{name} is the only {kind} key now."));
    if !dependants.is_empty() {
        lines.push("These agents must enrol again, and these tokens have expired:".into());
        lines.extend(dependants.lines());
    }
    if kind.is_inline(&settings.keys) {
        lines
            .push(format!("You can remove the other lines from keys.{kind}. They have no effect."));
    } else {
        write_keys(&settings.keys_dir(), &KeyFile::for_keys(kind, &[seed]))?;
        let files = file_names(settings, kind);
        lines.push(format!("The old key is deleted from {files}. Copies of it have no effect."));
    }
    lines.push("Make a new backup. Earlier ones have the retired key.".into());
    Ok(lines)
}

/// Re-encrypts all secrets with the current wrapping key.
async fn reseal(
    tx: &mut Tx,
    settings: &Settings,
    known: &[KnownKey],
) -> anyhow::Result<Vec<String>> {
    let old = keys::load(settings, false, OnMissingKey::Fail)?;
    old.reconcile(None, known).map_err(|missing| KeyMismatch::for_missing_key(missing, &old))?;
    let new = old.with_keys(KeyKind::Wrapping, old.wrapping_key(), &[]);
    Ok(everything(tx, &Rekey { old: &old, new: &new }).await?.lines())
}
