//! API helpers shared by the fixtures for several storage formats.

use crate::Bed;
use anyhow::{Result, ensure};
use hyperverge_cli::client::Incident;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::{Value, json};
use std::time::Duration;

pub(super) const WITHIN: Duration = Duration::from_secs(90);

/// Returns the items from a list endpoint.
pub(super) async fn items(bed: &Bed, path: &str) -> Result<Vec<Value>> {
    let mut page: Value = bed.client.get(path).await?;
    Ok(serde_json::from_value(page["items"].take())?)
}

/// Pauses a monitor, which resolves its incident immediately. Changing the target instead would
/// delay the recovery notification until the history is updated.
pub(super) async fn pause(bed: &Bed, name: &str) -> Result<()> {
    let path = format!("monitors/{}", bed.id_of("monitors", name).await?);
    bed.client.patch::<Value>(&path, &json!({ "enabled": false })).await?;
    Ok(())
}

/// Waits until a region reports a check with `outcome`, at or after the RFC 3339 time `since`.
pub(super) async fn until_outcome(
    bed: &Bed,
    monitor_id: &str,
    region: &str,
    since: &str,
    outcome: &str,
) -> Result<()> {
    let path = format!("monitors/{monitor_id}/results?region={region}&from={since}");
    poll_until(&format!("{path} lists the outcome {outcome}"), WITHIN, async || {
        let results = items(bed, &path).await?;
        let is_listed = results.iter().any(|result| result["outcome"] == outcome);
        Ok(if is_listed { PollStatus::Ready(()) } else { PollStatus::Pending(json!(results).to_string()) })
    })
    .await
}

/// Returns the monitor's incident, or an error unless there is exactly one.
pub(super) async fn incident_of(bed: &Bed, name: &str) -> Result<Incident> {
    let mut incidents = bed.incidents_of(&bed.id_of("monitors", name).await?).await?;
    ensure!(incidents.len() == 1, "{name} must have one incident: {incidents:?}");
    Ok(incidents.remove(0))
}

/// Waits until `channel` has accepted exactly the given `kinds` of notification for `incident`,
/// including any sent before the upgrade. Fails immediately on any other notification.
pub(super) async fn until_sent(
    bed: &Bed,
    incident: &str,
    channel: &str,
    kinds: &[&str],
) -> Result<()> {
    let path = format!("deliveries?channel={}", bed.id_of("channels", channel).await?);
    poll_until(&format!("{channel} has got {kinds:?}"), WITHIN, async || {
        let mut deliveries = items(bed, &path).await?;
        deliveries.retain(|one| one["incident_id"] == incident);
        let sent: Vec<_> = deliveries.iter().rev().filter_map(|one| one["kind"].as_str()).collect();
        ensure!(kinds.starts_with(&sent), "{channel} must get {kinds:?}, but got {sent:?}");
        let is_done = sent == kinds && deliveries.iter().all(|one| one["state"] == "delivered");
        Ok(if is_done { PollStatus::Ready(()) } else { PollStatus::Pending(json!(deliveries).to_string()) })
    })
    .await
}
