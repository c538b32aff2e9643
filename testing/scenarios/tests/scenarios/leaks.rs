//! Searches the control plane's responses, files, logs and notifications for canary secrets.

use crate::planted::PLANTED;
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::MonitorRegions;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::search::files_with;
use hyperverge_e2e::{Bed, answers, clock};
use std::time::Duration;

pub(crate) const WITHIN: Duration = Duration::from_secs(60);
const PASSPHRASE: (&str, &str) = ("HYPERVERGE_BACKUP_PASSPHRASE", "for this test only");

/// Waits until all monitors, given as `(name, ID)` pairs, are down and both channels have been
/// notified.
pub(crate) async fn until_notified(bed: &Bed, monitors: &[(String, String)]) -> Result<()> {
    for (name, id) in monitors {
        let failed = |seen: &MonitorRegions| seen.verdict == "down";
        bed.until_regions(id, &format!("{name} is down"), WITHIN, failed).await?;
    }
    // The monitors share a host, so they are grouped into a single notification.
    poll_until("people are notified", WITHIN, async || {
        let (webhooks, mails) = (bed.receiver()?.webhooks()?, bed.receiver()?.emails()?);
        let arrived =
            !webhooks.is_empty() && mails.iter().any(|it| it.subject().contains("[DOWN]"));
        Ok(if arrived { PollStatus::Ready(()) } else { PollStatus::Pending(format!("{mails:?}")) })
    })
    .await
}

/// Fails if the response of any GET endpoint contains one of `secrets`.
pub(crate) async fn search_answers(bed: &Bed, secrets: &[&str]) -> Result<()> {
    for (path, answer) in &answers::record(&bed.client, &clock::timestamp()).await? {
        for secret in secrets {
            ensure!(!answer.to_string().contains(secret), "GET {path}: {answer}");
        }
    }
    Ok(())
}

/// Fails if the control plane's data directory, a backup or a log contains one of `secrets`.
pub(crate) async fn search_files(bed: &Bed, secrets: &[&str]) -> Result<()> {
    let backup = bed.control_plane.database_path().with_file_name("backup").display().to_string();
    bed.control_plane.run_command(&["backup", &backup], &[PASSPHRASE]).await?;

    let folder = bed.control_plane.database_path().parent().context("a folder")?.to_owned();
    let logs = folder.parent().context("a folder")?.join("logs");
    for secret in secrets {
        for (folder, least) in [(&folder, 3), (&logs, 2)] {
            let (files, found) = files_with(folder, secret)?;
            ensure!(files >= least, "only {files} files in {}", folder.display());
            ensure!(found.is_empty(), "{secret} is readable in {found:?}");
        }
    }
    Ok(())
}

/// Fails if any email or webhook body contains the canary.
pub(crate) fn search_notifications(bed: &Bed) -> Result<()> {
    for mail in bed.receiver()?.emails()? {
        ensure!(!format!("{mail:?}").contains(PLANTED), "{mail:?}");
    }
    for webhook in bed.receiver()?.webhooks()? {
        ensure!(!webhook.body.to_string().contains(PLANTED), "{webhook:?}");
    }
    Ok(())
}
