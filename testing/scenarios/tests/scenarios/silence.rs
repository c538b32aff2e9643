//! Tests that missing data is never treated as an outage. A region without agents is `unknown`, and
//! a control plane outage doesn't mark agents as offline.

use anyhow::{Result, ensure};
use hyperverge_cli::client::{MonitorRegions, RegionState};
use hyperverge_e2e::{Bed, Setup};
use serde_json::json;
use std::time::Duration;

const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
const KILLED: &str = "eu-north";
const STOPPED: &str = "sa-east";
const ALL: usize = 5;
const WITHIN: Duration = Duration::from_secs(60);
/// Covers three 10-second heartbeats and the shortened grace period, with a margin.
const LOST_WITHIN: Duration = Duration::from_secs(120);
/// Length of the control plane outage. This exceeds the 30 seconds after which an agent counts as
/// offline.
const AWAY: Duration = Duration::from_secs(35);
/// How long to watch for incidents. This exceeds the 30-second offline threshold plus the 5-second
/// grace period.
const PATIENCE: Duration = Duration::from_secs(40);

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_region_is_unknown_and_pages_nobody_about_monitors() -> Result<()> {
    let regions = [KILLED, STOPPED].into_iter().chain(REGIONS).collect();
    let control_plane_env = vec![("HYPERVERGE_LIVENESS__GRACE", "5s")];
    let mut bed = Bed::raise(Setup { regions, control_plane_env, ..Setup::default() }).await?;
    bed.make_channels().await?;
    let spec = json!({ "policy": { "stale_after": "5s" } });
    let monitor = bed.make_monitor("checkout", "1s", spec).await?;
    bed.until_up(&monitor, ALL, WITHIN).await?;

    // One agent crashes and another shuts down cleanly. Neither event implies anything about the
    // target.
    bed.agent(KILLED)?.kill().await?;
    ensure!(bed.agent(STOPPED)?.terminate().await?, "the agent had to be killed");
    let silent = |item: &RegionState| [KILLED, STOPPED].contains(&item.region.as_str());
    let as_it_should = |seen: &MonitorRegions| {
        let state = |item: &RegionState| if silent(item) { "unknown" } else { "up" };
        seen.verdict == "up" && seen.items.iter().all(|item| item.state == state(item))
    };
    let what = "the silent regions are unknown, the others and the verdict up";
    bed.until_regions(&monitor, what, LOST_WITHIN, as_it_should).await?;

    // The states must not change, even well after the agents are marked offline.
    bed.until_reported_for(&monitor, &REGIONS, PATIENCE, LOST_WITHIN).await?;
    let seen = bed.client.monitor_regions(&monitor).await?;
    ensure!(as_it_should(&seen) && seen.scope.is_none(), "{seen:?}");
    ensure!(bed.incidents_of(&monitor).await?.is_empty(), "an incident about the monitor");
    nobody_was_told_about_monitors(&bed)?;

    bed.agent(KILLED)?.start()?;
    bed.agent(STOPPED)?.start()?;
    bed.until_up(&monitor, ALL, LOST_WITHIN).await?;
    nobody_was_told_about_monitors(&bed)?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_control_plane_that_was_away_finds_nobody_lost() -> Result<()> {
    let setup = Setup {
        regions: REGIONS.to_vec(),
        control_plane_env: vec![("HYPERVERGE_LIVENESS__GRACE", "20s")],
        ..Setup::default()
    };
    let mut bed = Bed::raise(setup).await?;
    bed.make_channels().await?;
    let spec = json!({ "regions": REGIONS, "policy": { "stale_after": "5s" } });
    let monitor = bed.make_monitor("checkout", "1s", spec).await?;
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await?;

    bed.control_plane.kill().await?;
    // Keep the control plane down for longer than the agents' offline threshold.
    tokio::time::sleep(AWAY).await;
    bed.control_plane.start().await?;
    bed.until_reported_for(&monitor, &REGIONS, PATIENCE, LOST_WITHIN).await?;
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await?;

    let agents = bed.client.agents().await?;
    ensure!(agents.len() == REGIONS.len(), "{agents:?}");
    ensure!(agents.iter().all(|agent| agent.lost_at.is_none()), "an agent is lost: {agents:?}");
    let incidents = bed.client.incidents().await?;
    ensure!(incidents.is_empty(), "our own absence made an incident: {incidents:?}");
    ensure!(bed.receiver()?.arrivals()?.is_empty(), "our own absence paged somebody");
    bed.finish().await
}

fn nobody_was_told_about_monitors(bed: &Bed) -> Result<()> {
    for webhook in bed.receiver()?.webhooks()? {
        ensure!(webhook.body["data"]["subject"]["kind"] != "monitor", "{webhook:?}");
    }
    for email in bed.receiver()?.emails()? {
        ensure!(!email.subject().contains("checkout"), "{email:?}");
    }
    Ok(())
}
