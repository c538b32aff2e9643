//! Simulates the demo's `backup` cron job by sending heartbeat pings.
//!
//! The first run fails, so that the console shows a real incident and its notifications.

use super::screen::print_line;
use crate::client::{Client, http_client};
use anyhow::{Context, Result};
use hyperverge_api_types::Heartbeat;
use std::time::Duration;

/// Ping interval, which matches the `backup` monitor's `interval` in `shop.yaml`.
const PING_INTERVAL: Duration = Duration::from_secs(30);

/// Reports one failed run, then reports successful runs in the background until the demo exits.
pub(super) async fn start(client: &Client) -> Result<()> {
    let job: Heartbeat = client.get("monitors/backup/heartbeat").await?;
    let url = job.url.context("the job has no address")?;
    let http = http_client(&url, PING_INTERVAL)?;
    let failure = http.post(format!("{url}/1")).body("The demo lets the first run fail.\n");
    failure.send().await?.error_for_status().context("reporting for the job")?;
    print_line(
        "The job `backup` fails its first run on purpose, and the channel `team-chat` is notified",
    );

    tokio::spawn(async move {
        loop {
            tokio::time::sleep(PING_INTERVAL).await;
            // Ignore errors. If the user deletes the monitor or rotates its key, the console shows
            // the effect.
            http.post(&url).body("The demo lets this run succeed.\n").send().await.ok();
        }
    });
    Ok(())
}
