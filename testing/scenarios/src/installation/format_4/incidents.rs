//! An incident that ended without a recovery, and an open alert for a failed cron job.

use super::monitors::json_response;
use crate::installation::api::{TIMEOUT, pause_monitor, single_incident, wait_for_deliveries};
use crate::installation::format_2::{ping_path, post_form, string_field};
use crate::installation::{RECORDED_TARGET_IP, REGIONS};
use crate::{Testbed, clock, targets};
use anyhow::{Result, ensure};
use hyperverge_cli::client::Incident;
use jiff::SignedDuration;
use serde_json::{Value, json};

const FLOW_MONITOR: &str = "returns";
const JOB_MONITOR: &str = "invoices";
/// An email channel, because a webhook would need a new URL after the upgrade.
const CHANNEL: &str = "operations";

pub(super) async fn create(testbed: &Testbed) -> Result<()> {
    let config = json!({ "to": ["operations@example.com"] });
    let channel = json!({ "name": CHANNEL, "kind": "email", "config": config, "default": false });
    testbed.client.create_channel(&channel).await?;

    let incident_id = create_failing_flow(testbed).await?;
    acknowledge_and_silence(testbed, &incident_id).await?;
    // Pausing the monitor resolves the incident with the reason `disabled`.
    pause_monitor(testbed, FLOW_MONITOR).await?;
    wait_for_deliveries(testbed, &incident_id, CHANNEL, &["opened", "resolved"]).await?;

    create_failed_job(testbed).await
}

/// Creates a flow that follows a link to a failing endpoint, so that its results include the failed
/// step's response. Returns the incident's ID.
async fn create_failing_flow(testbed: &Testbed) -> Result<String> {
    let address = targets::start_tcp_server(RECORDED_TARGET_IP, |request| {
        if request.starts_with("GET /returns ") {
            json_response("200 OK", &json!({ "next": "/returns/7" }))
        } else {
            json_response("503 Service Unavailable", &json!({ "error": "warehouse offline" }))
        }
    })?;
    let steps = json!([
        {
            "name": "list",
            "path": "/returns",
            "take": { "next": "response.json().next" },
            "warn": { "schema": { "type": "object", "required": ["next"] } },
        },
        { "name": "details", "url": "{{next}}" },
    ]);
    let spec = json!({
        "kind": "flow",
        "target": format!("http://{address}"),
        "regions": REGIONS,
        "notify": [CHANNEL],
        "flow": { "steps": steps },
    });
    let monitor_id = testbed.create_monitor(FLOW_MONITOR, "2s", spec).await?;
    wait_for_alert(testbed, &monitor_id).await
}

/// Leaves an undone acknowledgement and an ended silence in the incident's history.
async fn acknowledge_and_silence(testbed: &Testbed, incident_id: &str) -> Result<()> {
    let acknowledgement = format!("incidents/{incident_id}/acknowledge");
    testbed.client.post::<Value>(&acknowledgement, &json!({})).await?;
    testbed.client.delete(&acknowledgement).await?;

    let ends_at = format!("{:.0}", clock::now() + SignedDuration::from_hours(1));
    let request =
        json!({ "comment": "Known issue", "incident_id": incident_id, "ends_at": ends_at });
    let silence: Value = testbed.client.post("silences", &request).await?;
    Ok(testbed.client.delete(&format!("silences/{}", string_field(&silence, "id")?)).await?)
}

/// Reports a job failure and then edits the monitor, which must not clear the failure.
async fn create_failed_job(testbed: &Testbed) -> Result<()> {
    let spec = json!({
        "name": JOB_MONITOR,
        "kind": "heartbeat",
        "target": "Monthly invoice run",
        "interval": "31d",
        "notify": [CHANNEL],
    });
    let monitor_id = testbed.client.create_monitor(&spec).await?;
    let failure_path = format!("{}/1", ping_path(testbed, &monitor_id).await?);
    post_form(testbed, &failure_path, "disk full").await?;
    wait_for_alert(testbed, &monitor_id).await?;

    let change = json!({ "heartbeat": { "grace": "1h" } });
    testbed.client.patch::<Value>(&format!("monitors/{monitor_id}"), &change).await?;
    Ok(())
}

/// Waits until the monitor is down and [`CHANNEL`] has been alerted. Returns the incident's ID.
async fn wait_for_alert(testbed: &Testbed, monitor_id: &str) -> Result<String> {
    let is_down = |incident: &Incident| incident.verdict == "down";
    let incident =
        testbed.wait_for_incident(monitor_id, "the monitor is down", TIMEOUT, is_down).await?;
    let incident_id = incident.id.to_string();
    wait_for_deliveries(testbed, &incident_id, CHANNEL, &["opened"]).await?;
    Ok(incident_id)
}

/// Checks that the job's incident stays open until the job succeeds, and that the channel then
/// receives one recovery notification and no duplicate alert.
pub(super) async fn check(testbed: &Testbed) -> Result<()> {
    let incident = single_incident(testbed, JOB_MONITOR).await?;
    ensure!(incident.state == "open", "the upgrade closed the job's incident: {incident:?}");

    let monitor_id = testbed.find_id("monitors", JOB_MONITOR).await?;
    post_form(testbed, &ping_path(testbed, &monitor_id).await?, "").await?;
    wait_for_deliveries(testbed, &incident.id.to_string(), CHANNEL, &["opened", "resolved"])
        .await?;

    for (name, expected) in [(JOB_MONITOR, "recovered"), (FLOW_MONITOR, "no_longer_watched")] {
        let resolution = single_incident(testbed, name).await?.end;
        let is_expected = resolution.as_ref().is_some_and(|end| end.kind == expected);
        ensure!(is_expected, "the incident of {name} should end as {expected}, not {resolution:?}");
    }
    Ok(())
}
