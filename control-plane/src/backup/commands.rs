//! Options and output of the `backup`, `restore` and `rotate-wrapping-key` commands.

use super::create::check_destination;
use super::record::record_manual_backup;
use super::{Passphrase, Purpose, RevocationSource, UnsentMessage};
use anyhow::Context;
use clap::Args;
use hyperverge_control_base::one_host::SingleHostSetup;
use hyperverge_control_base::settings::SettingsArgs;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_services::secrets::load_settings;
use hyperverge_control_store::backups::BackupFile;
use std::io::{IsTerminal, Write};
use std::path::PathBuf;

/// Arguments for the `backup` command.
#[derive(Debug, Args)]
pub struct BackupArgs {
    #[command(flatten)]
    source: SettingsArgs,
    /// The backup file to write, in SQLite format. Use `-` for standard output.
    file: PathBuf,
    /// Replace FILE if it is an earlier backup or empty, once the new backup is complete.
    #[arg(long)]
    overwrite: bool,
    #[command(flatten)]
    passphrase: PassphraseArgs,
}

impl BackupArgs {
    /// Returns `true` if the backup is written to standard output, in which case messages must go
    /// to standard error.
    pub fn writes_to_stdout(&self) -> bool {
        self.file.as_os_str() == "-"
    }
}

/// Arguments for the `restore` command.
#[derive(Debug, Args)]
pub struct RestoreArgs {
    #[command(flatten)]
    source: SettingsArgs,
    /// The backup file to restore.
    file: PathBuf,
    /// Replace the existing database and keys. The old files are kept next to the restored ones.
    #[arg(long)]
    replace: bool,
    /// Carry revocations over from this PostgreSQL URL or SQLite file. By default, they come from the
    /// SQLite database that is being replaced.
    #[arg(long, value_name = "DATABASE")]
    previous_database: Option<String>,
    /// Restore users and credentials exactly as they were, even if they have since been revoked.
    #[arg(long, conflicts_with = "previous_database")]
    ignore_revocations: bool,
    #[command(flatten)]
    passphrase: PassphraseArgs,
}

