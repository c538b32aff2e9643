//! Prevents old successes in a backlog from marking a monitor as up. Backlogs arrive oldest first,
//! so they don't show the target's current state.

use super::MonitorSnapshot;
use crate::correlation::{BEHIND_MS, Evaluation, RegionState, RegionView, Verdict};
use crate::time::{TimeDelta, Timestamp};

/// A backlog is considered to still be arriving for this long after its latest batch.
pub const ARRIVING_MS: TimeDelta = TimeDelta::from_secs(10);

/// Returns `true` if a monitor would go from `unknown` to `up` based only on a backlog that is
/// still arriving.
///
/// Outages are exempt, because their recovery notification already waits for the verdict history.
pub(super) fn is_catching_up(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    now: Timestamp,
) -> bool {
    let MonitorSnapshot { monitor, state, incident, delayed_until } = snapshot;
    let is_behind = |region: &RegionView| {
        let seat = monitor.seats.iter().find(|seat| seat.region == region.region);
        let through = seat.and_then(|seat| seat.held.as_ref()?.complete_through);
        through.is_some_and(|at| now - at > BEHIND_MS)
    };
    (state.verdict, evaluation.verdict) == (Verdict::Unknown, Verdict::Up)
        && delayed_until.is_some_and(|at| now - at < ARRIVING_MS)
        && incident.as_ref().is_none_or(|open| open.widest_down.is_none())
        && evaluation.of(RegionState::Up).all(is_behind)
}
