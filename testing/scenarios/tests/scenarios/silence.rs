//! Tests that missing data is never treated as an outage. A region without agents is `unknown`, and
//! a control plane outage doesn't mark agents as offline.

use anyhow::{Result, ensure};
use hyperverge_cli::client::{MonitorRegions, RegionState};
use hyperverge_e2e::{Testbed, TestbedConfig};
use serde_json::json;
use std::time::Duration;

const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
const KILLED_REGION: &str = "eu-north";
const STOPPED_REGION: &str = "sa-east";
const REGION_COUNT: usize = 5;
const TIMEOUT: Duration = Duration::from_secs(60);
/// Covers three 10-second heartbeats and the shortened grace period, with a margin.
const OFFLINE_TIMEOUT: Duration = Duration::from_secs(120);
/// Length of the control plane outage. This exceeds the 30 seconds after which an agent counts as
/// offline.
const DOWNTIME: Duration = Duration::from_secs(35);
/// How long to watch for incidents. This exceeds the 30-second offline threshold plus the 5-second
/// grace period.
const OBSERVATION_PERIOD: Duration = Duration::from_secs(40);

#[tokio::test(flavor = "multi_thread")]
async fn offline_region_shows_unknown_state_and_sends_no_monitor_alert() -> Result<()> {
    let regions = [KILLED_REGION, STOPPED_REGION].into_iter().chain(REGIONS).collect();
    let control_plane_env = vec![("HYPERVERGE_LIVENESS__GRACE", "5s")];
    let mut testbed =
        Testbed::start(TestbedConfig { regions, control_plane_env, ..TestbedConfig::default() })
            .await?;
    testbed.create_channels().await?;
    let spec = json!({ "policy": { "stale_after": "5s" } });
    let monitor = testbed.create_monitor("checkout", "1s", spec).await?;
    testbed.wait_until_up(&monitor, REGION_COUNT, TIMEOUT).await?;

    // One agent crashes and another shuts down cleanly. Neither event implies anything about the
    // target.
    testbed.agent(KILLED_REGION)?.kill().await?;
    ensure!(testbed.agent(STOPPED_REGION)?.terminate().await?, "the agent had to be killed");
    let is_offline =
        |item: &RegionState| [KILLED_REGION, STOPPED_REGION].contains(&item.region.as_str());
    let is_expected = |regions: &MonitorRegions| {
        let state = |item: &RegionState| if is_offline(item) { "unknown" } else { "up" };
        regions.verdict == "up" && regions.items.iter().all(|item| item.state == state(item))
    };
    let description = "the silent regions are unknown, the others and the verdict up";
    testbed.wait_for_regions(&monitor, description, OFFLINE_TIMEOUT, is_expected).await?;

    // The states must not change, even well after the agents are marked offline.
    testbed.wait_for_results(&monitor, &REGIONS, OBSERVATION_PERIOD, OFFLINE_TIMEOUT).await?;
    let state = testbed.client.monitor_regions(&monitor).await?;
    ensure!(is_expected(&state) && state.scope.is_none(), "{state:?}");
    ensure!(testbed.monitor_incidents(&monitor).await?.is_empty(), "an incident about the monitor");
    ensure_no_monitor_alerts(&testbed)?;

    testbed.agent(KILLED_REGION)?.start()?;
    testbed.agent(STOPPED_REGION)?.start()?;
    testbed.wait_until_up(&monitor, REGION_COUNT, OFFLINE_TIMEOUT).await?;
    ensure_no_monitor_alerts(&testbed)?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn control_plane_outage_does_not_mark_agents_offline() -> Result<()> {
    let setup = TestbedConfig {
        regions: REGIONS.to_vec(),
        control_plane_env: vec![("HYPERVERGE_LIVENESS__GRACE", "20s")],
        ..TestbedConfig::default()
    };
    let mut testbed = Testbed::start(setup).await?;
    testbed.create_channels().await?;
    let spec = json!({ "regions": REGIONS, "policy": { "stale_after": "5s" } });
    let monitor = testbed.create_monitor("checkout", "1s", spec).await?;
    testbed.wait_until_up(&monitor, REGIONS.len(), TIMEOUT).await?;

    testbed.control_plane.kill().await?;
    // Keep the control plane down for longer than the agents' offline threshold.
    tokio::time::sleep(DOWNTIME).await;
    testbed.control_plane.start().await?;
    testbed.wait_for_results(&monitor, &REGIONS, OBSERVATION_PERIOD, OFFLINE_TIMEOUT).await?;
    testbed.wait_until_up(&monitor, REGIONS.len(), TIMEOUT).await?;

    let agents = testbed.client.agents().await?;
    ensure!(agents.len() == REGIONS.len(), "{agents:?}");
    ensure!(agents.iter().all(|agent| agent.lost_at.is_none()), "an agent is lost: {agents:?}");
    let incidents = testbed.client.incidents().await?;
    ensure!(incidents.is_empty(), "our own absence made an incident: {incidents:?}");
    ensure!(testbed.receiver()?.messages()?.is_empty(), "our own absence paged somebody");
    testbed.finish().await
}

fn ensure_no_monitor_alerts(testbed: &Testbed) -> Result<()> {
    for webhook in testbed.receiver()?.webhooks()? {
        ensure!(webhook.body["data"]["subject"]["kind"] != "monitor", "{webhook:?}");
    }
    for email in testbed.receiver()?.emails()? {
        ensure!(!email.subject().contains("checkout"), "{email:?}");
    }
    Ok(())
}
