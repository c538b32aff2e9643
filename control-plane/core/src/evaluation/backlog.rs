//! Prevents old successes in a backlog from marking a monitor as up. Backlogs arrive oldest first,
//! so they don't show the target's current state.

use super::MonitorSnapshot;
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::overload::{BATCH_INTERVAL, is_late};
use crate::time::Timestamp;

/// Returns `true` if a monitor would go from `unknown` to `up` based only on old results that an
/// agent is still uploading.
///
/// Returns `false` for outages, because their recovery notification already waits until the
/// monitor's history has been recalculated.
pub(super) fn is_catching_up(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    now: Timestamp,
) -> bool {
    let MonitorSnapshot { monitor, state, incident, results_delayed_until } = snapshot;
    let is_behind = |view: &RegionView| {
        let region = monitor.regions.iter().find(|region| region.region == view.region);
        let complete_through =
            region.and_then(|region| region.assignment.as_ref()?.complete_through);
        complete_through.is_some_and(|at| is_late(at, now))
    };
    (state.verdict, evaluation.verdict) == (Verdict::Unknown, Verdict::Up)
        && results_delayed_until.is_some_and(|at| now - at < BATCH_INTERVAL)
        && incident.as_ref().is_none_or(|open_incident| open_incident.max_down_scope.is_none())
        && evaluation.regions_in(RegionState::Up).all(is_behind)
}
