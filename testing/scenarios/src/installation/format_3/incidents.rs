//! An open group, an acknowledged incident, and an escalation between its two steps.

use super::{WITHIN, items};
use crate::Bed;
use crate::installation::REGIONS;
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::Incident;
use hyperverge_cli::wait::{Seen, until};
use serde_json::{Value, json};

// Monitors and their targets, where nobody listens. Only the group's members share a network.
const GROUP: [(&str, &str); 2] = [("stock", "127.85.0.1:1"), ("shipping", "127.85.0.1:2")];
const ACKNOWLEDGED: (&str, &str) = ("archive", "127.86.0.1:1");
const ESCALATING: (&str, &str) = ("billing", "127.87.0.1:1");

// Mail channels. Unlike webhooks, they need no new address after the upgrade.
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
    tokio::try_join!(end_group(bed), end_escalation(bed))?;
    // Without the acknowledgement, its last step would have come before that of the escalation.
    let incident = incident_of(bed, ACKNOWLEDGED.0).await?;
    ensure!(incident.state == "acknowledged", "the acknowledgement is lost: {incident:?}");
    until_sent(bed, &incident.id.to_string(), LAST_STEP, &[]).await
}

/// The group is still open, and has one notification of its end when its members end.
async fn end_group(bed: &Bed) -> Result<()> {
    let lead = group_lead(bed, "open").await?;
    for (name, _) in GROUP {
        pause(bed, name).await?;
    }
    until_sent(bed, &lead, WAREHOUSE, &["opened", "resolved"]).await?;
    ensure!(group_lead(bed, "resolved").await? == lead, "another group has ended");
    Ok(())
}

/// The last step follows, no step is repeated, and the channels of all steps get the end.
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

/// Makes a monitor that fails, and returns the id of its incident.
async fn fail(bed: &Bed, (name, target): (&str, &str), team: &str) -> Result<String> {
    let spec = json!({
        "kind": "tcp", "target": target, "regions": REGIONS, "notify": [team], "labels": { "team": team },
    });
    let monitor = bed.make_monitor(name, "2s", spec).await?;
    let down = |incident: &Incident| incident.verdict == "down";
    Ok(bed.until_incident(&monitor, "it is down", WITHIN, down).await?.id.to_string())
}

/// Ends the monitor's incident at once. After a new target, the all-clear would wait for the history.
async fn pause(bed: &Bed, name: &str) -> Result<()> {
    let path = format!("monitors/{}", bed.id_of("monitors", name).await?);
    bed.client.patch::<Value>(&path, &json!({ "enabled": false })).await?;
    Ok(())
}

/// The monitor's only incident.
async fn incident_of(bed: &Bed, name: &str) -> Result<Incident> {
    let mut incidents = bed.incidents_of(&bed.id_of("monitors", name).await?).await?;
    ensure!(incidents.len() == 1, "{name} must have one incident: {incidents:?}");
    Ok(incidents.remove(0))
}

/// Waits until [`GROUP`] is a group in `state`. Returns the incident that its notifications name.
async fn group_lead(bed: &Bed, state: &str) -> Result<String> {
    until(&format!("the group is {state}"), WITHIN, async || {
        let groups = items(bed, &format!("groups?state={state}")).await?;
        let is_ours = |group: &&Value| {
            group["member_count"] == GROUP.len() && group["cause"]["value"] == "127.85.0.1"
        };
        let Some(group) = groups.iter().find(is_ours) else {
            return Ok(Seen::NotYet(json!(groups).to_string()));
        };
        Ok(Seen::Yes(group["lead"].as_str().context("no lead")?.to_owned()))
    })
    .await
}

/// Waits until the channel has accepted exactly `kinds` about `incident`, before and after the upgrade
/// together. Any other notification is an error at once.
async fn until_sent(bed: &Bed, incident: &str, channel: &str, kinds: &[&str]) -> Result<()> {
    let path = format!("deliveries?channel={}", bed.id_of("channels", channel).await?);
    until(&format!("{channel} has got {kinds:?}"), WITHIN, async || {
        let mut deliveries = items(bed, &path).await?;
        deliveries.retain(|one| one["incident_id"] == incident);
        let sent: Vec<_> = deliveries.iter().rev().filter_map(|one| one["kind"].as_str()).collect();
        ensure!(kinds.starts_with(&sent), "{channel} must get {kinds:?}, but got {sent:?}");
        let is_done = sent == kinds && deliveries.iter().all(|one| one["state"] == "delivered");
        Ok(if is_done { Seen::Yes(()) } else { Seen::NotYet(json!(deliveries).to_string()) })
    })
    .await
}

fn address(channel: &str) -> String {
    format!("{channel}@example.com")
}
