//! Creates one of each kind of object that exists in storage format version 1.

use super::{RECORDED_TARGET_IP, REGIONS};
use crate::{EMAIL_CHANNEL, Testbed, WEBHOOK_CHANNEL, clock, targets};
use anyhow::{Context, Result};
use hyperverge_cli::client::Incident;
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::{Value, json};
use std::time::Duration;

/// The monitor whose incident resolves during the recording.
pub const RECOVERED_MONITOR: &str = "checkout";
/// The monitor whose incident stays open.
const FAILING_MONITOR: &str = "ledger";
/// A channel whose receiver returns HTTP 410, so that its notifications become dead letters.
const RETIRED_CHANNEL: &str = "retired";
/// An address with no listener. It is in a separate network so that its incident isn't grouped with
/// others.
const UNREACHABLE_TARGET: &str = "127.84.0.1:1";
const TIMEOUT: Duration = Duration::from_secs(60);

/// Creates channels, routes, a silence, a maintenance window, monitors of every kind, a resolved
/// incident and an open incident.
pub async fn populate(testbed: &Testbed) -> Result<()> {
    testbed.create_channels().await?;
    create_retired_channel(testbed).await?;
    create_routes(testbed).await?;
    let monitor_id = create_monitors(testbed).await?;
    create_resolved_incident(testbed, &monitor_id).await?;
    create_open_incident(testbed).await
}

async fn create_retired_channel(testbed: &Testbed) -> Result<()> {
    let receiver = testbed.receiver()?;
    let config = json!({ "url": receiver.webhook_url(RETIRED_CHANNEL) });
    let channel = json!({
        "name": RETIRED_CHANNEL, "kind": "webhook", "config": config, "default": false,
    });
    let created_channel = testbed.client.create_channel(&channel).await?;
    receiver
        .set_secret(RETIRED_CHANNEL, created_channel["secret"].as_str().context("no secret")?)?;
    receiver.set_gone(RETIRED_CHANNEL)
}

async fn create_routes(testbed: &Testbed) -> Result<()> {
    let payments = json!({ "labels": { "team": "payments" }, "severity": ["critical"] });
    let fleet = json!({ "subject": ["agent", "region"] });
    for (name, matches, channel) in
        [("payments", payments, WEBHOOK_CHANNEL), ("fleet", fleet, EMAIL_CHANNEL)]
    {
        let route = json!({ "name": name, "match": matches, "channels": [channel] });
        testbed.client.post::<Value>("routes", &route).await?;
    }
    Ok(())
}

/// Creates a monitor of each kind, with many options set. Returns the ID of [`RECOVERED_MONITOR`].
async fn create_monitors(testbed: &Testbed) -> Result<String> {
    let (tls_addr, ca_pem) = targets::start_tls_server(RECORDED_TARGET_IP, "mail.example.com")?;
    let tcp_addr = targets::start_greeting_server(RECORDED_TARGET_IP)?;
    let name_server = targets::start_dns_server(RECORDED_TARGET_IP)?;
    let channels = [WEBHOOK_CHANNEL, EMAIL_CHANNEL, RETIRED_CHANNEL];

    let http = json!({
        "regions": REGIONS, "notify": channels, "labels": { "team": "payments", "severity": "critical" },
        "http": {
            "method": "GET", "headers": { "x-probe": "yes" }, "auth": { "bearer": "a-token" },
            "version": "1.1", "redirects": 2, "compression": true,
        },
        "expect": { "status": ["200"], "body_regex": "^ok", "latency": "1s" },
        "warn": { "latency": "900ms" },
        "assert": ["response.status == 200"],
        // Disable flap detection, which would merge outages a few minutes apart into one incident.
        "policy": {
            "quorum": "all", "fail_after": 2, "recover_after": 2, "stale_after": "2m", "flap": { "changes": 0 },
        },
    });
    let tcp = json!({
        "kind": "tcp", "target": tcp_addr.to_string(),
        "tcp": { "steps": [{ "expect": "hello" }, { "send": "a client\r\n" }] },
    });
    let tls = json!({
        "kind": "tls", "target": tls_addr.to_string(),
        "tls": { "ca": ca_pem, "server_name": "mail.example.com", "min_version": "1.3" },
        "expect": { "certificate_days": 7 }, "warn": { "certificate_days": 21 },
    });
    let icmp = json!({
        "kind": "icmp", "target": RECORDED_TARGET_IP.to_string(), "icmp": { "packets": 2, "spacing": "50ms" },
        "expect": { "loss": 50 }, "warn": { "jitter": "500ms" },
    });
    let dns = json!({
        "kind": "dns", "target": "service.example", "depends_on": ["greeting"],
        "dns": { "record": "A", "server": name_server.to_string(), "transport": "udp" },
        "expect": { "answers": ["192.0.2.7"], "answers_only": true, "ttl": "1m" },
    });

    let http_monitor_id = testbed.create_monitor(RECOVERED_MONITOR, "1s", http).await?;
    let mut monitors = vec![http_monitor_id.clone()];
    for (name, overrides) in
        [("greeting", tcp), ("certificate", tls), ("router", icmp), ("zone", dns)]
    {
        monitors.push(testbed.create_monitor(name, "2s", overrides).await?);
    }
    for monitor in &monitors {
        testbed.wait_until_up(monitor, REGIONS.len(), TIMEOUT).await?;
    }
    Ok(http_monitor_id)
}

