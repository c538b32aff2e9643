//! Tests creating and editing monitors with real agents.

use anyhow::{Result, ensure};
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_e2e::{Testbed, TestbedConfig};
use serde_json::{Value, json};
use std::time::Duration;

const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn daily_monitor_runs_immediately_and_keeps_incident_after_edit() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { regions: REGIONS.to_vec(), ..TestbedConfig::default() })
            .await?;
    testbed.create_channels().await?;
    let monitor = testbed.create_monitor("daily", "24h", json!({ "regions": REGIONS })).await?;
    testbed.wait_until_up(&monitor, REGIONS.len(), TIMEOUT).await?;

    testbed.target.set_mode(TargetMode::BrokenForAll);
    let path = format!("monitors/{monitor}");
    testbed.client.patch::<Value>(&path, &json!({ "timeout": "2s" })).await?;
    let outage = testbed
        .wait_for_incident(&monitor, "it is down", TIMEOUT, |incident| incident.scope == "global")
        .await?;

    testbed.client.patch::<Value>(&path, &json!({ "regions": REGIONS[..2] })).await?;
    let state = testbed
        .wait_for_regions(&monitor, "two regions", TIMEOUT, |state| state.items.len() == 2)
        .await?;
    ensure!(state.verdict != "up", "{state:?}");
    testbed
        .wait_for_regions(&monitor, "it is down", TIMEOUT, |state| state.verdict == "down")
        .await?;
    let incidents = testbed.monitor_incidents(&monitor).await?;
    ensure!(incidents.len() == 1, "{incidents:?}");
    ensure!(incidents[0].id == outage.id && incidents[0].state == "open", "{incidents:?}");
    testbed.finish().await
}
