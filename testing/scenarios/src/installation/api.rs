//! API helpers shared by the fixtures for several storage formats.

use crate::Testbed;
use anyhow::{Result, ensure};
use hyperverge_cli::client::Incident;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::{Value, json};
use std::time::Duration;

pub(super) const TIMEOUT: Duration = Duration::from_secs(90);

/// Returns the items from a list endpoint.
pub(super) async fn list_items(testbed: &Testbed, path: &str) -> Result<Vec<Value>> {
    let mut page: Value = testbed.client.get(path).await?;
    Ok(serde_json::from_value(page["items"].take())?)
}

/// Pauses a monitor, which resolves its incident immediately. Changing the target instead would
/// delay the recovery notification until the history is updated.
pub(super) async fn pause_monitor(testbed: &Testbed, name: &str) -> Result<()> {
    let path = format!("monitors/{}", testbed.find_id("monitors", name).await?);
    testbed.client.patch::<Value>(&path, &json!({ "enabled": false })).await?;
    Ok(())
}

/// Waits until a region reports a check with `outcome`, at or after the RFC 3339 time `since`.
pub(super) async fn wait_for_outcome(
    testbed: &Testbed,
    monitor_id: &str,
    region: &str,
    since: &str,
    outcome: &str,
) -> Result<()> {
    let path = format!("monitors/{monitor_id}/results?region={region}&from={since}");
    poll_until(&format!("{path} lists the outcome {outcome}"), TIMEOUT, async || {
        let results = list_items(testbed, &path).await?;
        let is_listed = results.iter().any(|result| result["outcome"] == outcome);
        Ok(if is_listed {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(json!(results).to_string())
        })
    })
    .await
}

/// Returns the monitor's incident, or an error unless there is exactly one.
pub(super) async fn single_incident(testbed: &Testbed, name: &str) -> Result<Incident> {
    let mut incidents =
        testbed.monitor_incidents(&testbed.find_id("monitors", name).await?).await?;
    ensure!(incidents.len() == 1, "{name} must have one incident: {incidents:?}");
    Ok(incidents.remove(0))
}

/// Waits until `channel` has accepted exactly the given `kinds` of notification for `incident`,
/// including any sent before the upgrade. Fails immediately on any other notification.
pub(super) async fn wait_for_deliveries(
    testbed: &Testbed,
    incident: &str,
    channel: &str,
    kinds: &[&str],
) -> Result<()> {
    let path = format!("deliveries?channel={}", testbed.find_id("channels", channel).await?);
    poll_until(&format!("{channel} has got {kinds:?}"), TIMEOUT, async || {
        let mut deliveries = list_items(testbed, &path).await?;
        deliveries.retain(|delivery| delivery["incident_id"] == incident);
        let sent_kinds: Vec<_> =
            deliveries.iter().rev().filter_map(|delivery| delivery["kind"].as_str()).collect();
        ensure!(
            kinds.starts_with(&sent_kinds),
            "{channel} must get {kinds:?}, but got {sent_kinds:?}"
        );
        let is_done = sent_kinds == kinds
            && deliveries.iter().all(|delivery| delivery["state"] == "delivered");
        Ok(if is_done {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(json!(deliveries).to_string())
        })
    })
    .await
}
