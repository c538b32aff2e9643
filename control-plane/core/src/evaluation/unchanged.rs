//! Predicts how long a monitor's state will stay the same, so that it needn't be polled until then.
//!
//! The prediction evaluates the monitor at future times, which avoids maintaining a list of
//! time-dependent rules.

use super::{MonitorChanges, MonitorSnapshot, Rechecks, evaluate};
use crate::correlation::{MonitorRegion, RegionState, StateRow, Verdict};
use crate::incident::{EventKind, Open};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Kind;

/// Maximum time between evaluations of an ongoing outage.
pub const LONGEST_UNCHANGED_MS: TimeDelta = TimeDelta::from_mins(10);
/// The future offsets at which to evaluate the monitor. The last is only used for ongoing outages.
const STEPS_MS: [TimeDelta; 4] = [
    TimeDelta::from_secs(8),
    TimeDelta::from_secs(25),
    TimeDelta::from_mins(1),
    LONGEST_UNCHANGED_MS,
];

/// Returns the time until which the monitor needs no evaluation after applying `changes`, or `None`
/// if it may change within seconds.
///
/// Assumes that the agents keep reporting and that the assignments don't change.
pub fn unchanged_until(
    snapshot: &MonitorSnapshot,
    changes: &MonitorChanges,
    rechecks: Rechecks,
    now: Timestamp,
) -> Option<Timestamp> {
    let (monitor, state) = (&snapshot.monitor, changes.state.as_ref().unwrap_or(&snapshot.state));
    // Heartbeat monitors can't be predicted, because their region state is computed for the time at
    // which it is loaded.
    let is_job = monitor.spec.kind == Kind::Heartbeat;
    if is_job
        || state.verdict == Verdict::Unknown
        || monitor.recent.is_watched()
        || changes.has_warning_left
    {
        return None;
    }

    let mut stored = MonitorSnapshot { state: state.clone(), ..snapshot.clone() };
    if let Some(change) = &changes.change {
        stored.incident = match (change.kind(), &snapshot.incident) {
            (EventKind::Resolved, _) => None,
            // The monitor now has two open incidents, but a snapshot can only represent one.
            (EventKind::Opened, Some(_)) => return None,
            (_, before) => Some(Open::after(before.as_ref(), change, now)),
        };
    }
    for (region_id, row) in &changes.rows {
        let seats = stored.monitor.seats.iter_mut();
        seats.filter(|it| it.region_id == Some(*region_id)).for_each(|it| it.row.clone_from(row));
    }

    let is_steady =
        |seat: &MonitorRegion| seat.held.is_some() && (seat.row.is_none() || keeps_failing(seat));
    let goes_on = state.verdict == Verdict::Down && stored.monitor.seats.iter().all(is_steady);
    let steps = &STEPS_MS[..STEPS_MS.len() - usize::from(!goes_on)];
    let times = steps.iter().map(|step| now.saturating_add(*step));
    times.take_while(|at| is_unchanged(stored.clone(), (goes_on, rechecks), *at)).last()
}

fn is_unchanged(
    mut later: MonitorSnapshot,
    (goes_on, rechecks): (bool, Rechecks),
    at: Timestamp,
) -> bool {
    for seat in &mut later.monitor.seats {
        // Assume that the same failure repeats, since any other result triggers an evaluation
        // anyway.
        if goes_on && let Some(row) = &mut seat.row {
            row.observed_at = Some(at);
        }
        if let Some(assignment) = &mut seat.held {
            assignment.complete_through = Some(at);
        }
    }

    let mut changes = evaluate(&mut later, &[], TimeDelta::ZERO, at);
    rechecks.plan(&later, &mut changes, at);
    changes.state.is_none() && changes.change.is_none() && !changes.is_recheck_due
}

/// Returns `true` if the region is down and its latest completed slot failed.
fn keeps_failing(seat: &MonitorRegion) -> bool {
    let Some((held, row)) = seat.held.as_ref().zip(seat.row.as_ref()) else { return false };
    let StateRow { state, revision, failures, newest_slot, .. } = *row;
    let observed_slot = row.observed_at.map(|at| held.slots.first_after(at) - 1);
    let complete_slot =
        held.complete_through.map_or(newest_slot, |at| held.slots.first_after(at) - 1);
    (state, revision) == (RegionState::Down, held.revision)
        && failures > 0
        && observed_slot >= Some(complete_slot)
}
