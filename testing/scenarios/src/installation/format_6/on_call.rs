//! An on-call rotation with an override, which is alerted about a group of outages that share only
//! their HTTP status.

use crate::installation::REGIONS;
use crate::installation::api::{TIMEOUT, list_items, pause_monitor, wait_for_deliveries};
use crate::installation::format_2::string_field;
use crate::{Testbed, targets};
use anyhow::{Result, ensure};
use futures_util::future::try_join_all;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::{Value, json};
use std::net::Ipv4Addr;

const TEAM: &str = "storefront";
// These are email channels, because webhooks would need new URLs after the upgrade.
const ROTATION_CHANNELS: [&str; 2] = ["primary", "secondary"];
/// The channel that the override puts on call, for as long as the recording is in use.
const ON_CALL_CHANNEL: &str = "stand-in";
/// Each monitor's target is in its own network, so that the error is their only common cause.
const MONITORS: [(&str, Ipv4Addr); 4] = [
    ("basket", Ipv4Addr::new(127, 88, 0, 1)),
    ("coupons", Ipv4Addr::new(127, 89, 0, 1)),
    ("ratings", Ipv4Addr::new(127, 90, 0, 1)),
    ("wishlist", Ipv4Addr::new(127, 91, 0, 1)),
];

pub(super) async fn create(testbed: &Testbed) -> Result<()> {
    for name in ROTATION_CHANNELS.into_iter().chain([TEAM, ON_CALL_CHANNEL]) {
        let config = json!({ "to": [format!("{name}@example.com")] });
        let channel = json!({ "name": name, "kind": "email", "config": config, "default": false });
        testbed.client.create_channel(&channel).await?;
    }

    let route = json!({
        "name": TEAM, "match": { "labels": { "team": TEAM } }, "channels": [TEAM],
        "rotation": {
            "channels": ROTATION_CHANNELS, "every": "7d", "starts": "2026-01-05T09:00", "time_zone": "Europe/Berlin",
            "overrides": [{ "channel": ON_CALL_CHANNEL, "from": "2026-01-05T09:00", "until": "2046-01-01T09:00" }],
        },
    });
    testbed.client.post::<Value>("routes", &route).await?;

    try_join_all(MONITORS.map(|(name, ip)| create_failing_monitor(testbed, name, ip))).await?;
    let lead_incident_id = wait_for_group(testbed, "open").await?;
    wait_for_deliveries(testbed, &lead_incident_id, ON_CALL_CHANNEL, &["opened"]).await
}

/// Checks that the override still applies, and that the group sends one recovery notification.
pub(super) async fn check(testbed: &Testbed) -> Result<()> {
    let route: Value = testbed.client.get(&format!("routes/{TEAM}")).await?;
    ensure!(
        route["on_call"]["current"]["channel"] == ON_CALL_CHANNEL,
        "the override is lost: {route}"
    );

    let lead_incident_id = wait_for_group(testbed, "open").await?;
    for (name, _) in MONITORS {
        pause_monitor(testbed, name).await?;
    }
    ensure!(
        wait_for_group(testbed, "resolved").await? == lead_incident_id,
        "another group has resolved"
    );
    wait_for_deliveries(testbed, &lead_incident_id, ON_CALL_CHANNEL, &["opened", "resolved"]).await
}

async fn create_failing_monitor(testbed: &Testbed, name: &str, ip: Ipv4Addr) -> Result<String> {
    let address = targets::start_tcp_server(ip.into(), |_| {
        "HTTP/1.1 500 Internal Server Error\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
            .to_owned()
    })?;
    let spec = json!({
        "target": format!("http://{address}/"), "regions": REGIONS, "notify": [], "labels": { "team": TEAM },
    });
    testbed.create_monitor(name, "2s", spec).await
}

/// Waits until the group of [`MONITORS`] is in `state`, and returns the ID of its primary incident.
async fn wait_for_group(testbed: &Testbed, state: &str) -> Result<String> {
    poll_until(&format!("the group with the same error is {state}"), TIMEOUT, async || {
        let groups = list_items(testbed, &format!("groups?state={state}")).await?;
        let is_expected = |group: &&Value| {
            group["cause"]["kind"] == "failure" && group["member_count"] == MONITORS.len()
        };
        Ok(match groups.iter().find(is_expected) {
            Some(group) => PollStatus::Ready(string_field(group, "lead")?),
            None => PollStatus::Pending(json!(groups).to_string()),
        })
    })
    .await
}
