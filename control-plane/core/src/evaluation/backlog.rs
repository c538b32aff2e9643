//! A backlog arrives with its oldest results first. Their successes do not show that a target is up now.

use super::MonitorSnapshot;
use crate::correlation::{BEHIND_MS, Evaluation, RegionState, RegionView, Verdict};
use crate::time::{TimeDelta, Timestamp};

/// A backlog is still arriving if its newest batch is younger than this, ms.
pub const ARRIVING_MS: TimeDelta = TimeDelta::from_secs(10);

/// Whether an unknown monitor would be up only by results that newer ones are about to follow.
/// The end of an outage is left to the record, which its notification waits for.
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
