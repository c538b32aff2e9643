//! Fixtures for an open incident group, an acknowledged incident and a partly completed escalation.

use crate::installation::api::{
    TIMEOUT, list_items, pause_monitor, single_incident, wait_for_deliveries, wait_for_outcome,
};
use crate::installation::{REGIONS, UPGRADED_TARGET_IP};
use crate::{Testbed, clock, targets};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::Incident;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::{Value, json};
use std::net::{IpAddr, Ipv4Addr};

// Monitor names and their unreachable targets. Only the grouped monitors share a network.
const GROUPED_MONITORS: [(&str, &str); 2] =
    [("stock", "127.85.0.1:1"), ("shipping", "127.85.0.1:2")];
const ACKNOWLEDGED_MONITOR: (&str, &str) = ("archive", "127.86.0.1:1");
/// This monitor fails with a different error, so that it isn't grouped with the unreachable targets.
const ESCALATING_MONITOR: (&str, Ipv4Addr) = ("billing", Ipv4Addr::new(127, 87, 0, 1));

// These are email channels, because webhooks would need new URLs after the upgrade.
const WAREHOUSE_CHANNEL: &str = "warehouse";
const HELP_DESK_CHANNEL: &str = "desk";
const FIRST_STEP_CHANNEL: &str = "team-lead";
pub(crate) const LAST_STEP_CHANNEL: &str = "manager";

pub(super) async fn create(testbed: &Testbed) -> Result<()> {
    for name in [WAREHOUSE_CHANNEL, HELP_DESK_CHANNEL, FIRST_STEP_CHANNEL, LAST_STEP_CHANNEL] {
        let config = json!({ "to": [email_address(name)] });
        let channel = json!({ "name": name, "kind": "email", "config": config, "default": false });
        testbed.client.create_channel(&channel).await?;
    }

    let steps = json!([
        { "after": "1s", "channels": [FIRST_STEP_CHANNEL] },
        { "after": "45s", "channels": [LAST_STEP_CHANNEL] },
    ]);
    let route = json!({
        "name": "escalation", "match": { "labels": { "team": HELP_DESK_CHANNEL } }, "channels": [HELP_DESK_CHANNEL], "escalate": steps,
    });
    testbed.client.post::<Value>("routes", &route).await?;

    tokio::try_join!(
        create_failing_monitor(testbed, GROUPED_MONITORS[0], WAREHOUSE_CHANNEL),
        create_failing_monitor(testbed, GROUPED_MONITORS[1], WAREHOUSE_CHANNEL)
    )?;
    wait_for_deliveries(
        testbed,
        &wait_for_group(testbed, "open").await?,
        WAREHOUSE_CHANNEL,
        &["opened"],
    )
    .await?;
    let acknowledged_id =
        create_failing_monitor(testbed, ACKNOWLEDGED_MONITOR, HELP_DESK_CHANNEL).await?;
    wait_for_deliveries(testbed, &acknowledged_id, FIRST_STEP_CHANNEL, &["opened"]).await?;
    testbed
        .client
        .post::<Value>(&format!("incidents/{acknowledged_id}/acknowledge"), &json!({}))
        .await?;
    let (name, ip) = ESCALATING_MONITOR;
    let escalating_id =
        open_incident(testbed, name, wrong_greeting(ip.into())?, HELP_DESK_CHANNEL).await?;
    wait_for_deliveries(testbed, &escalating_id, FIRST_STEP_CHANNEL, &["opened"]).await?;
    wait_for_deliveries(testbed, &escalating_id, LAST_STEP_CHANNEL, &[]).await
}

pub(super) async fn check(testbed: &Testbed) -> Result<()> {
    set_failing_target(testbed, ACKNOWLEDGED_MONITOR.0).await?;
    set_failing_target(testbed, ESCALATING_MONITOR.0).await?;
    tokio::try_join!(check_group_resolves(testbed), check_escalation_completes(testbed))?;
    // The acknowledged incident is older than the one that just finished escalating, so it would
    // also have escalated by now if its acknowledgement had been lost.
    let incident = single_incident(testbed, ACKNOWLEDGED_MONITOR.0).await?;
    ensure!(incident.state == "acknowledged", "the acknowledgement is lost: {incident:?}");
    wait_for_deliveries(testbed, &incident.id.to_string(), LAST_STEP_CHANNEL, &[]).await
}

