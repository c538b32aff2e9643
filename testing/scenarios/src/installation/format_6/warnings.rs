//! An open warning from `warn.assert`, a status page that shows it, and the other new monitor fields.

use crate::installation::api::{TIMEOUT, pause_monitor, single_incident, wait_for_deliveries};
use crate::installation::{RECORDED_TARGET_IP, REGIONS};
use crate::{Testbed, targets};
use anyhow::{Result, ensure};
use hyperverge_cli::client::Incident;
use serde_json::{Value, json};

const MONITOR: &str = "queue";
const CHANNEL: &str = "queue-owners";

pub(super) async fn create(testbed: &Testbed) -> Result<()> {
    let config = json!({ "to": ["queue@example.com"] });
    let channel = json!({ "name": CHANNEL, "kind": "email", "config": config, "default": false });
    testbed.client.create_channel(&channel).await?;

    let address = targets::start_tcp_server(RECORDED_TARGET_IP, |_| {
        "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"waiting\": 500}".to_owned()
    })?;
    let spec = json!({
        "target": format!("http://{address}/"), "regions": REGIONS, "notify": [CHANNEL],
        "http": { "headers": { "Proxy-Authorization": "Bearer a-token-for-the-proxy" } },
        "warn": { "assert": ["response.json().waiting < 100"] },
    });
    let monitor_id = testbed.create_monitor(MONITOR, "2s", spec).await?;

    let job = json!({
        "name": "export", "kind": "heartbeat", "target": "export", "enabled": false,
        "heartbeat": { "methods": ["POST"] },
    });
    testbed.client.create_monitor(&job).await?;
    let page = json!({
        "name": "operations", "title": "Operations", "published": true, "outage_delay": "2m",
        "parts": [{ "name": "Queue", "monitors": [MONITOR], "show_warnings": true }],
    });
    testbed.client.post::<Value>("status-pages", &page).await?;

    let is_degraded = |incident: &Incident| incident.verdict == "degraded";
    let incident =
        testbed.wait_for_incident(&monitor_id, "it is degraded", TIMEOUT, is_degraded).await?;
    wait_for_deliveries(testbed, &incident.id.to_string(), CHANNEL, &["opened"]).await
}

/// Checks that the warning is still open, and that its only further notification is sent when it
/// resolves.
pub(super) async fn check(testbed: &Testbed) -> Result<()> {
    let incident = single_incident(testbed, MONITOR).await?;
    ensure!(incident.state == "open", "the upgrade changed {incident:?}");

    pause_monitor(testbed, MONITOR).await?;
    wait_for_deliveries(testbed, &incident.id.to_string(), CHANNEL, &["opened", "resolved"]).await
}
