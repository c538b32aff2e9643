//! Keeps a restore from reviving credentials that were revoked after the backup.

use super::BackupError;
use hyperverge_control_base::keys::{self, KeyKind, Keys};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_core::hosting::revocations::Previous;
use hyperverge_control_store::revocations::{self, CarryOver};
use hyperverge_control_store::{Store, StoreError, Tx, organisations};

/// The database in which a restore looks for revocations.
#[derive(Debug, Clone)]
pub enum RevocationSource {
    /// The SQLite database that is being replaced, if it exists and can be read.
    Replaced,
    /// A database URL. The restore fails if it can't be read.
    Url(String),
    Ignored,
}

/// What a restore did about revocations, as lines to display.
#[derive(Debug, Default)]
pub struct RevocationReport {
    pub carried_over: Vec<String>,
    /// Credentials that are valid now, but may have been revoked since the backup.
    pub unverified: Vec<String>,
    /// Whether an organisation couldn't be compared with a database that is later than the backup.
    pub is_incomplete: bool,
    /// Agents that the previous database accepted, but the backup doesn't know.
    pub lost_agents: Vec<String>,
    pub has_agents: bool,
    /// Whether the previous database has an organisation in common with the backup.
    is_related: bool,
    /// Why the replaced database couldn't be used.
    pub read_error: Option<String>,
}

/// Applies the revocations in `source` to `restored`.
pub(super) async fn carry_over_revocations(
    restored: &Store,
    source: &RevocationSource,
    settings: &Settings,
    backup_keys: &Keys,
) -> Result<RevocationReport, BackupError> {
    // The wrapping key may have been rotated since the backup.
    let mut seeds = backup_keys.seeds(KeyKind::Wrapping);
    seeds.extend(keys::read_seeds(settings, KeyKind::Wrapping).unwrap_or_default());
    let keys = backup_keys.with_keys(KeyKind::Wrapping, backup_keys.wrapping_key(), &seeds);

    let url = settings.database.url.expose();
    let has_replaced_file = super::files::sqlite_file(url).is_some_and(|file| file.exists());
    let read_error = match source {
        RevocationSource::Url(url) => {
            let report =
                copy_from(url, restored, &keys).await.map_err(BackupError::PreviousDatabase)?;
            if report.is_incomplete && !report.is_related {
                let message = "the previous database belongs to another installation";
                return Err(BackupError::Rejected(message.into()));
            }
            return Ok(report);
        }
        RevocationSource::Replaced if has_replaced_file => {
            match copy_from(url, restored, &keys).await {
                Ok(report) => return Ok(report),
                // Damage is a common reason to restore, so it must not prevent the restore.
                Err(error) => Some(error_chain(&error)),
            }
        }
        RevocationSource::Replaced | RevocationSource::Ignored => None,
    };
    Ok(RevocationReport { read_error, ..compare(None, restored, &keys).await? })
}

async fn copy_from(
    url: &str,
    restored: &Store,
    keys: &Keys,
) -> Result<RevocationReport, StoreError> {
    let previous = Store::open_without_migrating(url).await?;
    let report = async { compare(Some(previous.read().await?), restored, keys).await }.await;
    previous.close().await;
    report
}

async fn compare(
    mut previous_tx: Option<Tx>,
    restored: &Store,
    keys: &Keys,
) -> Result<RevocationReport, StoreError> {
    let mut report = RevocationReport::default();
    let mut tx = restored.begin().await?;
    let organisation_ids = organisations::list_ids(&mut tx).await?;
    for &organisation in &organisation_ids {
        let name = organisations::name(&mut tx, organisation).await?.unwrap_or_default();
        let prefix = if organisation_ids.len() > 1 { format!("{name}: ") } else { String::new() };

        let mut previous = Previous::default();
        if let Some(previous_tx) = &mut previous_tx
            && let Some(found) =
                revocations::load_previous(previous_tx, &mut tx, organisation).await?
        {
            previous = found;
            report.is_related = true;
            let credentials = revocations::load_credentials(&mut tx, organisation).await?;
            let mut carry_over =
                CarryOver { previous: previous_tx, restored: &mut tx, keys, organisation };
            for revocation in previous.revocations(&credentials) {
                let description = carry_over.apply(&revocation, &credentials).await?;
                report.carried_over.push(format!("{prefix}{description}"));
            }
            if previous.is_later {
                carry_over.copy_identities().await?;
            }
        }

        report.is_incomplete |= !previous.is_later;
        let remaining = revocations::load_credentials(&mut tx, organisation).await?;
        report.has_agents |= !remaining.agents.is_empty();
        for (id, agent) in &previous.credentials.agents {
            if !agent.is_revoked && !remaining.agents.contains_key(id) {
                report.lost_agents.push(format!("{prefix}{}", agent.name));
            }
        }
        let unverified = previous.unverified(&remaining);
        report.unverified.extend(unverified.iter().map(|line| format!("{prefix}{line}")));
    }
    tx.commit().await?;
    Ok(report)
}

impl RevocationReport {
    pub(super) fn to_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(error) = &self.read_error {
            lines.push(format!("Could not read revocations from the previous database: {error}"));
        }
        for (heading, items) in [
            ("Carried over from the previous database:", &self.carried_over),
            (
                "These credentials are valid as they were in the backup. Revoke or replace any that \
                 you had revoked or replaced since:",
                &self.unverified,
            ),
        ] {
            if !items.is_empty() {
                lines.push(heading.to_owned());
                lines.extend(
                    items.iter().map(|item| format!("  {}", item.replace(char::is_control, " "))),
                );
            }
        }
        lines
    }
}
