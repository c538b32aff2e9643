//! The `keys reset` command, which recovers an installation that has lost keys.
//!
//! Keys that still exist are kept. The command is safe to interrupt, because new keys are written
//! before the commit and reused by the next run.

use super::dependants::OldKeyDependants;
use crate::backup::encrypted_columns::{Reencryptor, reencrypt_all};
use crate::backup::files::write_keys;
use crate::backup::{SecretKind, UnreadableSecret};
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{
    self, KeyFile, KeyFileError, KeyKind, KeyState, Keys, KnownKey, Seed, StagedWrappingKey,
};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::{SubscriberId, UserId};
use hyperverge_control_store::{
    Store, StoreError, Tx, key_fingerprints, params, second_factors, smtp_settings,
    status_subscribers,
};
use rand::RngExt;

pub(super) async fn reset(
    store: &Store,
    settings: &Settings,
    confirmed: bool,
) -> anyhow::Result<Vec<String>> {
    let mut tx = store.begin().await?;
    let known_keys = key_fingerprints::list(&mut tx).await?;
    let now = tx.now().await?;
    ensure_no_pending_rotation(settings, &known_keys)?;

    let mut lost_kinds = Vec::new();
    let mut files = Vec::new();
    let mut unreadable_secrets = Vec::new();
    for kind in KeyKind::ALL {
        let local_seeds = read_local_seeds(settings, kind)?;
        let Some(seed) = choose_replacement(kind, &local_seeds, &known_keys) else { continue };
        if kind == KeyKind::Wrapping {
            let base_keys = Keys::generate(&mut clock::rng());
            let old_keys = base_keys.with_keys(kind, seed, &local_seeds);
            let new_keys = base_keys.with_keys(kind, seed, &[]);
            unreadable_secrets =
                reencrypt_all(&mut tx, &Reencryptor { old_keys: &old_keys, new_keys: &new_keys })
                    .await?
                    .unreadable_secrets;
            remove_unrecoverable_secrets(&mut tx, &unreadable_secrets).await?;
        }
        key_fingerprints::replace(&mut tx, kind, &kind.fingerprint(&seed), now).await?;
        if !kind.is_inline(&settings.keys) && !local_seeds.contains(&seed) {
            files.extend(KeyFile::for_keys(kind, &[&local_seeds, [seed].as_slice()].concat()));
        }
        lost_kinds.push(kind);
    }

    if lost_kinds.is_empty() {
        return Ok(vec!["No keys are missing. No changes were made.".to_owned()]);
    }

    let dependants = OldKeyDependants::load(&mut tx, &lost_kinds).await?;
    dependants.expire_tokens(&mut tx).await?;
    let names: Vec<&str> = lost_kinds.iter().map(|kind| kind.name()).collect();
    let mut lines =
        vec![format!("Lost keys: {}. Monitors, users and history are kept.", names.join(", "))];
    if !dependants.is_empty() {
        lines.push(
            "\nRun `hyperverge-agent enroll TOKEN` with a new token on each of these agents. \
             Existing enrolment tokens will no longer work:"
                .into(),
        );
        lines.extend(dependants.to_lines());
    }
    lines.extend(recovery_instructions(&unreadable_secrets));

    if confirmed {
        write_keys(&settings.keys_dir(), &files)?;
        tx.commit().await?;
        lines.push(
            "\nThe keys have been replaced. Save this list, start the control plane, and make a \
             new backup."
                .into(),
        );
        if lost_kinds.contains(&KeyKind::Wrapping) {
            lines.push(crate::backup::commands::NEW_PASSPHRASE_ADVICE.into());
        }
        lines.push(format!(
            "Copy the keys in {} to all other control planes.",
            settings.keys_dir().display()
        ));
    } else {
        lines.push(
            "\nNo changes were made. If you cannot recover these keys from a backup or another \
             host, add --yes to replace them."
                .into(),
        );
    }
    Ok(lines)
}

/// Reads this host's keys of the given kind, treating a missing file as empty.
fn read_local_seeds(settings: &Settings, kind: KeyKind) -> Result<Vec<Seed>, KeyFileError> {
    match keys::read_seeds(settings, kind) {
        Err(KeyFileError::Missing(_)) => Ok(Vec::new()),
        result => result,
    }
}

