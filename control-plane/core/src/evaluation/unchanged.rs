//! Finds until when time alone changes nothing about a monitor, so that nothing polls it meanwhile.
//!
//! It evaluates the monitor at later times. So it needs no list of the rules that depend on time.

use super::{MonitorChanges, MonitorSnapshot, Rechecks, evaluate};
use crate::correlation::{MonitorRegion, RegionState, StateRow, Verdict};
use crate::incident::{EventKind, Open};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Kind;

/// An outage that only goes on is evaluated at least this often, ms.
pub const LONGEST_UNCHANGED_MS: TimeDelta = TimeDelta::from_mins(10);
/// How far ahead it looks, ms. The last step is only for such an outage.
const STEPS_MS: [TimeDelta; 4] = [
    TimeDelta::from_secs(8),
    TimeDelta::from_secs(25),
    TimeDelta::from_mins(1),
    LONGEST_UNCHANGED_MS,
];

/// The time for a monitor that was evaluated with these `changes`. It holds while its agents keep reporting,
/// and its assignments stay. `None` if it may change within seconds.
pub fn unchanged_until(
    snapshot: &MonitorSnapshot,
    changes: &MonitorChanges,
    rechecks: Rechecks,
    now: Timestamp,
) -> Option<Timestamp> {
    let (monitor, state) = (&snapshot.monitor, changes.state.as_ref().unwrap_or(&snapshot.state));
    // The region of a job is made for the time at which it is read.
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
            // The snapshot has only one of its two incidents.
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
        // Any other result than the same failure has the monitor evaluated.
        seat.row.iter_mut().filter(|_| goes_on).for_each(|row| row.observed_at = Some(at));
        seat.held.iter_mut().for_each(|held| held.complete_through = Some(at));
    }
    let mut changes = evaluate(&mut later, &[], TimeDelta::ZERO, at);
    rechecks.plan(&later, &mut changes, at);
    changes.state.is_none() && changes.change.is_none() && !changes.is_recheck_due
}

/// Whether the region is down, and has failed in its newest complete slot.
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
