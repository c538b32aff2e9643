//! A flapping incident, and an outage that continues after the upgrade.

use super::teams::{TEAM, TEAM_CHANNEL};
use crate::installation::api::{
    TIMEOUT, list_items, pause_monitor, wait_for_deliveries, wait_for_outcome,
};
use crate::installation::format_2::string_field;
use crate::installation::format_3::LAST_STEP_CHANNEL;
use crate::installation::{RECORDED_TARGET_IP, REGIONS, Recording};
use crate::{Testbed, WEBHOOK_CHANNEL, clock, targets};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::Incident;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

const FLAPPING_MONITOR: &str = "suggestions";
const FAILING_MONITOR: &str = "indexer";
/// A closed port that the upgraded agents are allowed to check, unlike the other recorded targets.
const FAILING_TARGET: &str = "127.0.0.1:1";
/// How long the upgraded agents report failures before the test looks for notifications.
const OBSERVATION_PERIOD: Duration = Duration::from_secs(10);

pub(super) async fn create(testbed: &Testbed) -> Result<()> {
    create_flapping_incident(testbed).await?;
    let spec = json!({ "kind": "tcp", "target": FAILING_TARGET });
    let monitor_id = create_team_monitor(testbed, FAILING_MONITOR, spec).await?;
    wait_for_alert(testbed, &monitor_id).await.map(drop)
}

/// Causes two outages. The second incident stays open while the monitor settles.
async fn create_flapping_incident(testbed: &Testbed) -> Result<()> {
    static IS_UP: AtomicBool = AtomicBool::new(false);
    let address = targets::start_tcp_server(RECORDED_TARGET_IP, |_| {
        let status = if IS_UP.load(SeqCst) { "200 OK" } else { "503 Service Unavailable" };
        format!("HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
    })?;
    let spec = json!({ "target": format!("http://{address}/") });
    let monitor_id = create_team_monitor(testbed, FLAPPING_MONITOR, spec).await?;

    let incident_id = wait_for_alert(testbed, &monitor_id).await?;
    IS_UP.store(true, SeqCst);
    wait_for_deliveries(testbed, &incident_id, TEAM_CHANNEL, &["opened", "resolved"]).await?;

    IS_UP.store(false, SeqCst);
    wait_for_alert(testbed, &monitor_id).await?;
    IS_UP.store(true, SeqCst);
    let is_flapping = |incident: &Incident| incident.flapping.is_some();
    testbed.wait_for_incident(&monitor_id, "the monitor is flapping", TIMEOUT, is_flapping).await?;
    testbed.wait_until_up(&monitor_id, REGIONS.len(), TIMEOUT).await
}

/// Creates a monitor that alerts through the team's route, and returns its ID.
async fn create_team_monitor(testbed: &Testbed, name: &str, mut spec: Value) -> Result<String> {
    spec["regions"] = json!(REGIONS);
    spec["labels"] = json!({ "team": TEAM });
    spec["notify"] = json!([]);
    testbed.create_monitor(name, "2s", spec).await
}

/// Waits until the monitor is down and the team has been alerted. Returns the incident's ID.
async fn wait_for_alert(testbed: &Testbed, monitor_id: &str) -> Result<String> {
    let is_down = |incident: &Incident| incident.verdict == "down" && incident.state == "open";
    let incident =
        testbed.wait_for_incident(monitor_id, "the monitor is down", TIMEOUT, is_down).await?;
    let incident_id = incident.id.to_string();
    wait_for_deliveries(testbed, &incident_id, TEAM_CHANNEL, &["opened"]).await?;
    Ok(incident_id)
}

/// Checks that every monitor incident that was open in the recording keeps its state and sends no
/// notification because of the upgrade.
///
/// Call this once the upgraded agents are running, and before editing the failing monitors.
pub async fn check_open_incidents_stay_silent(
    testbed: &Testbed,
    recording: &Recording,
) -> Result<()> {
    let monitor_id = testbed.find_id("monitors", FAILING_MONITOR).await?;
    let since = clock::timestamp();
    for region in REGIONS {
        wait_for_outcome(testbed, &monitor_id, region, &since, "fail").await?;
    }
    testbed.wait_for_results(&monitor_id, &REGIONS, OBSERVATION_PERIOD, TIMEOUT).await?;

    let new_deliveries = unexpected_deliveries(testbed, recording).await?;
    let mut incidents = recorded_items(recording, "incidents")?.to_vec();
    incidents.retain(|incident| {
        incident["state"] != "resolved" && incident["subject"]["kind"] == "monitor"
    });
    ensure!(!incidents.is_empty(), "the recording should contain open incidents");
    for recorded in incidents {
        let id = string_field(&recorded, "id")?;
        let incident: Value = testbed.client.get(&format!("incidents/{id}")).await?;
        ensure!(incident["state"] == recorded["state"], "the upgrade changed {incident}");
        let delivery = new_deliveries.iter().find(|delivery| delivery["incident_id"] == id);
        ensure!(delivery.is_none(), "the upgrade sent {delivery:?} for {incident}");
    }
    Ok(())
}

/// Returns the deliveries since the recording, without two alerts that aren't caused by the upgrade.
async fn unexpected_deliveries(testbed: &Testbed, recording: &Recording) -> Result<Vec<Value>> {
    let recorded_deliveries = recorded_items(recording, "deliveries")?;
    let mut deliveries = list_items(testbed, "deliveries?limit=200").await?;
    deliveries.retain(|delivery| {
        recorded_deliveries.iter().all(|recorded| recorded["id"] != delivery["id"])
    });

    // The last escalation step was still due. The test has also changed the webhook's URL, and a
    // new destination receives the channel's open alerts.
    for (channel, monitor) in [(LAST_STEP_CHANNEL, "billing"), (WEBHOOK_CHANNEL, "ledger")] {
        let channel_id = testbed.find_id("channels", channel).await?;
        let is_expected = |delivery: &Value| {
            delivery["channel_id"] == channel_id
                && delivery["subject"] == monitor
                && delivery["kind"] == "opened"
        };
        if let Some(index) = deliveries.iter().position(is_expected) {
            deliveries.remove(index);
        }
    }
    Ok(deliveries)
}

fn recorded_items<'a>(recording: &'a Recording, path: &str) -> Result<&'a [Value]> {
    let items = recording.responses.get(path).and_then(|page| page["items"].as_array());
    Ok(items.with_context(|| format!("the recording has no {path}"))?)
}

/// Checks that flapping is remembered, and that each incident's only further notification is sent
/// when it resolves.
pub(super) async fn check(testbed: &Testbed) -> Result<()> {
    for (name, is_flapping) in [(FLAPPING_MONITOR, true), (FAILING_MONITOR, false)] {
        let incidents =
            testbed.monitor_incidents(&testbed.find_id("monitors", name).await?).await?;
        let incident = incidents.first().with_context(|| format!("{name} has no incident"))?;
        ensure!(
            incident.state == "open" && incident.flapping.is_some() == is_flapping,
            "the upgrade changed {incident:?}"
        );

        pause_monitor(testbed, name).await?;
        let incident_id = incident.id.to_string();
        wait_for_deliveries(testbed, &incident_id, TEAM_CHANNEL, &["opened", "resolved"]).await?;
    }
    Ok(())
}
