//! Error budgets: the amount of downtime that an SLO allows.

use super::Target;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{State, TimeSpent, Timeline};
use crate::words::words;
use std::ops::Range;

/// Number of intervals in a burn-down curve.
const STEPS: i64 = 60;

/// Whether an SLO is being met.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ObjectiveStatus {
    Met,
    Missed,
    Unknown,
}
words!(
    /// `met` while downtime is within the error budget. `unknown` if no time has been measured, or if the SLO would be met but currently has no data.
    ObjectiveStatus,
    "status",
    Met = "met",
    Missed = "missed",
    Unknown = "unknown"
);

/// An SLO's error budget for one time window.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Budget {
    /// Time spent in each state. `down` is the time charged against the budget.
    pub time: TimeSpent,
    /// Total allowed downtime. Periods without data add nothing to it, but the remainder of a
    /// calendar month does.
    pub allowed_ms: f64,
}

impl Budget {
    pub fn of(
        timeline: &Timeline,
        target: Target,
        window: &Range<Timestamp>,
        now: Timestamp,
    ) -> Self {
        let time = timeline.spent(window.start..window.end.min(now));
        Self {
            time,
            allowed_ms: target.allowed(time.known() + (window.end - now).max(TimeDelta::ZERO)),
        }
    }

    pub fn status(&self) -> ObjectiveStatus {
        if self.time.known() == TimeDelta::ZERO {
            ObjectiveStatus::Unknown
        } else if self.time.down.as_millis() as f64 <= self.allowed_ms {
            ObjectiveStatus::Met
        } else {
            ObjectiveStatus::Missed
        }
    }

    /// Returns the status of an ongoing window, which is only `met` if there is currently data.
    pub fn present_status(&self, present: State) -> ObjectiveStatus {
        match (self.status(), present) {
            (ObjectiveStatus::Met, State::Unchecked | State::Unknown | State::Unresolved) => {
                ObjectiveStatus::Unknown
            }
            (status, _) => status,
        }
    }

    /// Returns the fraction of the budget that remains, rounded down. This is negative if the SLO
    /// is missed.
    pub fn left(&self) -> Option<f64> {
        self.left_after(self.time)
    }

    /// Returns the remaining fraction of the budget at evenly spaced times across `range`,
    /// including both ends.
    pub fn curve(&self, timeline: &Timeline, range: &Range<Timestamp>) -> Vec<Option<f64>> {
        let moments =
            (0..=STEPS).map(|step| range.start + (range.end - range.start) * step / STEPS);
        moments
            .map(|at| {
                self.left_after(
                    timeline.spent(range.start..at.max(range.start + TimeDelta::MILLISECOND)),
                )
            })
            .collect()
    }

    fn left_after(&self, time: TimeSpent) -> Option<f64> {
        let left = (self.allowed_ms - time.down.as_millis() as f64) * 1e6 / self.allowed_ms;
        let left = if time.down == TimeDelta::ZERO { 1.0 } else { left.floor() / 1e6 };
        (time.known() > TimeDelta::ZERO).then_some(left)
    }
}
