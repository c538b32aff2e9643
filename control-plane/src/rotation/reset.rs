//! The `keys reset` command, which recovers an installation that has lost keys.
//!
//! Keys that still exist are kept. The command is safe to interrupt, because new keys are written
//! before the commit and reused by the next run.

use super::dependants::Dependants;
use crate::backup::place::write_keys;
use crate::backup::sealed::{Rekey, everything};
use crate::backup::{SecretKind, Unreadable};
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{
    self, KeyFile, KeyFileError, KeyKind, KeyState, Keys, KnownKey, StagedWrappingKey, Seed,
};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::{SubscriberId, UserId};
use hyperverge_control_store::{
    Store, StoreError, Tx, key_fingerprints, params, second_factors, status_subscribers,
};
use rand::RngExt;

pub(super) async fn reset(
    store: &Store,
    settings: &Settings,
    yes: bool,
) -> anyhow::Result<Vec<String>> {
    let mut tx = store.begin().await?;
    let (known, now) = (key_fingerprints::list(&mut tx).await?, tx.now().await?);
    require_no_rotation(settings, &known)?;

    let (mut lost, mut files, mut secrets) = (Vec::new(), Vec::new(), Vec::new());
    for kind in KeyKind::ALL {
        let held = held(settings, kind)?;
        let Some(seed) = replacement(kind, &held, &known) else { continue };
        if kind == KeyKind::Wrapping {
            let any = Keys::generate(&mut clock::rng());
            let (old, new) = (any.with_keys(kind, seed, &held), any.with_keys(kind, seed, &[]));
            secrets = everything(&mut tx, &Rekey { old: &old, new: &new }).await?.unreadable;
            remove_useless(&mut tx, &secrets).await?;
        }
        key_fingerprints::replace(&mut tx, kind, &kind.fingerprint(&seed), now).await?;
        if !kind.is_inline(&settings.keys) && !held.contains(&seed) {
            files.extend(KeyFile::for_keys(kind, &[&held, [seed].as_slice()].concat()));
        }
        lost.push(kind);
    }

    if lost.is_empty() {
        return Ok(vec!["No key is lost, so nothing has changed.".to_owned()]);
    }

    let agents = Dependants::of(&mut tx, &lost).await?;
    agents.expire_tokens(&mut tx).await?;
    let names: Vec<&str> = lost.iter().map(|kind| kind.name()).collect();
    let mut lines =
        vec![format!("Lost keys: {}. Monitors, people and history stay.", names.join(", "))];
    if !agents.is_empty() {
        lines.push("\nRun `hyperverge-agent enroll TOKEN` with a new token for each agent. The old tokens expire:".into());
        lines.extend(agents.lines());
    }
    lines.extend(advice(&secrets));

    if yes {
        write_keys(&settings.keys_dir(), &files)?;
        tx.commit().await?;
        lines.push("\nThe keys are replaced. Keep this list, start the control plane, and make a new backup.".into());
        lines.push(format!(
            "Other control planes need the keys in {}.",
            settings.keys_dir().display()
        ));
    } else {
        lines.push("\nNothing has changed. If no backup or other host has these keys, add --yes to replace them.".into());
    }
    Ok(lines)
}

/// Reads this host's keys of the given kind, treating a missing file as empty.
fn held(settings: &Settings, kind: KeyKind) -> Result<Vec<Seed>, KeyFileError> {
    match keys::read_seeds(settings, kind) {
        Err(KeyFileError::Missing(_)) => Ok(Vec::new()),
        read => read,
    }
}

/// Fails if `rotate-wrapping-key` left the current key in its pending file, in which case the key
/// isn't lost.
fn require_no_rotation(settings: &Settings, known: &[KnownKey]) -> anyhow::Result<()> {
    let next = StagedWrappingKey::find(settings).ok().flatten();
    match next.filter(|next| known.iter().any(|key| key.fingerprint == next.fingerprint())) {
        Some(next) => anyhow::bail!(
            "the wrapping key is in {}; put it in its place first",
            next.path().display()
        ),
        None => Ok(()),
    }
}

/// Chooses the single key that replaces all keys of `kind`, or returns `None` if no key is lost.
fn replacement(kind: KeyKind, held: &[Seed], known: &[KnownKey]) -> Option<Seed> {
    let seed = |key: &KnownKey| held.iter().find(|it| kind.fingerprint(it) == key.fingerprint);
    let needed = || known.iter().filter(|key| key.kind == kind && key.state != KeyState::Next);
    needed().any(|key| seed(key).is_none()).then(|| {
        let survivor = needed().filter_map(seed).next_back();
        survivor.or(held.last()).copied().unwrap_or_else(|| clock::rng().random())
    })
}

/// Removes unreadable secrets that can't be re-entered or that would prevent users from signing in.
async fn remove_useless(tx: &mut Tx, secrets: &[Unreadable]) -> Result<(), StoreError> {
    const REFRESH: &str =
        "UPDATE identities SET sealed_refresh = NULL WHERE organisation_id = $1 AND user_id = $2";
    for &Unreadable { kind, organisation, id, .. } in secrets {
        match kind {
            SecretKind::SecondFactor => {
                second_factors::remove(tx, organisation, UserId::from_uuid(id)).await?
            }
            SecretKind::Subscriber => drop(
                status_subscribers::remove(tx, organisation, SubscriberId::from_uuid(id)).await?,
            ),
            SecretKind::RefreshToken => drop(tx.execute(REFRESH, params![organisation, id]).await?),
            _ => {}
        }
    }
    Ok(())
}

fn advice(secrets: &[Unreadable]) -> Vec<String> {
    let mut lines = Vec::new();
    for group in secrets.chunk_by(|one, other| one.kind == other.kind) {
        let text = match group[0].kind {
            SecretKind::Channel => {
                "These channels SEND NOTHING until you enter their addresses and secrets again:"
            }
            SecretKind::SigningSecret => {
                "These webhooks SEND NOTHING until you run `hyperverge channels new-secret NAME`:"
            }
            SecretKind::Monitor => {
                "These monitors ARE NOT CHECKED until you enter their secrets again:"
            }
            SecretKind::NamedSecret => {
                "What uses these secrets DOES NOT WORK until you enter them again, or their manager is read:"
            }
            SecretKind::Job => {
                "These jobs keep their addresses, which cannot be shown until they get a new key:"
            }
            SecretKind::SecondFactor => {
                "These people lose their second factor, and must set it up again:"
            }
            SecretKind::RefreshToken => "These people must sign in at the provider again:",
            SecretKind::Subscriber => {
                lines.push(format!(
                    "\nSubscribers of status pages that are deleted, and must subscribe again: {}",
                    group.len()
                ));
                continue;
            }
        };
        lines.push(format!("\n{text}"));
        lines.extend(group.iter().map(|one| format!("  {}", one.name.escape_debug())));
    }
    lines
}
