//! Tests the extra checks that confirm a failure, using a one-minute interval. The first failed
//! check must lead to a confirmed outage. A failure in only one region must remain a local
//! incident.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::{Database, RegionConfirmation};
use hyperverge_e2e::{Testbed, TestbedConfig};
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;
use uuid::Uuid;

const REGIONS: [&str; 3] = ["ap-south", "eu-west", "us-east"];
/// Long enough for every region to run two scheduled checks.
const TIMEOUT: Duration = Duration::from_secs(150);

/// Starts a testbed with a monitor that each region checks once a minute, and waits until it is up.
async fn start_with_monitor() -> Result<(Testbed, String)> {
    let testbed =
        Testbed::start(TestbedConfig { regions: REGIONS.to_vec(), ..TestbedConfig::default() })
            .await?;
    testbed.create_channels().await?;
    let monitor = testbed.create_monitor("checkout", "60s", json!({ "regions": REGIONS })).await?;
    testbed.wait_until_up(&monitor, REGIONS.len(), TIMEOUT).await?;
    Ok((testbed, monitor))
}

/// Waits until all of the monitor's confirmation checks have finished, and returns the results by
/// region.
async fn wait_for_confirmations(
    database: &Database,
    monitor: Uuid,
) -> Result<Vec<RegionConfirmation>> {
    poll_until("a burst is settled", TIMEOUT, async || {
        let requests = database.region_confirmations(monitor).await?;
        let is_finished =
            !requests.is_empty() && requests.iter().all(|request| request.outcome.is_some());
        Ok(if is_finished {
            PollStatus::Ready(requests)
        } else {
            PollStatus::Pending(format!("{requests:?}"))
        })
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn first_failed_check_triggers_outage_confirmation() -> Result<()> {
    let (testbed, monitor) = start_with_monitor().await?;
    let database = Database::open(&testbed.control_plane.database_path()).await?;
    testbed.target.set_mode(TargetMode::BrokenForAll);
    let is_down = |incident: &hyperverge_cli::client::Incident| incident.verdict == "down";
    let incident =
        testbed.wait_for_incident(&monitor, "a quorum has it down", TIMEOUT, is_down).await?;
    testbed.wait_for_notifications(&incident.id.to_string(), &["opened"], TIMEOUT).await?;

    let monitor = monitor.parse()?;
    let requests = wait_for_confirmations(&database, monitor).await?;
    let regions: Vec<_> = requests.iter().map(|request| request.region.as_str()).collect();
    ensure!(regions == REGIONS, "one burst, and each region asked once: {requests:?}");
    ensure!(requests.iter().all(|order| order.sent && order.failures == 2), "{requests:?}");

    // Verify that the extra confirmation checks detected the outage: the monitor must have gone
    // down before any region failed two scheduled checks.
    let down_at = database.first_down_at(incident.id).await?.context("an event that says down")?;
    let mut scheduled_failures: BTreeMap<String, usize> = BTreeMap::new();
    let mut confirmation_failures: BTreeMap<String, usize> = BTreeMap::new();
    for check in database.checks(monitor).await? {
        if check.failed && check.received_at <= down_at {
            let counts = if check.confirmation_id.is_nil() {
                &mut scheduled_failures
            } else {
                &mut confirmation_failures
            };
            *counts.entry(check.region).or_default() += 1;
        }
    }
    ensure!(
        scheduled_failures.values().all(|slots| *slots == 1),
        "slots decided: {scheduled_failures:?}"
    );
    ensure!(
        confirmation_failures.len() >= 2,
        "a quorum of two was confirmed: {confirmation_failures:?}, {scheduled_failures:?}"
    );

    let checks = database.checks(monitor).await?;
    for region in REGIONS {
        let confirmations =
            checks.iter().filter(|check| check.region == region && !check.confirmation_id.is_nil());
        let indices: Vec<_> =
            confirmations.map(|check| (check.confirmation_id, check.index, check.failed)).collect();
        let confirmation_id = requests[0].confirmation_id;
        ensure!(
            indices == [(confirmation_id, 1, true), (confirmation_id, 2, true)],
            "{region}: {indices:?}"
        );
    }
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn failure_in_one_region_opens_incident_without_alerting() -> Result<()> {
    let (testbed, monitor) = start_with_monitor().await?;
    let database = Database::open(&testbed.control_plane.database_path()).await?;
    testbed.target.set_mode(TargetMode::BrokenFor(REGIONS[0].to_owned()));
    let is_local = |incident: &hyperverge_cli::client::Incident| incident.scope == "local";
    let incident = testbed.wait_for_incident(&monitor, "it is local", TIMEOUT, is_local).await?;

    let requests = wait_for_confirmations(&database, monitor.parse()?).await?;
    let results: Vec<_> = requests
        .iter()
        .map(|request| (request.region.as_str(), request.failures, request.successes))
        .collect();
    let expected = [(REGIONS[0], 2, 0), (REGIONS[1], 0, 1), (REGIONS[2], 0, 1)];
    ensure!(results == expected, "one burst, in which the others see it well: {requests:?}");
    let state = testbed.client.monitor_regions(&monitor).await?;
    ensure!(state.verdict == "up", "{state:?}");

    // Wait for all notification decisions before checking that nothing was sent.
    poll_until("no page waits to be sent", TIMEOUT, async || {
        let pending_count = database.count_pending_notifications().await?;
        Ok(if pending_count == 0 {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("{pending_count} wait"))
        })
    })
    .await?;
    let deliveries = database.deliveries().await?;
    ensure!(deliveries.is_empty(), "about {}: {deliveries:?}", incident.id);
    ensure!(testbed.receiver()?.messages()?.is_empty(), "somebody was told of one region alone");
    testbed.finish().await
}
