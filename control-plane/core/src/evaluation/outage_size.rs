//! Decides which work to skip or defer when many monitors are evaluated at once.
//!
//! Monitors in a small outage are simply re-evaluated every second. In a larger outage, a monitor
//! is only re-evaluated when a new result arrives or when its state could change.

use super::spread::wait_for_regions;
use super::{
    ConfirmationBudget, MonitorChanges, MonitorSnapshot, RecheckAvailability, evaluate,
    unchanged_until,
};
use crate::time::{TimeDelta, Timestamp};

/// The size of an outage, as defined by [`OverloadLimits`](crate::overload::OverloadLimits).
#[derive(Debug, Clone)]
pub enum OutageSize {
    Small,
    /// Rechecks are only scheduled while the budget for confirmation checks allows them.
    Large(ConfirmationBudget),
    /// Rechecks are disabled.
    Huge,
}

/// The work that can wait after a monitor has been evaluated.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Deferrals {
    /// The monitor needs no periodic evaluation until this time.
    pub unchanged_until: Option<Timestamp>,
    /// The time by which the remaining regions should have seen the same failure or recovery. The
    /// monitor's history needn't be recalculated before then.
    pub regions_due_at: Option<Timestamp>,
}

impl OutageSize {
    /// Evaluates a monitor without new reports, and schedules its next recheck if one is available.
    pub fn evaluate_and_recheck(
        &self,
        snapshot: &mut MonitorSnapshot,
        group_wait: TimeDelta,
        now: Timestamp,
    ) -> MonitorChanges {
        let mut changes = evaluate(snapshot, &[], group_wait, now);
        self.recheck_availability(snapshot).plan(snapshot, &mut changes, now);
        changes
    }

    /// Returns the work that can wait. Call this before storing `changes`, because it may also
    /// delay their notification about a failure below the quorum.
    pub fn defer_work(
        &self,
        snapshot: &MonitorSnapshot,
        changes: &mut MonitorChanges,
        now: Timestamp,
    ) -> Deferrals {
        if matches!(self, Self::Small) {
            return Deferrals::default();
        }
        let rechecks = self.recheck_availability(snapshot);
        Deferrals {
            unchanged_until: unchanged_until(snapshot, changes, rechecks, now),
            regions_due_at: wait_for_regions(&snapshot.monitor, changes, now),
        }
    }

    /// Returns whether the monitor can be rechecked in an outage of this size.
    pub fn recheck_availability(&self, snapshot: &MonitorSnapshot) -> RecheckAvailability {
        match self {
            Self::Small => RecheckAvailability::Available,
            Self::Large(budget) => budget.recheck_availability(snapshot.monitor.monitor_id),
            Self::Huge => RecheckAvailability::RateLimited,
        }
    }
}
