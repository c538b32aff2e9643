//! Checks that a target with persistent partial failures is not reported as up, and that no other
//! target has a failure rate.

use super::course::Course;
use super::{At, was_changed_lately};
use crate::scenario::FaultKind;
use crate::world::cast::MonitorIndex;
use crate::world::truth::{Extent, Failure};
use hyperverge_control_core::correlation::Verdict;

/// Number of checks per region within which a failure rate of at least 20% must be detected.
const FOUND_AFTER: i64 = 60;
/// Number of checks, across all regions, within which a failure rate must have cleared.
const ENDED_AFTER: i64 = 110;

/// Returns `true` if HyperVerge reports a failure rate for the monitor, and the ground truth allows
/// one.
pub(super) fn has_rate(at: &At<'_>, monitor: MonitorIndex) -> bool {
    claims_rate(at, monitor) && may_have_rate(at, monitor, at.now)
}

fn claims_rate(at: &At<'_>, monitor: MonitorIndex) -> bool {
    at.control.db.recent.get(&monitor).is_some_and(|recent| recent.active_rate().is_some())
}

/// Returns `true` if the monitor may have failed intermittently by `now`. This includes slow
/// targets, whose response times may be close to the timeout.
pub(super) fn may_have_rate(at: &At<'_>, monitor: MonitorIndex, now: i64) -> bool {
    scattering(at, monitor).any(|extent| extent.from <= now)
}

fn scattering<'a>(at: &At<'a>, monitor: MonitorIndex) -> impl Iterator<Item = &'a Extent> {
    let scatters =
        |it: &Extent| it.share < 1.0 || matches!(it.kind, FaultKind::Flap | FaultKind::Slow);
    at.truth.extents.iter().filter(move |it| it.monitors.contains(&monitor) && scatters(it))
}

/// Returns `true` if any monitor has had too few checks since the last fault to clear a confirmed
/// or suspected failure rate.
pub(super) fn any_may_last(at: &At<'_>) -> bool {
    let rests_from = at.truth.extents.iter().map(|extent| extent.until).max().unwrap_or(0);
    at.control.db.recent.iter().any(|(monitor, recent)| {
        let watched = &at.cast.monitors[*monitor];
        let regions = i64::try_from(watched.seats.len()).unwrap_or(i64::MAX);
        (has_rate(at, *monitor) || recent.is_rate_suspected())
            && (at.now - rests_from) / watched.interval * regions < ENDED_AFTER
    })
}

/// Returns a violation if the monitor has a spurious failure rate, or is up despite a real one.
pub(super) fn tick(at: &At<'_>, course: &Course, monitor: MonitorIndex) -> Option<String> {
    let (watched, state) =
        (&at.cast.monitors[monitor], at.control.db.monitor_states.get(&monitor)?);
    if claims_rate(at, monitor) && !may_have_rate(at, monitor, at.now) {
        return Some(format!("{} has a failure rate, and no fault scatters", watched.name()));
    }

    let is_due = |it: &Extent| {
        (it.failure, it.kind) == (Failure::Down, FaultKind::Status)
            && it.share >= 0.2
            && watched.seats.iter().all(|region| it.regions.contains(region))
            && (it.from + FOUND_AFTER * watched.interval..it.until).contains(&at.now)
            && !course.is_ours(it.from, at.now)
            && at.control.db.distrust_periods.iter().next().is_none()
    };
    let is_judged = watched.changed_at.is_none() && !was_changed_lately(at, monitor);
    (is_judged && state.verdict == Verdict::Up && scattering(at, monitor).any(is_due))
        .then(|| format!("{} is up, and a share of its checks fails", watched.name()))
}
