//! Options and output of the `backup`, `restore` and `rotate-wrapping-key` commands.

use super::{Passphrase, UnsentMessage};
use clap::Args;
use hyperverge_control_base::settings::SettingsArgs;
use hyperverge_control_services::secrets::load_settings;
use std::io::IsTerminal;
use std::path::PathBuf;

/// Arguments for the `backup` command.
#[derive(Debug, Args)]
pub struct BackupArgs {
    #[command(flatten)]
    source: SettingsArgs,
    /// The backup file to write, in SQLite format. Use `-` for standard output.
    file: PathBuf,
    /// Replace FILE if it exists, once the new backup is complete.
    #[arg(long)]
    overwrite: bool,
    #[command(flatten)]
    passphrase: PassphraseArgs,
}

impl BackupArgs {
    /// Returns `true` if the backup is written to standard output, in which case messages must go
    /// to standard error.
    pub fn is_to_stdout(&self) -> bool {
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
    #[command(flatten)]
    passphrase: PassphraseArgs,
}

#[derive(Debug, Args)]
struct PassphraseArgs {
    /// Read the passphrase from the first line of FILE. By default, it is read from
    /// HYPERVERGE_BACKUP_PASSPHRASE, HYPERVERGE_BACKUP_PASSPHRASE_FILE, standard input or a prompt.
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

/// Writes a backup. Returns the text to print.
pub async fn backup(args: BackupArgs) -> anyhow::Result<String> {
    if args.is_to_stdout() && std::io::stdout().is_terminal() {
        anyhow::bail!("standard output is a terminal; redirect it to a file or a program");
    }

    let settings = load_settings(&args.source)?;
    let passphrase = Passphrase::read(args.passphrase.passphrase_file.as_deref(), true)?;
    let made = match args.is_to_stdout() {
        true => super::stream(&settings, &passphrase, &mut std::io::stdout()).await?,
        false => super::create(&settings, &args.file, args.overwrite, &passphrase).await?,
    };

    let holds = match made.dump {
        None => format!("database and keys, {}", size(made.bytes)),
        Some(dump) => {
            format!("keys. They are of no use without the database; dump it now:\n  {dump}")
        }
    };
    Ok(format!(
        "{}: {holds}\nOnly the passphrase opens the keys. Keep it in another place than the backup.\n",
        if args.is_to_stdout() { "standard output".into() } else { args.file.to_string_lossy() }
    ))
}

/// Restores a backup. Returns the text to print.
pub async fn restore(args: RestoreArgs) -> anyhow::Result<String> {
    if args.file.as_os_str() == "-" {
        anyhow::bail!("a backup cannot be restored from standard input; save it as a file first");
    }

    let settings = load_settings(&args.source)?;
    let passphrase = Passphrase::read(args.passphrase.passphrase_file.as_deref(), false)?;
    let restored = super::restore(&settings, &args.file, args.replace, &passphrase).await?;

    let mut text = vec![format!("Restored the backup of {}.", restored.made_at)];
    let kept = |file: &PathBuf| format!("Kept what was there before: {}", file.display());
    text.extend(restored.kept.iter().map(kept));
    let settled = &restored.settled;
    if settled.count > 0 {
        text.push(format!("Not sent, because it waited in the backup ({}):", settled.count));
        text.extend(settled.unsent.iter().map(|one| format!("  {}", line(one))));
        let more = settled.count - settled.unsent.len() as i64;
        if more > 0 {
            text.push(format!("  and {more} more"));
        }
        text.push("Those with a channel are dead letters: resend what is still true.".into());
    }

    if settled.has_old_link_key {
        let advice = "The backup has an old link key. If you have retired it since, agents refuse it: \
            run `keys retire link --force` again.";
        text.push(advice.into());
    }
    text.push("Start the control plane now. Everybody has to sign in again.\n".into());
    Ok(text.join("\n"))
}

/// Replaces the wrapping key. Returns the text to print.
pub async fn rotate_wrapping_key(source: &SettingsArgs) -> anyhow::Result<String> {
    let settings = load_settings(source)?;
    let rotated = super::rotate_wrapping_key(&settings).await?;
    let mut text = rotated.secrets.lines();
    text.push(match &rotated.to_change {
        Some(file) => format!(
            "The new key is in {}. Put it in the place of keys.wrapping (or where \
             HYPERVERGE_KEYS__WRAPPING_FILE points) for every control plane, then delete the file.\n",
            file.display()
        ),
        None => format!(
            "The new key is in {}. Copy it to every other control plane, and make a new backup.\n",
            settings.keys_dir().join("wrapping.key").display()
        ),
    });
    Ok(text.join("\n"))
}

fn line(unsent: &UnsentMessage) -> String {
    let UnsentMessage { kind, subject, destination: to, .. } = unsent;
    match to {
        None => format!("{subject} {kind}: for no channel yet"),
        Some((channel, recipient)) if recipient.is_empty() => {
            format!("{subject} {kind}: for channel {channel}")
        }
        Some((channel, recipient)) => format!("{subject} {kind}: for {recipient} of {channel}"),
    }
}

fn size(bytes: u64) -> String {
    format!("{:.1} MiB", bytes as f64 / (1024.0 * 1024.0))
}
