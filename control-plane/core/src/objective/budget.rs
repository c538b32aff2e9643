//! The error budget: how much bad time an objective allows.

use super::Target;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{State, TimeSpent, Timeline};
use crate::words::words;
use std::ops::Range;

/// Steps of a curve.
const STEPS: i64 = 60;

/// Whether an objective is met.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ObjectiveStatus {
    Met,
    Missed,
    Unknown,
}
words!(
    /// `met` while the bad time is within the budget. `unknown` if no time has counted, and instead of `met` while there is no data now.
    ObjectiveStatus,
    "status",
    Met = "met",
    Missed = "missed",
    Unknown = "unknown"
);

/// The budget of a window.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Budget {
    /// `down` is the bad time.
    pub time: TimeSpent,
    /// Time without data earns no budget. The rest of a month does.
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
        match self.time.down.as_millis() as f64 <= self.allowed_ms {
            _ if self.time.known() == TimeDelta::ZERO => ObjectiveStatus::Unknown,
            true => ObjectiveStatus::Met,
            false => ObjectiveStatus::Missed,
        }
    }

    /// The status of a window that goes on. `met` needs data at this moment.
    pub fn present_status(&self, present: State) -> ObjectiveStatus {
        match (self.status(), present) {
            (ObjectiveStatus::Met, State::Unchecked | State::Unknown | State::Unresolved) => {
                ObjectiveStatus::Unknown
            }
            (status, _) => status,
        }
    }

    /// The share that is left, rounded down. It is below 0 if the objective is missed.
    pub fn left(&self) -> Option<f64> {
        self.left_after(self.time)
    }

    /// The share that was left at evenly spaced moments, from the first to the last one of `range`.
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