#[derive(Debug, Args)]
struct PassphraseArgs {
    /// Read the passphrase from the first line of FILE. By default, it is read from
    /// HYPERVERGE_BACKUP_PASSPHRASE, HYPERVERGE_BACKUP_PASSPHRASE_FILE, the backup.passphrase
    /// setting, standard input or a prompt.
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

/// Writes a backup. Returns the text to print.
pub async fn backup(args: BackupArgs) -> anyhow::Result<String> {
    if args.writes_to_stdout() && std::io::stdout().is_terminal() {
        anyhow::bail!(
            "cannot write a backup to a terminal; redirect standard output to a file or pipe"
        );
    }

    let settings = load_settings(&args.source)?;
    let passphrase = Passphrase::read(
        args.passphrase.passphrase_file.as_deref(),
        &settings.backup.passphrase,
        Purpose::Backup,
    )?;
    if passphrase.as_bytes().trim_ascii() != passphrase.as_bytes() {
        let warning = "warning: the passphrase starts or ends with whitespace, which is kept";
        writeln!(std::io::stderr(), "{warning}")?;
    }
    let created_backup = if args.writes_to_stdout() {
        super::stream(&settings, &passphrase, &mut std::io::stdout()).await?
    } else {
        check_destination(&settings, &args.file).await?;
        super::create(&settings, &args.file, args.overwrite, &passphrase).await?
    };

    let file =
        (!args.writes_to_stdout()).then(|| BackupFile::new(&args.file, created_backup.size_bytes));
    if let Err(error) = record_manual_backup(settings.database.url.expose(), file).await {
        let warning = "warning: the backup is complete, but the readiness list won't show it";
        writeln!(std::io::stderr(), "{warning}: {}", error_chain(&error))?;
    }

    let is_configured = passphrase.as_bytes() == settings.backup.passphrase.expose().as_bytes();
    let origin = if is_configured { " in backup.passphrase" } else { "" };
    let contents = match created_backup.dump_command {
        None => format!("database and keys, {}", format_size(created_backup.size_bytes)),
        Some(dump) => {
            format!("keys only. To complete the backup, dump the database now:\n  {dump}")
        }
    };
    Ok(format!(
        "{}: {contents}\nYou need the passphrase{origin} to restore this backup. Store it separately from \
         the backup file.\n",
        if args.writes_to_stdout() {
            "standard output".into()
        } else {
            args.file.to_string_lossy()
        }
    ))
}

/// Restores a backup. Returns the text to print.
pub async fn restore(args: RestoreArgs) -> anyhow::Result<String> {
    if args.file.as_os_str() == "-" {
        anyhow::bail!("a backup cannot be restored from standard input; save it as a file first");
    }

    let settings = load_settings(&args.source)?;
    let passphrase = Passphrase::read(
        args.passphrase.passphrase_file.as_deref(),
        &settings.backup.passphrase,
        Purpose::Restore,
    )?;
    let source = match args.previous_database {
        Some(url) if url.contains("://") => RevocationSource::Url(url),
        Some(file) => RevocationSource::Url(format!("sqlite://{file}")),
        None if args.ignore_revocations => RevocationSource::Ignored,
        None => RevocationSource::Replaced,
    };
    let outcome = super::restore(&settings, &args.file, args.replace, &source, &passphrase).await?;

    let mut lines = vec![format!("Restored the backup from {}.", outcome.created_at)];
    let describe_archived_file =
        |file: &PathBuf| format!("Previous data moved to: {}", file.display());
    lines.extend(outcome.archived_paths.iter().map(describe_archived_file));
    lines.extend(outcome.revocations.to_lines());
    if outcome.revocations.is_incomplete && matches!(source, RevocationSource::Replaced) {
        let advice = "If you still have a later database, restore again with --previous-database to \
             carry its revocations over.";
        lines.push(advice.into());
    }

    let summary = &outcome.cleanup;
    if summary.unsent_count > 0 {
        lines.push(format!(
            "Notifications that were pending in the backup and will not be sent ({}):",
            summary.unsent_count
        ));
        lines.extend(
            summary
                .unsent_messages
                .iter()
                .map(|notification| format!("  {}", format_unsent(notification))),
        );
        let omitted_count = summary.unsent_count - summary.unsent_messages.len() as i64;
        if omitted_count > 0 {
            lines.push(format!("  and {omitted_count} more"));
        }
        lines.push(
            "Notifications that have a channel are marked as failed. Resend any that are still \
             relevant."
                .into(),
        );
    }

    if outcome.predates_rotation {
        let advice = "This backup was made before a key rotation, so agents will reject the control \
             plane. Restore a later backup, or re-enrol every agent: \
             run `hyperverge-agent enroll TOKEN` with a new token for its region.";
        lines.push(advice.into());
        if let Some(host) = SingleHostSetup::detect(&settings) {
            host.request_enrolment().context("the backup was restored, but you must re-enrol every agent, including the local one")?;
            lines.push("The local agent will be re-enrolled automatically.".into());
        }
    }
    if summary.has_old_link_key {
        let advice = "The backup contains an old link key. If you retired that key after the backup was \
             made, run `keys retire link --force` again so that agents can connect.";
        lines.push(advice.into());
    }
    lines.push("You can now start the control plane. All users must sign in again.\n".into());
    Ok(lines.join("\n"))
}

/// Replaces the wrapping key. Returns the text to print.
pub async fn rotate_wrapping_key(source: &SettingsArgs) -> anyhow::Result<String> {
    let settings = load_settings(source)?;
    let outcome = super::rotate_wrapping_key(&settings).await?;
    let mut lines = outcome.secrets.to_lines();
    lines.push(match &outcome.pending_key_file {
        Some(file) => format!(
            "The new key is in {}. On every control plane, set keys.wrapping (or the file in \
             HYPERVERGE_KEYS__WRAPPING_FILE) to the new key, then delete this copy.\n",
            file.display()
        ),
        None => format!(
            "The new key is in {}. Copy it to every other control plane, and make a new backup.\n",
            settings.keys_dir().join("wrapping.key").display()
        ),
    });
    Ok(lines.join("\n"))
}

fn format_unsent(message: &UnsentMessage) -> String {
    let UnsentMessage { kind, subject, destination, .. } = message;
    match destination {
        None => format!("{subject} {kind}: not yet routed to a channel"),
        Some((channel, recipient)) if recipient.is_empty() => {
            format!("{subject} {kind}: for channel {channel}")
        }
        Some((channel, recipient)) => format!("{subject} {kind}: for {recipient} via {channel}"),
    }
}

fn format_size(bytes: u64) -> String {
    format!("{:.1} MiB", bytes as f64 / (1024.0 * 1024.0))
}
