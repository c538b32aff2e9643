//! Decides whether an edit restarts a monitor's checks, and handles the gap in results if it does.
//! The gap must not end a failing verdict or resolve an incident.

use super::{MonitorSnapshot, MonitorWithRegions};
use crate::correlation::{
    AGENT_OFFLINE, DISTRUSTED, Evaluation, RegionState, RegionView, Thresholds, Verdict,
    is_inconclusive,
};
use crate::incident::Criteria;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::ops::RangeInclusive;

/// How long regions may take to report, once their first check after an edit is due.
const RESTART_GRACE_PERIOD: TimeDelta = TimeDelta::from_secs(90);

/// Returns `true` if an edit leaves the check as it was, so that its schedule, region states and
/// results carry over to the new revision. Both specifications must include their secret values.
pub fn is_same_check(old_spec: &MonitorSpec, new_spec: &MonitorSpec) -> bool {
    old_spec.enabled
        && new_spec.enabled
        && new_spec.kind != Kind::Heartbeat
        && old_spec.interval == new_spec.interval
        && Criteria::from_spec(old_spec) == Criteria::from_spec(new_spec)
}

impl MonitorWithRegions {
    /// Returns the revisions whose results count towards the monitor's current state.
    pub fn check_revisions(&self) -> RangeInclusive<i64> {
        self.check_revision..=self.revision
    }
}

/// Returns `true` if the monitor keeps its stored state, because the verdict is only unknown while
/// an edit restarts the checks. A monitor whose check has changed needs new results to be up.
pub(super) fn keeps_state_after_edit(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    now: Timestamp,
) -> bool {
    let MonitorSnapshot { monitor, state, .. } = snapshot;
    matches!(state.verdict, Verdict::Down | Verdict::Degraded)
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

/// Returns `true` from the last edit until `window` after the first checks that followed it were
/// due. The pacer can delay those checks by up to one interval.
fn was_edited_within(monitor: &MonitorWithRegions, window: TimeDelta, now: Timestamp) -> bool {
    monitor.revised_at.is_some_and(|edited_at| {
        let latest_start = edited_at + TimeDelta::from_std(monitor.spec.interval.0);
        let restarted_at = monitor.results_missing_since(edited_at).min(latest_start);
        (edited_at..restarted_at + window).contains(&now)
    })
}
