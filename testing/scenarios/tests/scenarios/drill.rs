//! Tests that no results are lost during a control plane outage, because agents keep checking and
//! deliver their backlog afterwards.

use anyhow::{Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::Database;
use hyperverge_e2e::{Testbed, TestbedConfig, consistency};
use serde_json::json;
use std::time::Duration;

const REGIONS: [&str; 2] = ["eu-west", "us-east"];
const TIMEOUT: Duration = Duration::from_secs(60);
const DOWNTIME: Duration = Duration::from_secs(15);
const REPORTING_PERIOD: Duration = Duration::from_secs(5);
/// How long agents have to reconnect. This is less than the 30 seconds of three missed heartbeats,
/// because the restarted control plane tells agents that their connection is gone.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(20);

#[tokio::test(flavor = "multi_thread")]
async fn backlog_is_delivered_after_control_plane_outage() -> Result<()> {
    let mut testbed =
        Testbed::start(TestbedConfig { regions: REGIONS.to_vec(), ..TestbedConfig::default() })
            .await?;
    testbed.create_channels().await?;
    let monitor = testbed.create_monitor("checkout", "1s", json!({ "regions": REGIONS })).await?;
    testbed.wait_until_up(&monitor, REGIONS.len(), TIMEOUT).await?;

    testbed.control_plane.kill().await?;
    // Sleep for a fixed time to simulate a control plane outage. There is no event to wait for.
    tokio::time::sleep(DOWNTIME).await;
    testbed.control_plane.start().await?;
    testbed.wait_for_results(&monitor, &REGIONS, REPORTING_PERIOD, RECONNECT_TIMEOUT).await?;

    // Wait for enough stored results to cover the outage. Agents send old results first after
    // reconnecting, so a region that is reporting may not have caught up yet.
    let database = Database::open(&testbed.control_plane.database_path()).await?;
    let min_slots = usize::try_from(DOWNTIME.as_secs())?;
    poll_until("more slots are stored than the absence had", TIMEOUT, async || {
        let slots = database.slot_counts().await?;
        let caught_up_regions = slots.values().filter(|slots| slots.len() > min_slots).count();
        Ok(if caught_up_regions == REGIONS.len() {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("{slots:?}"))
        })
    })
    .await?;

    consistency::wait_for_no_gaps(&database, REGIONS.len(), TIMEOUT).await?;
    let missed_slots = database.missed_slots().await?;
    ensure!(
        missed_slots.is_empty(),
        "the agents ran all the time, yet slots were missed: {missed_slots:?}"
    );
    consistency::verify_acknowledged_results(&testbed, database.slot_counts()).await?;
    consistency::verify_batch_numbers(&database).await?;
    drop(database);
    testbed.finish().await
}
