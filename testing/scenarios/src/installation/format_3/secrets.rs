//! Fixtures for two named secrets: one used by a monitor and one by a channel.

use crate::installation::api::{WITHIN, until_outcome};
use crate::installation::{NEW_TARGETS, REGIONS, TARGETS};
use crate::{Bed, clock, targets};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::net::IpAddr;

const MONITOR: &str = "orders";
const CHANNEL: &str = "tickets";
/// Both tokens contain the text that the upgrade test searches for in the control plane's files.
const MONITOR_TOKEN: &str = "a-token-of-the-orders";
const CHANNEL_TOKEN: &str = "a-token-of-the-tickets";

pub(super) async fn make(bed: &Bed) -> Result<()> {
    for (name, value) in [("ORDERS_TOKEN", MONITOR_TOKEN), ("TICKETS_TOKEN", CHANNEL_TOKEN)] {
        let secret = json!({ "name": name, "value": value, "hosts": [TARGETS, NEW_TARGETS] });
        bed.client.post::<Value>("secrets", &secret).await?;
    }

    let url = start_target(TARGETS)?;
    let config = json!({
        "url": format!("{url}/{CHANNEL}"), "headers": { "X-Api-Key": "{{secret.TICKETS_TOKEN}}" },
        "body": { "title": "{{headline}}" },
    });
    let channel = json!({ "name": CHANNEL, "kind": "custom", "config": config, "default": false });
    bed.client.create_channel(&channel).await?;

    let spec = json!({
        "target": format!("{url}/{MONITOR}"), "regions": REGIONS,
        "http": { "auth": { "bearer": "{{secret.ORDERS_TOKEN}}" } },
    });
    let monitor = bed.make_monitor(MONITOR, "2s", spec).await?;
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await
}

/// Checks that both secrets are sent to a new target without being entered again.
pub(super) async fn check(bed: &Bed) -> Result<()> {
    let url = start_target(NEW_TARGETS)?;
    let channel = format!("channels/{}", bed.id_of("channels", CHANNEL).await?);
    let mut stored: Value = bed.client.get(&channel).await?;
    stored["config"]["url"] = json!(format!("{url}/{CHANNEL}"));
    bed.client.patch::<Value>(&channel, &json!({ "config": stored["config"] })).await?;
    let tested: Value = bed.client.post(&format!("{channel}/test"), &json!({})).await?;
    ensure!(tested["accepted"] == true, "the channel's secret is lost: {tested}");

    let monitor = bed.id_of("monitors", MONITOR).await?;
    let change = json!({ "target": format!("{url}/{MONITOR}") });
    bed.client.patch::<Value>(&format!("monitors/{monitor}"), &change).await?;
    let since = clock::timestamp();
    for region in REGIONS {
        until_outcome(bed, &monitor, region, &since, "ok").await?;
    }
    Ok(())
}

/// Starts a target that requires the matching token on each path, and returns its URL.
fn start_target(ip: IpAddr) -> Result<String> {
    let address = targets::replying(ip, |request| {
        let has = |name: &str, token: &str| {
            request.contains(&format!(" /{name} ")) && request.contains(&format!(" {token}\r\n"))
        };
        let is_known = has(MONITOR, MONITOR_TOKEN) || has(CHANNEL, CHANNEL_TOKEN);
        let status = if is_known { "200 OK" } else { "401 Unauthorized" };
        format!("HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
    })?;
    Ok(format!("http://{address}"))
}
