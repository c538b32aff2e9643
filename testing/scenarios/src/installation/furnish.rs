//! Creates one of each kind of object that format 1 stores.

use super::{REGIONS, TARGETS};
use crate::{Bed, EMAIL_CHANNEL, WEBHOOK_CHANNEL, clock, targets};
use anyhow::{Context, Result};
use hyperverge_cli::client::Incident;
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::{Value, json};
use std::time::Duration;

/// The monitor whose incident resolves during the recording.
pub const OUTAGE: &str = "checkout";
/// The monitor whose incident stays open.
const LASTING: &str = "ledger";
/// A channel whose receiver returns HTTP 410, so that its notifications become dead letters.
const RETIRED_CHANNEL: &str = "retired";
/// An address with no listener. It is in a separate network so that its incident isn't grouped with
/// others.
const UNSERVED: &str = "127.84.0.1:1";
const WITHIN: Duration = Duration::from_secs(60);

/// Creates channels, routes, a silence, a maintenance window, monitors of every kind, a resolved
/// incident and an open incident.
pub async fn furnish(bed: &Bed) -> Result<()> {
    bed.make_channels().await?;
    make_retired_channel(bed).await?;
    make_routes(bed).await?;
    let outage = make_monitors(bed).await?;
    live_through_an_outage(bed, &outage).await?;
    leave_an_incident_open(bed).await
}

async fn make_retired_channel(bed: &Bed) -> Result<()> {
    let receiver = bed.receiver()?;
    let config = json!({ "url": receiver.webhook_url(RETIRED_CHANNEL) });
    let channel = json!({
        "name": RETIRED_CHANNEL, "kind": "webhook", "config": config, "default": false,
    });
    let made = bed.client.create_channel(&channel).await?;
    receiver.set_secret(RETIRED_CHANNEL, made["secret"].as_str().context("no secret")?)?;
    receiver.set_gone(RETIRED_CHANNEL)
}

async fn make_routes(bed: &Bed) -> Result<()> {
    let payments = json!({ "labels": { "team": "payments" }, "severity": ["critical"] });
    let fleet = json!({ "subject": ["agent", "region"] });
    for (name, matches, channel) in
        [("payments", payments, WEBHOOK_CHANNEL), ("fleet", fleet, EMAIL_CHANNEL)]
    {
        let route = json!({ "name": name, "match": matches, "channels": [channel] });
        bed.client.post::<Value>("routes", &route).await?;
    }
    Ok(())
}

/// Creates a monitor of each kind, with many options set. Returns the ID of [`RECOVERED_MONITOR`].
async fn make_monitors(bed: &Bed) -> Result<String> {
    let (certificate, authority) = targets::tls(TARGETS, "mail.example.com")?;
    let greeting = targets::greeting(TARGETS)?;
    let name_server = targets::name_server(TARGETS)?;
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
        "kind": "tcp", "target": greeting.to_string(),
        "tcp": { "steps": [{ "expect": "hello" }, { "send": "a client\r\n" }] },
    });
    let tls = json!({
        "kind": "tls", "target": certificate.to_string(),
        "tls": { "ca": authority, "server_name": "mail.example.com", "min_version": "1.3" },
        "expect": { "certificate_days": 7 }, "warn": { "certificate_days": 21 },
    });
    let icmp = json!({
        "kind": "icmp", "target": TARGETS.to_string(), "icmp": { "packets": 2, "spacing": "50ms" },
        "expect": { "loss": 50 }, "warn": { "jitter": "500ms" },
    });
    let dns = json!({
        "kind": "dns", "target": "service.example", "depends_on": ["greeting"],
        "dns": { "record": "A", "server": name_server.to_string(), "transport": "udp" },
        "expect": { "answers": ["192.0.2.7"], "answers_only": true, "ttl": "1m" },
    });

    let outage = bed.make_monitor(OUTAGE, "1s", http).await?;
    let mut monitors = vec![outage.clone()];
    for (name, more) in [("greeting", tcp), ("certificate", tls), ("router", icmp), ("zone", dns)] {
        monitors.push(bed.make_monitor(name, "2s", more).await?);
    }
    for monitor in &monitors {
        bed.until_up(monitor, REGIONS.len(), WITHIN).await?;
    }
    Ok(outage)
}

/// Causes an outage in all regions, acknowledges and comments on the incident, and lets it resolve.
async fn live_through_an_outage(bed: &Bed, monitor: &str) -> Result<()> {
    bed.target.set_mode(TargetMode::BrokenForAll);
    let down = |incident: &Incident| incident.verdict == "down";
    let incident = bed.until_incident(monitor, "it is down", WITHIN, down).await?;
    bed.until_told(&incident.id.to_string(), &["opened"], WITHIN).await?;

    let path = format!("incidents/{}", incident.id);
    bed.client.post::<Value>(&format!("{path}/acknowledge"), &json!({})).await?;
    let comment = json!({ "text": "The database is full." });
    bed.client.post::<Value>(&format!("{path}/comments"), &comment).await?;

    bed.target.set_mode(TargetMode::Healthy);
    let resolved = |incident: &Incident| incident.state == "resolved";
    bed.until_incident(monitor, "it is resolved", WITHIN, resolved).await?;
    bed.until_told(&incident.id.to_string(), &["opened", "resolved"], WITHIN).await?;
    until_dead_letter(bed).await
}

async fn until_dead_letter(bed: &Bed) -> Result<()> {
    poll_until("a notification of the retired channel is a dead letter", WITHIN, async || {
        let letters: Value = bed.client.get("dead-letters").await?;
        let some = letters["items"].as_array().is_some_and(|letters| !letters.is_empty());
        Ok(if some { PollStatus::Ready(()) } else { PollStatus::Pending(letters.to_string()) })
    })
    .await
}

/// Opens an incident for an unreachable target. A silence and a maintenance window delay its alert
/// until they are deleted.
async fn leave_an_incident_open(bed: &Bed) -> Result<()> {
    let soon = clock::wall() + jiff::SignedDuration::from_hours(1);
    let hold = |text: &str| {
        let matchers = json!({ "monitors": [LASTING] });
        json!({ text: "The ledger moves.", "matchers": matchers, "ends_at": soon.to_string() })
    };
    let silence: Value = bed.client.post("silences", &hold("comment")).await?;
    let window: Value = bed.client.post("maintenance-windows", &hold("name")).await?;

    let tcp = json!({ "kind": "tcp", "target": UNSERVED, "regions": REGIONS });
    let monitor = bed.make_monitor(LASTING, "2s", tcp).await?;
    let down = |incident: &Incident| incident.verdict == "down";
    let incident = bed.until_incident(&monitor, "it is down", WITHIN, down).await?;

    for (list, item) in [("silences", silence), ("maintenance-windows", window)] {
        let id = item["id"].as_str().context("no id")?;
        bed.client.delete(&format!("{list}/{id}")).await?;
    }
    bed.until_told(&incident.id.to_string(), &["opened"], WITHIN).await
}
