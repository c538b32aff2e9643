//! Fixtures for an open incident group, an acknowledged incident and a partly completed escalation.

use crate::installation::api::{WITHIN, incident_of, items, pause, until_outcome, until_sent};
use crate::installation::{NEW_TARGETS, REGIONS};
use crate::{Bed, clock, targets};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::Incident;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::{Value, json};

// Monitor names and their unreachable targets. Only the grouped monitors share a network.
const GROUP: [(&str, &str); 2] = [("stock", "127.85.0.1:1"), ("shipping", "127.85.0.1:2")];
const ACKNOWLEDGED: (&str, &str) = ("archive", "127.86.0.1:1");
const ESCALATING: (&str, &str) = ("billing", "127.87.0.1:1");

// These are email channels, because webhooks would need new URLs after the upgrade.
const WAREHOUSE: &str = "warehouse";
const DESK: &str = "desk";
const FIRST_STEP: &str = "team-lead";
const LAST_STEP: &str = "manager";

pub(super) async fn make(bed: &Bed) -> Result<()> {
    for name in [WAREHOUSE, DESK, FIRST_STEP, LAST_STEP] {
        let config = json!({ "to": [address(name)] });
        let channel = json!({ "name": name, "kind": "email", "config": config, "default": false });
        bed.client.create_channel(&channel).await?;
    }

    let steps = json!([
        { "after": "1s", "channels": [FIRST_STEP] },
        { "after": "45s", "channels": [LAST_STEP] },
    ]);
    let route = json!({
        "name": "escalation", "match": { "labels": { "team": DESK } }, "channels": [DESK], "escalate": steps,
    });
    bed.client.post::<Value>("routes", &route).await?;

    tokio::try_join!(fail(bed, GROUP[0], WAREHOUSE), fail(bed, GROUP[1], WAREHOUSE))?;
    until_sent(bed, &group_lead(bed, "open").await?, WAREHOUSE, &["opened"]).await?;
    let acknowledged = fail(bed, ACKNOWLEDGED, DESK).await?;
    until_sent(bed, &acknowledged, FIRST_STEP, &["opened"]).await?;
    bed.client.post::<Value>(&format!("incidents/{acknowledged}/acknowledge"), &json!({})).await?;
    let escalating = fail(bed, ESCALATING, DESK).await?;
    until_sent(bed, &escalating, FIRST_STEP, &["opened"]).await?;
    until_sent(bed, &escalating, LAST_STEP, &[]).await
}

pub(super) async fn check(bed: &Bed) -> Result<()> {
    fail_again(bed, ACKNOWLEDGED.0).await?;
    fail_again(bed, ESCALATING.0).await?;
    tokio::try_join!(end_group(bed), end_escalation(bed))?;
    // If the acknowledgement had been lost, this incident would have reached its last step before
    // the other escalation did.
    let incident = incident_of(bed, ACKNOWLEDGED.0).await?;
    ensure!(incident.state == "acknowledged", "the acknowledgement is lost: {incident:?}");
    until_sent(bed, &incident.id.to_string(), LAST_STEP, &[]).await
}

/// Points a monitor at a failing target that the upgraded agents are allowed to reach.
///
/// After a control plane restart, an escalation waits up to a minute for a new failed check.
async fn fail_again(bed: &Bed, name: &str) -> Result<()> {
    let monitor_id = bed.id_of("monitors", name).await?;
    let since = clock::timestamp();
    let change = json!({
        "target": targets::greeting(NEW_TARGETS)?.to_string(),
        "tcp": { "steps": [{ "expect": "a greeting that is never sent" }] },
    });
    bed.client.patch::<Value>(&format!("monitors/{monitor_id}"), &change).await?;
    until_outcome(bed, &monitor_id, REGIONS[0], &since, "fail").await
}

/// Checks that the group is still open, and sends one resolution when its members resolve.
async fn end_group(bed: &Bed) -> Result<()> {
    let lead = group_lead(bed, "open").await?;
    for (name, _) in GROUP {
        pause(bed, name).await?;
    }
    until_sent(bed, &lead, WAREHOUSE, &["opened", "resolved"]).await?;
    ensure!(group_lead(bed, "resolved").await? == lead, "another group has ended");
    Ok(())
}

/// Checks that the last step runs, no step is repeated, and every step's channel receives the
/// resolution.
async fn end_escalation(bed: &Bed) -> Result<()> {
    let incident = incident_of(bed, ESCALATING.0).await?.id.to_string();
    until_sent(bed, &incident, LAST_STEP, &["opened"]).await?;
    pause(bed, ESCALATING.0).await?;
    for channel in [DESK, FIRST_STEP, LAST_STEP] {
        until_sent(bed, &incident, channel, &["opened", "resolved"]).await?;
    }

    let mut mails = bed.receiver()?.emails()?;
    mails.retain(|mail| mail.envelope_to == [address(LAST_STEP)]);
    ensure!(mails.iter().map(|mail| mail.kind()).eq(["opened", "resolved"]), "{mails:?}");
    Ok(())
}

/// Creates a failing monitor and returns its incident's ID.
async fn fail(bed: &Bed, (name, target): (&str, &str), team: &str) -> Result<String> {
    let spec = json!({
        "kind": "tcp", "target": target, "regions": REGIONS, "notify": [team], "labels": { "team": team },
    });
    let monitor = bed.make_monitor(name, "2s", spec).await?;
    let down = |incident: &Incident| incident.verdict == "down";
    Ok(bed.until_incident(&monitor, "it is down", WITHIN, down).await?.id.to_string())
}

/// Waits until the group for [`GROUPED_MONITORS`] is in `state`, and returns its lead incident's
/// ID.
async fn group_lead(bed: &Bed, state: &str) -> Result<String> {
    poll_until(&format!("the group is {state}"), WITHIN, async || {
        let groups = items(bed, &format!("groups?state={state}")).await?;
        let is_ours = |group: &&Value| {
            group["member_count"] == GROUP.len() && group["cause"]["value"] == "127.85.0.1"
        };
        let Some(group) = groups.iter().find(is_ours) else {
            return Ok(PollStatus::Pending(json!(groups).to_string()));
        };
        Ok(PollStatus::Ready(group["lead"].as_str().context("no lead")?.to_owned()))
    })
    .await
}

fn address(channel: &str) -> String {
    format!("{channel}@example.com")
}
