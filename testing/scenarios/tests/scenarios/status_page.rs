//! Tests that status pages stay available while the database is down.
//!
//! `make campaign NAME=status-pages` extends the outage to an hour.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::clock::wall;
use hyperverge_e2e::failover::PostgresPair;
use hyperverge_e2e::{Bed, Setup, say};
use jiff::Timestamp;
use serde_json::{Value, json};
use std::time::Duration;

const REGION: &str = "eu-west";
const WITHIN: Duration = Duration::from_secs(60);
/// Default length of the database outage. This exceeds the time for which pages are cached.
const STOPPED_SECONDS: &str = "20";
const EVERY: Duration = Duration::from_millis(200);

#[tokio::test(flavor = "multi_thread")]
async fn a_status_page_is_there_while_the_database_is_stopped() -> Result<()> {
    let seconds =
        std::env::var("HYPERVERGE_TEST_SECONDS").unwrap_or_else(|_| STOPPED_SECONDS.to_owned());
    let stopped_for = Duration::from_secs(seconds.parse().context("HYPERVERGE_TEST_SECONDS")?);
    let mut servers = PostgresPair::start().await?;
    let database = Some(servers.urls());
    let bed = Bed::raise(Setup { regions: vec![REGION], database, ..Setup::default() }).await?;
    let monitor = bed.make_monitor("shop", "1s", json!({ "notify": [] })).await?;
    bed.until_up(&monitor, 1, WITHIN).await?;

    let part = json!({ "name": "Shop", "monitors": ["shop"] });
    let page = json!({ "name": "acme", "title": "Acme", "published": true,
        "groups": [{ "name": "All", "parts": [part] }] });
    bed.client.post::<Value>("status-pages", &page).await?;
    let url = format!("{}/status/acme", bed.control_plane.url());
    poll_until("the page says that all is up", WITHIN, async || {
        Ok(match reqwest::get(&url).await?.text().await? {
            text if text.contains("Everything is up") => PollStatus::Ready(()),
            text => PollStatus::Pending(text),
        })
    })
    .await?;

    servers.crash_primary().await?;
    let stopped_at = wall();
    let (mut seen, mut every) = (0, tokio::time::interval(EVERY));
    while wall() < stopped_at + stopped_for {
        every.tick().await;
        let answer = reqwest::get(&url).await?;
        ensure!(answer.status() == 200, "{} after {}", answer.status(), wall() - stopped_at);
        let text = answer.text().await?;
        ensure!(text.contains("Everything is up"), "{text}");
        ensure!(data_of(&text)? <= stopped_at, "it claims to know the present: {text}");
        seen += 1;
    }
    say(&format!("{seen} visitors saw the page within {seconds} s"));

    servers.restart_primary().await?;
    poll_until("the page has new data", WITHIN, async || {
        let data = data_of(&reqwest::get(&url).await?.text().await?)?;
        Ok(if data > stopped_at + stopped_for {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(data.to_string())
        })
    })
    .await?;
    bed.finish_after_faults().await
}

/// Extracts the "As of" timestamp from a status page.
fn data_of(page: &str) -> Result<Timestamp> {
    let after = page.split("As of <time datetime=\"").nth(1).context("no time")?;
    Ok(after.split('"').next().unwrap_or_default().parse()?)
}
