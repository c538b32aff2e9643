//! Defers work while a failure or recovery spreads across a monitor's regions.
//!
//! In a large outage most confirmations are rate limited, so regions change state over a whole
//! interval. Without a delay, warnings and verdict history would be redone after each region
//! changes.

use super::evaluate::is_starting_to_fail;
use super::vote::is_region_recovering;
use super::{MonitorChanges, MonitorWithRegions};
use crate::correlation::Verdict;
use crate::incident::EventKind;
use crate::time::{TimeDelta, Timestamp};

/// Maximum time to wait for the remaining regions to change state.
const MAX_REGION_WAIT: TimeDelta = TimeDelta::from_mins(5);

/// Returns the time by which the other regions should have changed state, if a failure or recovery
/// is spreading.
///
/// Also delays the notification for a new incident below the quorum until that time. Outage
/// notifications are never delayed.
pub fn wait_for_regions(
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
