//! Searches the control plane's responses, files, logs and notifications for canary secrets.

use crate::planted::CANARY;
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::MonitorRegions;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::search::find_files_containing;
use hyperverge_e2e::{Testbed, api_snapshot, clock};
use std::time::Duration;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);
const PASSPHRASE: (&str, &str) = ("HYPERVERGE_BACKUP_PASSPHRASE", "for this test only");

/// Waits until all monitors, given as `(name, ID)` pairs, are down and both channels have been
/// notified.
pub(crate) async fn wait_for_alerts(
    testbed: &Testbed,
    monitors: &[(String, String)],
) -> Result<()> {
    for (name, id) in monitors {
        let is_down = |state: &MonitorRegions| state.verdict == "down";
        testbed.wait_for_regions(id, &format!("{name} is down"), TIMEOUT, is_down).await?;
    }
    // The monitors share a host, so they are grouped into a single notification.
    poll_until("people are notified", TIMEOUT, async || {
        let webhooks = testbed.receiver()?.webhooks()?;
        let emails = testbed.receiver()?.emails()?;
        let is_notified =
            !webhooks.is_empty() && emails.iter().any(|email| email.subject().contains("[DOWN]"));
        Ok(if is_notified {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("{emails:?}"))
        })
    })
    .await
}

/// Fails if the response of any GET endpoint contains one of `secrets`.
pub(crate) async fn ensure_no_api_leaks(testbed: &Testbed, secrets: &[&str]) -> Result<()> {
    let mut responses = api_snapshot::record(&testbed.client, &clock::timestamp()).await?;
    let readiness = testbed.client.get(api_snapshot::READINESS_PATH).await?;
    responses.insert(api_snapshot::READINESS_PATH.to_owned(), readiness);
    for (path, response) in &responses {
        for secret in secrets {
            ensure!(!response.to_string().contains(secret), "GET {path}: {response}");
        }
    }
    Ok(())
}

/// Fails if the control plane's data directory, a backup or a log contains one of `secrets`.
pub(crate) async fn ensure_no_file_leaks(testbed: &Testbed, secrets: &[&str]) -> Result<()> {
    let backup =
        testbed.control_plane.database_path().with_file_name("backup").display().to_string();
    testbed.control_plane.run_command(&["backup", &backup], &[PASSPHRASE]).await?;

    let dir = testbed.control_plane.database_path().parent().context("a folder")?.to_owned();
    let logs = dir.parent().context("a folder")?.join("logs");
    for secret in secrets {
        for (dir, min_files) in [(&dir, 3), (&logs, 2)] {
            let (file_count, leaks) = find_files_containing(dir, secret)?;
            ensure!(file_count >= min_files, "only {file_count} files in {}", dir.display());
            ensure!(leaks.is_empty(), "{secret} is readable in {leaks:?}");
        }
    }
    Ok(())
}

/// Fails if any email or webhook body contains the canary.
pub(crate) fn ensure_no_notification_leaks(testbed: &Testbed) -> Result<()> {
    for email in testbed.receiver()?.emails()? {
        ensure!(!format!("{email:?}").contains(CANARY), "{email:?}");
    }
    for webhook in testbed.receiver()?.webhooks()? {
        ensure!(!webhook.body.to_string().contains(CANARY), "{webhook:?}");
    }
    Ok(())
}
