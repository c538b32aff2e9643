//! The `keys` subcommands, which operators use to replace the installation's keys.
//!
//! A rotation has three steps, and the control planes keep running throughout:
//!
//! 1. `rotate` adds a new key, which becomes current once every running process has loaded it (see
//!    [`hyperverge_control_scheduler::keys`]).
//! 2. Agents receive and acknowledge the key. `list` shows those that still trust only old keys.
//! 3. `retire` removes the old keys.
//!
//! `reset` replaces lost keys, and `check` compares the keys with the database for `check-config`.

mod check;
mod dependants;
mod list;
mod reset;
mod retire;
mod rotate;

pub use check::check_keys;

use crate::limits::{KEY_POLL_INTERVAL, KEY_PROPAGATION_TIMEOUT};
use anyhow::{Context, ensure};
use clap::Subcommand;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{KeyKind, KeyState, KnownKey};
use hyperverge_control_base::settings::{Settings, SettingsArgs};
use hyperverge_control_services::secrets::load_settings;
use hyperverge_control_store::{Store, StoreError, key_fingerprints, key_holders};

/// Key management commands.
#[derive(Debug, Subcommand)]
pub enum KeysCommand {
    /// List the keys, and any agents and tokens that trust only old keys.
    List {
        #[command(flatten)]
        source: SettingsArgs,
    },
    /// Add a new key without stopping the control planes. The old key stays valid until you retire
    /// it.
    Rotate {
        #[command(flatten)]
        source: SettingsArgs,
        /// The type of key.
        key: KeyKind,
    },
    /// Retire the old keys of the given type. Fails if an agent or token trusts only those keys.
    Retire {
        #[command(flatten)]
        source: SettingsArgs,
        /// The type of key.
        key: KeyKind,
        /// Retire the keys even if they are still needed. Affected agents must enrol again, and
        /// affected tokens expire.
        #[arg(long)]
        force: bool,
    },
    /// Replace lost keys and list the secrets that must be re-entered. Stop all control plane
    /// instances first.
    Reset {
        #[command(flatten)]
        source: SettingsArgs,
        /// Apply the changes. Without this flag, the command only previews them.
        #[arg(long)]
        yes: bool,
    },
}

impl KeysCommand {
    /// Runs the command. Returns the text to print.
    pub async fn run(self) -> anyhow::Result<String> {
        let (Self::List { source }
        | Self::Rotate { source, .. }
        | Self::Retire { source, .. }
        | Self::Reset { source, .. }) = &self;
        let settings = load_settings(source)?;
        let url = settings.database.url.expose();

        // Check for keys before opening the store, which would create an empty database.
        let has_keys = !crate::backup::fingerprints::load(url).await?.is_empty();
        ensure!(has_keys, "this database has no keys yet; check --config, --data and database.url");
        if matches!(self, Self::Reset { .. }) {
            crate::backup::other_sessions::ensure_not_in_use(&settings).await?;
        }

        let is_read_only = matches!(self, Self::List { .. } | Self::Reset { yes: false, .. });
        let store = if is_read_only {
            Store::open_without_migrating(url).await.map_err(Into::into)
        } else {
            crate::backup::open_store(&settings).await
        };
        let store = store.context("database.url")?;

        let lines = match self {
            Self::List { .. } => list::list(&store).await,
            Self::Rotate { key, .. } => rotate::rotate(&store, &settings, key).await,
            Self::Retire { key, force, .. } => retire::retire(&store, &settings, key, force).await,
            Self::Reset { yes, .. } => reset::reset(&store, &settings, yes).await,
        };
        store.close().await;
        match lines {
            Err(error) if is_read_only && error.is::<StoreError>() => Err(error.context(
                "failed to read the database (after an upgrade, start the control plane first, \
                 because this command doesn't migrate it)",
            )),
            lines => Ok(lines?.join("\n") + "\n"),
        }
    }
}

fn keys_in_state(
    known_keys: &[KnownKey],
    kind: KeyKind,
    state: KeyState,
) -> impl Iterator<Item = &KnownKey> {
    known_keys.iter().filter(move |key| (key.kind, key.state) == (kind, state))
}

/// Abbreviates a key or agent fingerprint for display.
fn short_fingerprint(fingerprint: &str) -> &str {
    fingerprint.get(..8).unwrap_or(fingerprint)
}

/// Describes the key files of the given type, for use in a message.
fn describe_key_files(settings: &Settings, kind: KeyKind) -> String {
    let public_key_suffix = if kind == KeyKind::Assignment { " and assignment.pub" } else { "" };
    format!("{}{public_key_suffix}", settings.keys_dir().join(kind.file_name()).display())
}

/// Waits briefly for all running processes to use the latest key of the given type. Returns the
/// processes that are still blocking the rotation.
async fn wait_for_processes(store: &Store, kind: KeyKind) -> Result<Vec<String>, StoreError> {
    let start = clock::monotonic();
    loop {
        let mut tx = store.read().await?;
        let known_keys = key_fingerprints::list(&mut tx).await?;
        let Some(latest_key) = known_keys.iter().rfind(|key| key.kind == kind) else {
            return Ok(Vec::new());
        };
        let mut lagging_processes = key_holders::list_running(&mut tx).await?;
        drop(tx);

        lagging_processes.retain(|holder| !holder.in_use.contains(&latest_key.fingerprint));
        if lagging_processes.is_empty() || start.elapsed() > KEY_PROPAGATION_TIMEOUT {
            if lagging_processes.iter().any(|holder| !holder.held.contains(&latest_key.fingerprint))
            {
                lagging_processes.retain(|holder| !holder.held.contains(&latest_key.fingerprint));
            }
            return Ok(lagging_processes.into_iter().map(|holder| holder.process).collect());
        }
        tokio::time::sleep(KEY_POLL_INTERVAL / 10).await;
    }
}
