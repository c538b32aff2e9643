//! Incidents about a region or an agent that is offline. They concern the fleet, not a target.
//!
//! | offline | after one minute | after five minutes |
//! |---|---|---|
//! | every agent of a region | routes that name regions are notified | the scope becomes `global` |
//! | one agent of several in a region | | an incident opens with the scope `global` |
//!
//! A quarantined agent has an incident with the scope `global` at once. With that scope, the
//! default channels are notified too.

use super::{Change, EventKind, Intent, Open};
use crate::correlation::{RegionState, RegionView, SILENT, Scope, Verdict};
use crate::liveness::SilentRegion;
use crate::notification::NoticeKind;
use crate::severity::Severity;
use crate::time_text::elapsed;

/// The cause of the incident of a quarantined agent.
const QUARANTINED: &str = "quarantined";

/// Whether an incident with this cause is about an agent or a region that delivers no results.
pub fn is_absence(cause: Option<&str>) -> bool {
    matches!(cause, Some(SILENT | QUARANTINED))
}

/// Opens the incident of a region whose agents are all offline.
pub fn fall_silent(name: &str, region: &SilentRegion, group_wait_ms: i64, now: i64) -> Change {
    let quiet_for = elapsed(now - region.last_heard_at);
    let agents = match region.agents {
        1 => "its only agent".to_owned(),
        count => format!("its {count} agents"),
    };
    Change {
        kind: EventKind::Opened,
        verdict: Verdict::Unknown,
        scope: Scope::Regional,
        severity: Severity::Warning,
        cause: Some(SILENT.to_owned()),
        summary: format!("region {name} is offline: no heartbeat from {agents} for {quiet_for}"),
        started_at: region.last_heard_at,
        regions: vec![RegionView {
            region: name.to_owned(),
            region_id: Some(region.region_id),
            state: RegionState::Unknown,
            since: Some(region.last_heard_at),
            reason: Some(SILENT.to_owned()),
            message: None,
        }],
        intent: Some(Intent {
            kind: NoticeKind::Opened,
            due_at: now.saturating_add(group_wait_ms),
            quiet: true,
        }),
        reasons: vec![
            "every agent of the region is offline".to_owned(),
            "it has no data, and still counts for the quorum of its monitors".to_owned(),
        ],
    }
}

/// Widens the incident of a region that has been offline for minutes.
pub fn stay_silent(name: &str, open: &Open, now: i64) -> Change {
    let quiet_for = elapsed(now - open.started_at);
    Change {
        kind: EventKind::Widened,
        summary: format!("region {name} has had no agent online for {quiet_for}"),
        ..offline(open.started_at, &open.regions, now)
    }
}

/// Opens the incident of an agent that has been offline for minutes while others of its region are
/// online.
pub fn stay_offline(name: &str, region: &str, last_heard_at: i64, now: i64) -> Change {
    let quiet_for = elapsed(now - last_heard_at);
    Change {
        summary: format!(
            "agent {name} of region {region} has been offline for {quiet_for}; others of the region \
             do its checks"
        ),
        ..offline(last_heard_at, &[without_data(region, last_heard_at)], now)
    }
}

/// Opens the incident of an agent that the control plane has quarantined.
pub fn quarantine(name: &str, region: &str, now: i64) -> Change {
    Change {
        cause: Some(QUARANTINED.to_owned()),
        summary: format!(
            "agent {name} of region {region} is quarantined, and its results are refused. Usually \
             two hosts have its key. Revoke it, and enrol each host with an empty data folder"
        ),
        reasons: vec!["it sent two different batches with the same number".to_owned()],
        ..offline(now, &[without_data(region, now)], now)
    }
}

fn without_data(region: &str, since: i64) -> RegionView {
    RegionView {
        region: region.to_owned(),
        region_id: None,
        state: RegionState::Unknown,
        since: Some(since),
        reason: Some(SILENT.to_owned()),
        message: None,
    }
}

fn offline(started_at: i64, regions: &[RegionView], now: i64) -> Change {
    Change {
        kind: EventKind::Opened,
        verdict: Verdict::Unknown,
        scope: Scope::Global,
        severity: Severity::Warning,
        cause: Some(SILENT.to_owned()),
        summary: String::new(),
        started_at,
        regions: regions.to_vec(),
        intent: Some(Intent { kind: NoticeKind::Opened, due_at: now, quiet: true }),
        reasons: vec!["it has been offline for five minutes".to_owned()],
    }
}

/// Resolves the incident of an agent. `known`: the agent is still enrolled.
pub fn back_online(name: &str, known: bool, open: &Open, now: i64) -> Change {
    let after = elapsed(now - open.started_at);
    let summary = match known {
        true => format!("agent {name} is online again after {after}"),
        false => format!("agent {name} was offline for {after}, and was then removed"),
    };
    Change {
        kind: EventKind::Resolved,
        summary,
        intent: open.notified_quietly.then_some(Intent {
            kind: NoticeKind::Resolved,
            due_at: now,
            quiet: true,
        }),
        reasons: vec!["it is online again, or was removed".to_owned()],
        ..offline(open.started_at, &open.regions, now)
    }
}

/// Resolves the incident of a region. `anybody`: the region still has agents. `notified`: a
/// notification of its beginning was sent or waits.
pub fn hear_again(name: &str, anybody: bool, started_at: i64, notified: bool, now: i64) -> Change {
    let after = elapsed(now - started_at);
    let (summary, why) = match anybody {
        true => (
            format!("region {name} is online again after {after}"),
            "an agent of the region is online",
        ),
        false => (
            format!("region {name} was offline for {after}, and has no agent left"),
            "the region has no agent left",
        ),
    };
    Change {
        kind: EventKind::Resolved,
        verdict: Verdict::Unknown,
        scope: Scope::Regional,
        severity: Severity::Warning,
        cause: Some(SILENT.to_owned()),
        summary,
        started_at,
        regions: Vec::new(),
        intent: notified.then_some(Intent { kind: NoticeKind::Resolved, due_at: now, quiet: true }),
        reasons: vec![why.to_owned()],
    }
}
