//! Defers work while a failure or recovery spreads across a monitor's regions.
//!
//! In a large outage most confirmations are rate limited, so regions change state over a whole
//! interval. Without a delay, warnings and verdict history would be redone after each region
//! changes.

use super::evaluate::begins_to_fail;
use super::vote::recovers;
use super::{MonitorChanges, WatchedMonitor};
use crate::correlation::Verdict;
use crate::incident::EventKind;
use crate::time::{TimeDelta, Timestamp};

/// Maximum time to wait for the remaining regions to change state.
const LONGEST_SPREAD_MS: TimeDelta = TimeDelta::from_mins(5);

/// Returns the time by which the other regions should have changed state, if a failure or recovery
/// is spreading.
///
/// Also delays the notification for a new incident below the quorum until that time. Outage
/// notifications are never delayed.
pub fn wait_for_regions(
    monitor: &WatchedMonitor,
    changes: &mut MonitorChanges,
    now: Timestamp,
) -> Option<Timestamp> {
    let interval_ms = TimeDelta::from_std(monitor.spec.interval.0);
    let until = now + interval_ms.min(LONGEST_SPREAD_MS);
    let is_spreading = begins_to_fail(monitor);
    if let Some(change) = &mut changes.change
        && is_spreading
        && (change.kind(), change.verdict) == (EventKind::Opened, Verdict::Up)
        && let Some(intent) = &mut change.intent
    {
        intent.due_at = intent.due_at.max(until);
    }
    (is_spreading || monitor.seats.iter().any(recovers)).then_some(until)
}
