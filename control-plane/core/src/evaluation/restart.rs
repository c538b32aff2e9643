//! Handles the gap in results after an edit restarts a monitor's checks. The gap must not end a
//! failing verdict or resolve an incident.

use super::{MonitorSnapshot, WatchedMonitor};
use crate::correlation::{
    DISTRUSTED, Evaluation, RegionState, RegionView, SILENT, Thresholds, Verdict, is_inconclusive,
};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Kind;

/// How long regions may take to resume checking after an edit.
const RESTART_MS: TimeDelta = TimeDelta::from_secs(90);

/// Returns `true` if the verdict is only unknown because an edit has restarted the checks.
pub(super) fn is_restarting(
    monitor: &WatchedMonitor,
    evaluation: &Evaluation,
    now: Timestamp,
) -> bool {
    evaluation.verdict == Verdict::Unknown && restarting(monitor, evaluation, now).next().is_some()
}

/// Returns `true` if the incident should stay open, because a region that was failing has restarted
/// rather than recovered.
pub(super) fn keeps_incident(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    now: Timestamp,
) -> bool {
    let failed = |region: &RegionView| {
        let mut before = snapshot.incident.iter().flat_map(|open| &open.regions);
        before.any(|one| {
            one.region == region.region
                && matches!(one.state, RegionState::Down | RegionState::Degraded)
        })
    };
    (evaluation.verdict, evaluation.down) == (Verdict::Up, 0)
        && restarting(&snapshot.monitor, evaluation, now).any(failed)
}

/// Returns `true` if the monitor was edited so recently that the live verdict may have missed
/// results.
pub(super) fn was_edited(monitor: &WatchedMonitor, now: Timestamp) -> bool {
    is_edited_within(monitor, RESTART_MS, now)
}

/// Returns the regions that only lack data because of a recent edit.
fn restarting<'a>(
    monitor: &WatchedMonitor,
    evaluation: &'a Evaluation,
    now: Timestamp,
) -> impl Iterator<Item = &'a RegionView> {
    let within = RESTART_MS.min(Thresholds::of(&monitor.spec).stale_after_ms);
    // Heartbeat monitors have no checks to restart.
    let is_edited = monitor.spec.kind != Kind::Heartbeat && is_edited_within(monitor, within, now);
    evaluation.of(RegionState::Unknown).filter(move |region| {
        let reason = region.reason.as_deref().unwrap_or_default();
        is_edited && ![SILENT, DISTRUSTED].contains(&reason) && !is_inconclusive(reason)
    })
}

fn is_edited_within(monitor: &WatchedMonitor, ms: TimeDelta, now: Timestamp) -> bool {
    monitor.revised_at.is_some_and(|at| (TimeDelta::ZERO..ms).contains(&(now - at)))
}
