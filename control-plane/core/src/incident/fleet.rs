//! Incidents for offline regions and agents. These concern the fleet rather than a monitored
//! target.
//!
//! | Offline | After one minute | After five minutes |
//! |---|---|---|
//! | All agents in a region | Routes that match regions are notified | The scope becomes `global` |
//! | One of several agents in a region | | A `global` incident opens |
//!
//! A quarantined agent gets a `global` incident immediately. Global incidents also notify the
//! default channels.

use super::{Closing, Condition, Failure, Intent, Notify, Open};
use crate::correlation::{RegionState, RegionView, SILENT, Scope};
use crate::ids::RegionId;
use crate::liveness::{Input, SilentRegion};
use crate::notification::NoticeKind;
use crate::recovery::{Ending, Observation, Proof};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::elapsed;

/// The cause recorded for a quarantined agent's incident.
const QUARANTINED: &str = "quarantined";

/// Returns `true` if `cause` means that an agent or region isn't delivering results.
pub fn is_absence(cause: Option<&str>) -> bool {
    matches!(cause, Some(SILENT | QUARANTINED))
}

/// Returns the condition for a region whose agents are all offline.
pub fn region_offline(
    name: &str,
    region: &SilentRegion,
    group_wait_ms: TimeDelta,
    now: Timestamp,
) -> Condition {
    let (since, quiet_for) = (region.last_heard_at, elapsed(now - region.last_heard_at));
    let agents = match region.agents {
        1 => "its only agent".to_owned(),
        count => format!("its {count} agents"),
    };
    let summary = format!("region {name} is offline: no heartbeat from {agents} for {quiet_for}");

    let mut failure = Failure {
        scope: Scope::Regional,
        regions: vec![RegionView {
            region_id: Some(region.region_id),
            ..without_data(name, since)
        }],
        notify: Notify::IfWorse { wait_ms: group_wait_ms },
        ..Failure::warning(SILENT, summary, since, "every agent of the region is offline")
    };
    failure.reasons.push("it has no data, and still counts for the quorum of its monitors".into());
    failure.into()
}

/// Returns the escalated condition for a region that has been offline for five minutes.
pub fn region_long_offline(name: &str, open: &Open, now: Timestamp) -> Condition {
    let summary =
        format!("region {name} has had no agent online for {}", elapsed(now - open.started_at));
    // Send an opening notification, because the default channels haven't heard about this incident
    // yet.
    let notify = Notify::With(Some(Intent { kind: NoticeKind::Opened, due_at: now, quiet: true }));
    Failure { notify, regions: open.regions.clone(), ..offline(summary, name, open.started_at) }
        .into()
}

/// Returns the condition for an agent that has been offline for five minutes while others in its
/// region are online.
pub fn agent_offline(
    name: &str,
    region: &str,
    last_heard_at: Timestamp,
    now: Timestamp,
) -> Condition {
    let quiet_for = elapsed(now - last_heard_at);
    let summary = format!(
        "agent {name} of region {region} has been offline for {quiet_for}; others of the region do \
         its checks"
    );
    offline(summary, region, last_heard_at).into()
}

/// Returns the condition for an agent that the control plane has quarantined.
pub fn agent_quarantined(name: &str, region: &str, now: Timestamp) -> Condition {
    let summary = format!(
        "agent {name} of region {region} is quarantined, and its results are refused. Usually two \
         hosts have its key. Revoke it, and enrol each host with an empty data folder"
    );
    let reason = "its sessions or its batches contradict each other";
    let regions = vec![without_data(region, now)];
    Failure { regions, ..Failure::warning(QUARANTINED, summary, now, reason) }.into()
}

/// Returns the condition for an offline agent that has since reconnected or been removed.
pub fn agent_back(
    fleet: &Input,
    (id, name): (&str, &str),
    open: &Open,
    now: Timestamp,
) -> Condition {
    let after = elapsed(now - open.started_at);
    let Some(agent) = fleet.agents.iter().find(|agent| agent.id == id) else {
        let summary = format!("agent {name} was offline for {after}, and was then removed");
        return Closing::new(summary, "it is not enrolled any more").because(Ending::Deleted);
    };

    let summary = format!("agent {name} is online again after {after}");
    Closing::new(summary, "it sends heartbeats").if_proven(heard(
        agent.last_heartbeat_at,
        open,
        now,
    ))
}

/// Returns the condition for an offline region that has since reconnected or lost all of its
/// agents.
pub fn region_back(
    fleet: &Input,
    (id, name): (RegionId, &str),
    open: &Open,
    now: Timestamp,
) -> Condition {
    let after = elapsed(now - open.started_at);
    let closing =
        |summary, why| Closing { regions: Some(Vec::new()), ..Closing::new(summary, why) };
    if !fleet.counts_on(id) {
        let summary = format!("region {name} was offline for {after}, and has no agent left");
        return closing(summary, "the region has no agent left").because(Ending::Deleted);
    }

    let agents = fleet.agents.iter().filter(|agent| agent.region_id == id && !agent.barred);
    let proof = agents.filter_map(|agent| heard(agent.last_heartbeat_at, open, now)).next();
    let summary = format!("region {name} is online again after {after}");
    closing(summary, "an agent of the region is online").if_proven(proof)
}

/// Returns proof of recovery if a heartbeat arrived strictly after the incident's start, which is
/// itself the time of a heartbeat.
fn heard(last_heartbeat_at: Option<Timestamp>, open: &Open, now: Timestamp) -> Option<Proof> {
    Proof::from_observation(
        last_heartbeat_at.map(Observation::AgentHeartbeat),
        open.started_at,
        now,
    )
}

fn offline(summary: String, region: &str, since: Timestamp) -> Failure {
    let reason = "it has been offline for five minutes";
    let regions = vec![without_data(region, since)];
    Failure { regions, ..Failure::warning(SILENT, summary, since, reason) }
}

fn without_data(region: &str, since: Timestamp) -> RegionView {
    RegionView {
        region: region.to_owned(),
        region_id: None,
        state: RegionState::Unknown,
        since: Some(since),
        reason: Some(SILENT.to_owned()),
        message: None,
        failure: None,
    }
}