/// Fails if `rotate-wrapping-key` left the current key in its pending file, in which case the key
/// isn't lost.
fn ensure_no_pending_rotation(settings: &Settings, known_keys: &[KnownKey]) -> anyhow::Result<()> {
    let staged_key = StagedWrappingKey::find(settings).ok().flatten();
    match staged_key.filter(|staged_key| {
        known_keys.iter().any(|key| key.fingerprint == staged_key.fingerprint())
    }) {
        Some(staged_key) => anyhow::bail!(
            "the current wrapping key is in {}; install it as wrapping.key or keys.wrapping first",
            staged_key.path().display()
        ),
        None => Ok(()),
    }
}

/// Chooses the single key that replaces all keys of `kind`, or returns `None` if no key is lost.
fn choose_replacement(
    kind: KeyKind,
    local_seeds: &[Seed],
    known_keys: &[KnownKey],
) -> Option<Seed> {
    let find_seed = |key: &KnownKey| {
        local_seeds.iter().find(|candidate| kind.fingerprint(candidate) == key.fingerprint)
    };
    let required_keys =
        || known_keys.iter().filter(|key| key.kind == kind && key.state != KeyState::Next);
    required_keys().any(|key| find_seed(key).is_none()).then(|| {
        let latest_available_seed = required_keys().filter_map(find_seed).next_back();
        latest_available_seed
            .or(local_seeds.last())
            .copied()
            .unwrap_or_else(|| clock::rng().random())
    })
}

/// Removes unreadable secrets that can't be re-entered or that would prevent users from signing in.
async fn remove_unrecoverable_secrets(
    tx: &mut Tx,
    secrets: &[UnreadableSecret],
) -> Result<(), StoreError> {
    const CLEAR_REFRESH_TOKEN_SQL: &str =
        "UPDATE identities SET sealed_refresh = NULL WHERE organisation_id = $1 AND user_id = $2";
    for &UnreadableSecret { kind, organisation, id, .. } in secrets {
        match kind {
            SecretKind::SecondFactor => {
                second_factors::remove(tx, organisation, UserId::from_uuid(id)).await?
            }
            SecretKind::Subscriber => drop(
                status_subscribers::remove(tx, organisation, SubscriberId::from_uuid(id)).await?,
            ),
            SecretKind::RefreshToken => {
                tx.execute(CLEAR_REFRESH_TOKEN_SQL, params![organisation, id]).await?;
            }
            SecretKind::SmtpSettings => {
                smtp_settings::remove(tx, organisation).await?;
            }
            _ => {}
        }
    }
    Ok(())
}

fn recovery_instructions(secrets: &[UnreadableSecret]) -> Vec<String> {
    let mut lines = Vec::new();
    for group in secrets.chunk_by(|a, b| a.kind == b.kind) {
        let heading = match group[0].kind {
            SecretKind::Channel => {
                "These channels WILL NOT SEND notifications until you re-enter their URLs and \
                 credentials:"
            }
            SecretKind::SigningSecret => {
                "These webhooks WILL NOT SEND notifications until you run `hyperverge channels \
                 new-secret NAME`:"
            }
            SecretKind::SmtpSettings => {
                "These organisations WILL NOT SEND email until an owner re-enters the SMTP settings:"
            }
            SecretKind::Monitor => "These monitors WILL NOT RUN until you re-enter their secrets:",
            SecretKind::NamedSecret => {
                "These secrets WILL NOT WORK until you re-enter them or they are refreshed from \
                 the secret manager:"
            }
            SecretKind::HeartbeatKey => {
                "These heartbeat monitors keep working, but their ping URLs cannot be displayed \
                 until you regenerate them:"
            }
            SecretKind::SecondFactor => {
                "These users must set up two-factor authentication (2FA) again:"
            }
            SecretKind::RefreshToken => "These users must sign in with SSO again:",
            SecretKind::Subscriber => {
                lines.push(format!(
                    "\nStatus page subscribers who will be removed and must subscribe again: {}",
                    group.len()
                ));
                continue;
            }
        };
        lines.push(format!("\n{heading}"));
        lines.extend(group.iter().map(|secret| format!("  {}", secret.name.escape_debug())));
    }
    lines
}
