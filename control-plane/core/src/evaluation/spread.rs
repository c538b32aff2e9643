//! Defers work while a failure or recovery spreads across a monitor's regions.
//!
//! In a large outage, rate limits block most confirmation checks. Regions then notice the change
//! one by one, over a whole check interval. Waiting avoids recomputing warnings and history after
//! each region.

use super::evaluate::is_starting_to_fail;
use super::vote::is_region_recovering;
use super::{MonitorChanges, MonitorWithRegions};
use crate::correlation::Verdict;
use crate::incident::EventKind;
use crate::time::{TimeDelta, Timestamp};

/// Maximum time to wait for the remaining regions to change state.
const MAX_REGION_WAIT: TimeDelta = TimeDelta::from_mins(5);

/// If only some regions have seen a failure or recovery, returns the time by which the others
/// should see it too.
///
/// If a new incident affects too few regions to be an outage, its notification is delayed until
/// that time. Outage notifications are never delayed.
pub(super) fn wait_for_regions(
    monitor: &MonitorWithRegions,
    changes: &mut MonitorChanges,
    now: Timestamp,
) -> Option<Timestamp> {
    let interval = TimeDelta::from_std(monitor.spec.interval.0);
    let deadline = now + interval.min(MAX_REGION_WAIT);
    let is_spreading = is_starting_to_fail(monitor);
    if let Some(change) = &mut changes.change
        && is_spreading
        && (change.kind(), change.verdict) == (EventKind::Opened, Verdict::Up)
        && let Some(notification) = &mut change.intent
    {
        notification.due_at = notification.due_at.max(deadline);
    }
    (is_spreading || monitor.regions.iter().any(is_region_recovering)).then_some(deadline)
}
