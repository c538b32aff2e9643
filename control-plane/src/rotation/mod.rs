//! The commands `keys …`, with which an operator replaces the keys of the installation.
//!
//! A rotation has three steps, and the control planes run during all of them:
//!
//! 1. `rotate` adds a next key. It becomes current when every running process has it
//!    ([`hyperverge_control_scheduler::keys`]).
//! 2. Agents learn it, and report that. `list` shows who knows only old keys.
//! 3. `retire` ends the old keys.
//!
//! `reset` replaces keys that are lost. `check` compares keys and database for `check-config`.

mod check;
mod dependants;
mod list;
mod reset;
mod retire;
mod rotate;

pub use check::check;

use crate::limits::{KEYS_FOLLOWED, KEYS_POLL};
use anyhow::{Context, ensure};
use clap::Subcommand;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{KeyKind, KeyState, KnownKey};
use hyperverge_control_base::settings::{Settings, SettingsArgs};
use hyperverge_control_services::secrets::load_settings;
use hyperverge_control_store::{Store, StoreError, key_fingerprints, key_holders};

/// The commands.
#[derive(Debug, Subcommand)]
pub enum KeysCommand {
    /// Show the keys, and the agents and tokens that know only old ones.
    List {
        #[command(flatten)]
        source: SettingsArgs,
    },
    /// Add a new key while the control planes run. The old one works until you retire it.
    Rotate {
        #[command(flatten)]
        source: SettingsArgs,
        key: KeyKind,
    },
    /// End the old keys of a kind. Refuses while an agent or a token knows only those.
    Retire {
        #[command(flatten)]
        source: SettingsArgs,
        key: KeyKind,
        /// Retire them anyway. Those agents must then enrol again, and those tokens expire.
        #[arg(long)]
        force: bool,
    },
    /// Replace lost keys, and list what must be entered again. Stop every control plane first.
    Reset {
        #[command(flatten)]
        source: SettingsArgs,
        /// Make the change. Without this, the command only shows it.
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
        // Opening the store would create an empty database.
        let has_keys = !crate::backup::fingerprints::of(url).await?.is_empty();
        ensure!(has_keys, "this database has no keys yet; check --config and database.url");
        if matches!(self, Self::Reset { .. }) {
            crate::backup::other_sessions::require_alone(&settings).await?;
        }
        let store = Store::open(url).await.context("database.url")?;
        let lines = match self {
            Self::List { .. } => list::list(&store).await,
            Self::Rotate { key, .. } => rotate::rotate(&store, &settings, key).await,
            Self::Retire { key, force, .. } => retire::retire(&store, &settings, key, force).await,
            Self::Reset { yes, .. } => reset::reset(&store, &settings, yes).await,
        };
        store.close().await;
        Ok(lines?.join("\n") + "\n")
    }
}

fn in_state(known: &[KnownKey], kind: KeyKind, state: KeyState) -> impl Iterator<Item = &KnownKey> {
    known.iter().filter(move |key| (key.kind, key.state) == (kind, state))
}

/// The first digits of a fingerprint, by which people tell keys and agents apart.
fn short(fingerprint: &str) -> &str {
    fingerprint.get(..8).unwrap_or(fingerprint)
}

/// The files of a kind, for a sentence.
fn file_names(settings: &Settings, kind: KeyKind) -> String {
    let public = if kind == KeyKind::Assignment { " and assignment.pub" } else { "" };
    format!("{}{public}", settings.keys_dir().join(kind.file()).display())
}

/// Waits a moment for the running processes to use the newest key of a kind. Returns those that
/// still hold the rotation up.
async fn wait_for_processes(store: &Store, kind: KeyKind) -> Result<Vec<String>, StoreError> {
    let began = clock::monotonic();
    loop {
        let mut tx = store.read().await?;
        let known = key_fingerprints::all(&mut tx).await?;
        let Some(newest) = known.iter().rfind(|key| key.kind == kind) else {
            return Ok(Vec::new());
        };
        let mut late = key_holders::running(&mut tx).await?;
        drop(tx);
        late.retain(|holder| !holder.in_use.contains(&newest.fingerprint));
        if late.is_empty() || began.elapsed() > KEYS_FOLLOWED {
            if late.iter().any(|holder| !holder.held.contains(&newest.fingerprint)) {
                late.retain(|holder| !holder.held.contains(&newest.fingerprint));
            }
            return Ok(late.into_iter().map(|holder| holder.process).collect());
        }
        tokio::time::sleep(KEYS_POLL / 10).await;
    }
}
