//! Tests creating and editing monitors with real agents.

use anyhow::{Result, ensure};
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_e2e::{Bed, Setup};
use serde_json::{Value, json};
use std::time::Duration;

const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
const WITHIN: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn daily_check_runs_at_once_and_an_edit_keeps_its_outage() -> Result<()> {
    let bed = Bed::raise(Setup { regions: REGIONS.to_vec(), ..Setup::default() }).await?;
    bed.make_channels().await?;
    let monitor = bed.make_monitor("daily", "24h", json!({ "regions": REGIONS })).await?;
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await?;

    bed.target.set_mode(TargetMode::BrokenForAll);
    let path = format!("monitors/{monitor}");
    bed.client.patch::<Value>(&path, &json!({ "timeout": "2s" })).await?;
    let outage =
        bed.until_incident(&monitor, "it is down", WITHIN, |it| it.scope == "global").await?;

    bed.client.patch::<Value>(&path, &json!({ "regions": REGIONS[..2] })).await?;
    let seen = bed.until_regions(&monitor, "two regions", WITHIN, |it| it.items.len() == 2).await?;
    ensure!(seen.verdict != "up", "{seen:?}");
    bed.until_regions(&monitor, "it is down", WITHIN, |it| it.verdict == "down").await?;
    let incidents = bed.incidents_of(&monitor).await?;
    ensure!(incidents.len() == 1, "{incidents:?}");
    ensure!(incidents[0].id == outage.id && incidents[0].state == "open", "{incidents:?}");
    bed.finish().await
}
