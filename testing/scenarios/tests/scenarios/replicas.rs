//! Kills one of several split-role replicas on PostgreSQL during an outage. The incident and its
//! notifications must be the same as with a single process.

use anyhow::{Result, ensure};
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_e2e::{Deployment, Testbed, TestbedConfig};
use serde_json::json;
use std::time::Duration;

const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
const TIMEOUT: Duration = Duration::from_secs(60);
const REPORTING_PERIOD: Duration = Duration::from_secs(3);
/// Allows for the killed gateway's sessions to time out before its agents reconnect to the other
/// gateway.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::test(flavor = "multi_thread")]
async fn incident_resolves_after_replica_is_killed() -> Result<()> {
    let setup = TestbedConfig {
        regions: REGIONS.to_vec(),
        deployment: Deployment::SplitRoles,
        ..TestbedConfig::default()
    };
    let mut testbed = Testbed::start(setup).await?;
    testbed.create_channels().await?;
    let monitor = testbed.create_monitor("checkout", "1s", json!({ "regions": REGIONS })).await?;
    testbed.wait_until_up(&monitor, REGIONS.len(), TIMEOUT).await?;

    testbed.target.set_mode(TargetMode::BrokenForAll);
    let incident = testbed
        .wait_for_incident(&monitor, "it is down", TIMEOUT, |incident| incident.verdict == "down")
        .await?;
    testbed.wait_for_notifications(&incident.id.to_string(), &["opened"], TIMEOUT).await?;

    testbed.gateways[0].kill().await?;
    testbed.target.set_mode(TargetMode::Healthy);
    let resolved_incident = testbed
        .wait_for_incident(&monitor, "it is resolved", FAILOVER_TIMEOUT, |incident| {
            incident.state == "resolved"
        })
        .await?;
    ensure!(resolved_incident.id == incident.id, "{resolved_incident:?}");
    testbed
        .wait_for_notifications(&incident.id.to_string(), &["opened", "resolved"], TIMEOUT)
        .await?;
    testbed.wait_until_up(&monitor, REGIONS.len(), FAILOVER_TIMEOUT).await?;
    ensure!(testbed.monitor_incidents(&monitor).await?.len() == 1, "one trouble, one incident");

    testbed.gateways[0].start().await?;
    testbed.wait_for_results(&monitor, &REGIONS, REPORTING_PERIOD, TIMEOUT).await?;
    testbed.finish().await
}