/// Causes an outage in all regions, acknowledges and comments on the incident, and lets it resolve.
async fn create_resolved_incident(testbed: &Testbed, monitor: &str) -> Result<()> {
    testbed.target.set_mode(TargetMode::BrokenForAll);
    let is_down = |incident: &Incident| incident.verdict == "down";
    let incident = testbed.wait_for_incident(monitor, "it is down", TIMEOUT, is_down).await?;
    testbed.wait_for_notifications(&incident.id.to_string(), &["opened"], TIMEOUT).await?;

    let path = format!("incidents/{}", incident.id);
    testbed.client.post::<Value>(&format!("{path}/acknowledge"), &json!({})).await?;
    let comment = json!({ "text": "The database is full." });
    testbed.client.post::<Value>(&format!("{path}/comments"), &comment).await?;

    testbed.target.set_mode(TargetMode::Healthy);
    let is_resolved = |incident: &Incident| incident.state == "resolved";
    testbed.wait_for_incident(monitor, "it is resolved", TIMEOUT, is_resolved).await?;
    testbed
        .wait_for_notifications(&incident.id.to_string(), &["opened", "resolved"], TIMEOUT)
        .await?;
    wait_for_dead_letter(testbed).await
}

async fn wait_for_dead_letter(testbed: &Testbed) -> Result<()> {
    poll_until("a notification of the retired channel is a dead letter", TIMEOUT, async || {
        let dead_letters: Value = testbed.client.get("dead-letters").await?;
        let has_dead_letter =
            dead_letters["items"].as_array().is_some_and(|items| !items.is_empty());
        Ok(if has_dead_letter {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(dead_letters.to_string())
        })
    })
    .await
}

/// Opens an incident for an unreachable target. A silence and a maintenance window delay its alert
/// until they are deleted.
async fn create_open_incident(testbed: &Testbed) -> Result<()> {
    let ends_at = clock::now() + jiff::SignedDuration::from_hours(1);
    let suppression = |text_field: &str| {
        let matchers = json!({ "monitors": [FAILING_MONITOR] });
        json!({ text_field: "The ledger moves.", "matchers": matchers, "ends_at": ends_at.to_string() })
    };
    let silence: Value = testbed.client.post("silences", &suppression("comment")).await?;
    let window: Value = testbed.client.post("maintenance-windows", &suppression("name")).await?;

    let tcp = json!({ "kind": "tcp", "target": UNREACHABLE_TARGET, "regions": REGIONS });
    let monitor = testbed.create_monitor(FAILING_MONITOR, "2s", tcp).await?;
    let is_down = |incident: &Incident| incident.verdict == "down";
    let incident = testbed.wait_for_incident(&monitor, "it is down", TIMEOUT, is_down).await?;

    for (collection, item) in [("silences", silence), ("maintenance-windows", window)] {
        let id = item["id"].as_str().context("no id")?;
        testbed.client.delete(&format!("{collection}/{id}")).await?;
    }
    testbed.wait_for_notifications(&incident.id.to_string(), &["opened"], TIMEOUT).await
}
