//! Handles the gap in results after an edit restarts a monitor's checks. The gap must not end a
//! failing verdict or resolve an incident, and a cosmetic edit must not change the verdict at all.

use super::{MonitorSnapshot, MonitorWithRegions};
use crate::correlation::{
    AGENT_OFFLINE, DISTRUSTED, Evaluation, RegionState, RegionView, Thresholds, Verdict,
    is_inconclusive,
};
use crate::incident::Criteria;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};

/// How long regions may take to resume checking after an edit.
pub const RESTART_GRACE_PERIOD: TimeDelta = TimeDelta::from_secs(90);

/// Returns `true` if results from before an edit still show whether the monitor is up, because the
/// same check runs in the same regions.
pub fn is_cosmetic_edit(old_spec: &MonitorSpec, new_spec: &MonitorSpec) -> bool {
    old_spec.regions == new_spec.regions
        && Criteria::from_spec(old_spec) == Criteria::from_spec(new_spec)
}

/// Returns `true` if the monitor keeps its stored state, because the verdict is only unknown while
/// an edit restarts the checks. A monitor whose check has changed needs new results to be up.
pub(super) fn keeps_state_after_edit(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    now: Timestamp,
) -> bool {
    let MonitorSnapshot { monitor, state, .. } = snapshot;
    let is_still_valid = match state.verdict {
        Verdict::Down | Verdict::Degraded => true,
        Verdict::Up => monitor.has_cosmetic_edit,
        Verdict::Unknown => false,
    };
    is_still_valid
        && evaluation.verdict == Verdict::Unknown
        && restarting_regions(monitor, evaluation, now).next().is_some()
}

/// Returns `true` if the incident should stay open, because a failing region's state was reset by a
/// monitor edit rather than by a recovery.
pub(super) fn is_awaiting_restarted_region(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    now: Timestamp,
) -> bool {
    let was_failing = |region: &RegionView| {
        let mut incident_regions = snapshot.incident.iter().flat_map(|incident| &incident.regions);
        incident_regions.any(|previous| {
            previous.region == region.region
                && matches!(previous.state, RegionState::Down | RegionState::Degraded)
        })
    };
    (evaluation.verdict, evaluation.down) == (Verdict::Up, 0)
        && restarting_regions(&snapshot.monitor, evaluation, now).any(was_failing)
}

/// Returns `true` if the monitor was edited so recently that the live verdict may have missed
/// results.
pub(super) fn was_recently_edited(monitor: &MonitorWithRegions, now: Timestamp) -> bool {
    was_edited_within(monitor, RESTART_GRACE_PERIOD, now)
}

/// Returns the regions that only lack data because of a recent edit.
fn restarting_regions<'a>(
    monitor: &MonitorWithRegions,
    evaluation: &'a Evaluation,
    now: Timestamp,
) -> impl Iterator<Item = &'a RegionView> {
    let grace_period = RESTART_GRACE_PERIOD.min(Thresholds::from_spec(&monitor.spec).stale_after);
    // Heartbeat monitors have no checks to restart.
    let is_edited =
        monitor.spec.kind != Kind::Heartbeat && was_edited_within(monitor, grace_period, now);
    evaluation.regions_in(RegionState::Unknown).filter(move |region| {
        let reason = region.reason.as_deref().unwrap_or_default();
        is_edited && ![AGENT_OFFLINE, DISTRUSTED].contains(&reason) && !is_inconclusive(reason)
    })
}

fn was_edited_within(monitor: &MonitorWithRegions, window: TimeDelta, now: Timestamp) -> bool {
    monitor.revised_at.is_some_and(|at| (TimeDelta::ZERO..window).contains(&(now - at)))
}
