//! Fixtures for two named secrets: one used by a monitor and one by a channel.

use crate::installation::api::{TIMEOUT, wait_for_outcome};
use crate::installation::{RECORDED_TARGET_IP, REGIONS, UPGRADED_TARGET_IP};
use crate::{Testbed, clock, targets};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::net::IpAddr;

const MONITOR: &str = "orders";
const CHANNEL: &str = "tickets";
/// Both tokens contain `a-token`, which the upgrade test searches for in the control plane's files.
const MONITOR_TOKEN: &str = "a-token-of-the-orders";
const CHANNEL_TOKEN: &str = "a-token-of-the-tickets";

pub(super) async fn create(testbed: &Testbed) -> Result<()> {
    for (name, value) in [("ORDERS_TOKEN", MONITOR_TOKEN), ("TICKETS_TOKEN", CHANNEL_TOKEN)] {
        let secret = json!({ "name": name, "value": value, "hosts": [RECORDED_TARGET_IP, UPGRADED_TARGET_IP] });
        testbed.client.post::<Value>("secrets", &secret).await?;
    }

    let url = start_target(RECORDED_TARGET_IP)?;
    let config = json!({
        "url": format!("{url}/{CHANNEL}"), "headers": { "X-Api-Key": "{{secret.TICKETS_TOKEN}}" },
        "body": { "title": "{{headline}}" },
    });
    let channel = json!({ "name": CHANNEL, "kind": "custom", "config": config, "default": false });
    testbed.client.create_channel(&channel).await?;

    let spec = json!({
        "target": format!("{url}/{MONITOR}"), "regions": REGIONS,
        "http": { "auth": { "bearer": "{{secret.ORDERS_TOKEN}}" } },
    });
    let monitor = testbed.create_monitor(MONITOR, "2s", spec).await?;
    testbed.wait_until_up(&monitor, REGIONS.len(), TIMEOUT).await
}

/// Checks that both secrets are sent to a new target without being entered again.
pub(super) async fn check(testbed: &Testbed) -> Result<()> {
    let url = start_target(UPGRADED_TARGET_IP)?;
    let channel_path = format!("channels/{}", testbed.find_id("channels", CHANNEL).await?);
    let mut channel: Value = testbed.client.get(&channel_path).await?;
    channel["config"]["url"] = json!(format!("{url}/{CHANNEL}"));
    testbed.client.patch::<Value>(&channel_path, &json!({ "config": channel["config"] })).await?;
    let test_result: Value =
        testbed.client.post(&format!("{channel_path}/test"), &json!({})).await?;
    ensure!(test_result["accepted"] == true, "the channel's secret is lost: {test_result}");

    let monitor = testbed.find_id("monitors", MONITOR).await?;
    let change = json!({ "target": format!("{url}/{MONITOR}") });
    testbed.client.patch::<Value>(&format!("monitors/{monitor}"), &change).await?;
    let since = clock::timestamp();
    for region in REGIONS {
        wait_for_outcome(testbed, &monitor, region, &since, "ok").await?;
    }
    Ok(())
}

/// Starts a target that requires the matching token on each path, and returns its URL.
fn start_target(ip: IpAddr) -> Result<String> {
    let address = targets::start_tcp_server(ip, |request| {
        let has_token = |name: &str, token: &str| {
            request.contains(&format!(" /{name} ")) && request.contains(&format!(" {token}\r\n"))
        };
        let is_authorised = has_token(MONITOR, MONITOR_TOKEN) || has_token(CHANNEL, CHANNEL_TOKEN);
        let status = if is_authorised { "200 OK" } else { "401 Unauthorized" };
        format!("HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
    })?;
    Ok(format!("http://{address}"))
}