/// Points a monitor at a failing target that the upgraded agents are allowed to reach.
///
/// After a control plane restart, an escalation waits up to a minute for a new failed check.
async fn set_failing_target(testbed: &Testbed, name: &str) -> Result<()> {
    let monitor_id = testbed.find_id("monitors", name).await?;
    let since = clock::timestamp();
    let change = wrong_greeting(UPGRADED_TARGET_IP)?;
    testbed.client.patch::<Value>(&format!("monitors/{monitor_id}"), &change).await?;
    wait_for_outcome(testbed, &monitor_id, REGIONS[0], &since, "fail").await
}

/// Starts a server, and returns the monitor fields of a TCP check that fails against it.
fn wrong_greeting(ip: IpAddr) -> Result<Value> {
    Ok(json!({
        "target": targets::start_greeting_server(ip)?.to_string(),
        "tcp": { "steps": [{ "expect": "a greeting that is never sent" }] },
    }))
}

/// Checks that the incident group is still open, and that one recovery notification is sent when
/// its incidents resolve.
async fn check_group_resolves(testbed: &Testbed) -> Result<()> {
    let lead_incident_id = wait_for_group(testbed, "open").await?;
    for (name, _) in GROUPED_MONITORS {
        pause_monitor(testbed, name).await?;
    }
    wait_for_deliveries(testbed, &lead_incident_id, WAREHOUSE_CHANNEL, &["opened", "resolved"])
        .await?;
    ensure!(
        wait_for_group(testbed, "resolved").await? == lead_incident_id,
        "another group has ended"
    );
    Ok(())
}

/// Checks that the last escalation step runs, no step is repeated, and every step's channel
/// receives the recovery notification.
async fn check_escalation_completes(testbed: &Testbed) -> Result<()> {
    let incident = single_incident(testbed, ESCALATING_MONITOR.0).await?.id.to_string();
    wait_for_deliveries(testbed, &incident, LAST_STEP_CHANNEL, &["opened"]).await?;
    pause_monitor(testbed, ESCALATING_MONITOR.0).await?;
    for channel in [HELP_DESK_CHANNEL, FIRST_STEP_CHANNEL, LAST_STEP_CHANNEL] {
        wait_for_deliveries(testbed, &incident, channel, &["opened", "resolved"]).await?;
    }

    let mut emails = testbed.receiver()?.emails()?;
    emails.retain(|email| email.envelope_to == [email_address(LAST_STEP_CHANNEL)]);
    ensure!(emails.iter().map(|email| email.kind()).eq(["opened", "resolved"]), "{emails:?}");
    Ok(())
}

/// Creates a monitor for an unreachable target, and returns its incident's ID.
async fn create_failing_monitor(
    testbed: &Testbed,
    (name, target): (&str, &str),
    team: &str,
) -> Result<String> {
    open_incident(testbed, name, json!({ "target": target }), team).await
}

/// Creates a TCP monitor with the failing check in `spec`, and returns its incident's ID.
async fn open_incident(
    testbed: &Testbed,
    name: &str,
    mut spec: Value,
    team: &str,
) -> Result<String> {
    spec["kind"] = json!("tcp");
    spec["regions"] = json!(REGIONS);
    spec["notify"] = json!([team]);
    spec["labels"] = json!({ "team": team });
    let monitor = testbed.create_monitor(name, "2s", spec).await?;
    let is_down = |incident: &Incident| incident.verdict == "down";
    Ok(testbed.wait_for_incident(&monitor, "it is down", TIMEOUT, is_down).await?.id.to_string())
}

/// Waits until the incident group for [`GROUPED_MONITORS`] is in `state`, and returns the ID of its
/// primary incident.
async fn wait_for_group(testbed: &Testbed, state: &str) -> Result<String> {
    poll_until(&format!("the group is {state}"), TIMEOUT, async || {
        let groups = list_items(testbed, &format!("groups?state={state}")).await?;
        let is_expected = |group: &&Value| {
            group["member_count"] == GROUPED_MONITORS.len()
                && group["cause"]["value"] == "127.85.0.1"
        };
        let Some(group) = groups.iter().find(is_expected) else {
            return Ok(PollStatus::Pending(json!(groups).to_string()));
        };
        Ok(PollStatus::Ready(group["lead"].as_str().context("no lead")?.to_owned()))
    })
    .await
}

fn email_address(channel: &str) -> String {
    format!("{channel}@example.com")
}
