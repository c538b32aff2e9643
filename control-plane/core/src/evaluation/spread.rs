//! Lets work wait while a failure or a recovery reaches the regions of a monitor one after the other.
//!
//! In a large outage, limits refuse most confirmations. So the regions change over a whole interval, and
//! a warning or a record that is made after the first one would be made again after the next.

use super::evaluate::begins_to_fail;
use super::vote::recovers;
use super::{MonitorChanges, WatchedMonitor};
use crate::correlation::Verdict;
use crate::incident::EventKind;
use crate::time::{TimeDelta, Timestamp};

/// The longest wait for other regions, ms.
const LONGEST_SPREAD_MS: TimeDelta = TimeDelta::from_mins(5);

/// Until when other regions may follow. The notification of a new incident below the quorum waits
/// until then. An outage never waits.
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
