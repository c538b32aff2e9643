//! Predicts how long a monitor's state will stay the same, so that it needn't be polled until then.
//!
//! The prediction evaluates the monitor at future times, which avoids maintaining a list of
//! time-dependent rules.

use super::{MonitorChanges, MonitorSnapshot, RecheckAvailability, evaluate};
use crate::correlation::{MonitorRegion, RegionState, StateRow, Thresholds, Verdict};
use crate::incident::{EventKind, OpenIncident};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Kind;

/// Maximum time between evaluations of an ongoing outage.
pub const MAX_EVALUATION_INTERVAL: TimeDelta = TimeDelta::from_mins(10);
/// The future offsets at which to evaluate the monitor. The last is only used for ongoing outages.
const LOOKAHEAD_STEPS: [TimeDelta; 4] = [
    TimeDelta::from_secs(8),
    TimeDelta::from_secs(25),
    TimeDelta::from_mins(1),
    MAX_EVALUATION_INTERVAL,
];

/// Returns the time until which the monitor needs no evaluation after applying `changes`, or `None`
/// if it may change within seconds.
///
/// Assumes that the agents keep reporting and that the assignments don't change.
pub fn unchanged_until(
    snapshot: &MonitorSnapshot,
    changes: &MonitorChanges,
    rechecks: RecheckAvailability,
    now: Timestamp,
) -> Option<Timestamp> {
    let monitor = &snapshot.monitor;
    let state = changes.state.as_ref().unwrap_or(&snapshot.state);
    // Don't predict how long a heartbeat monitor stays unchanged. Its state is computed when it is
    // loaded, and only applies to that moment.
    let is_heartbeat = monitor.spec.kind == Kind::Heartbeat;
    if is_heartbeat
        || state.verdict == Verdict::Unknown
        || monitor.recent_checks.is_tracking()
        || changes.has_remaining_warning
    {
        return None;
    }

    let mut updated_snapshot = MonitorSnapshot { state: state.clone(), ..snapshot.clone() };
    if let Some(change) = &changes.change {
        updated_snapshot.incident = match (change.kind(), &snapshot.incident) {
            (EventKind::Resolved, _) => None,
            // The monitor now has two open incidents, but a snapshot can only represent one.
            (EventKind::Opened, Some(_)) => return None,
            (_, previous_incident) => {
                Some(OpenIncident::after_change(previous_incident.as_ref(), change, now))
            }
        };
    }
    for (region_id, row) in &changes.rows {
        let regions = updated_snapshot.monitor.regions.iter_mut();
        regions
            .filter(|region| region.region_id == Some(*region_id))
            .for_each(|region| region.row.clone_from(row));
    }

    // A failure after a gap in the results starts a new streak, but `OngoingOutage` would count it
    // as a repeat of the failure before the gap.
    let stale_after = Thresholds::from_spec(&monitor.spec).stale_after;
    let has_stale_failure = |region: &MonitorRegion| {
        let row = region.row.as_ref().filter(|row| row.state == RegionState::Down);
        region.assignment.is_some()
            && row.and_then(|row| row.observed_at).is_some_and(|at| now - at > stale_after)
    };
    if updated_snapshot.monitor.regions.iter().any(has_stale_failure) {
        return None;
    }

    let is_steady = |region: &MonitorRegion| {
        region.assignment.is_some() && (region.row.is_none() || is_still_failing(region))
    };
    let is_ongoing_outage =
        state.verdict == Verdict::Down && updated_snapshot.monitor.regions.iter().all(is_steady);
    let steps = &LOOKAHEAD_STEPS[..LOOKAHEAD_STEPS.len() - usize::from(!is_ongoing_outage)];
    let times = steps.iter().map(|step| now.saturating_add(*step));
    times
        .take_while(|at| {
            is_unchanged_at(updated_snapshot.clone(), is_ongoing_outage, rechecks, *at)
        })
        .last()
}

fn is_unchanged_at(
    mut snapshot: MonitorSnapshot,
    is_ongoing_outage: bool,
    rechecks: RecheckAvailability,
    at: Timestamp,
) -> bool {
    for region in &mut snapshot.monitor.regions {
        // Assume that the same failure repeats, since any other result triggers an evaluation
        // anyway.
        if is_ongoing_outage && let Some(row) = &mut region.row {
            row.observed_at = Some(at);
        }
        if let Some(assignment) = &mut region.assignment {
            assignment.complete_through = Some(at);
        }
    }

    let mut changes = evaluate(&mut snapshot, &[], TimeDelta::ZERO, at);
    rechecks.plan(&snapshot, &mut changes, at);
    changes.state.is_none() && changes.change.is_none() && !changes.is_recheck_due
}

/// Returns `true` if the region is down and its latest completed scheduled check failed.
fn is_still_failing(region: &MonitorRegion) -> bool {
    let Some((assignment, row)) = region.assignment.as_ref().zip(region.row.as_ref()) else {
        return false;
    };
    let StateRow { state, revision, failures, latest_slot, .. } = *row;
    let observed_slot = row.observed_at.map(|at| assignment.slots.first_after(at) - 1);
    let complete_slot =
        assignment.complete_through.map_or(latest_slot, |at| assignment.slots.first_after(at) - 1);
    (state, revision) == (RegionState::Down, assignment.revision)
        && failures > 0
        && observed_slot >= Some(complete_slot)
}
