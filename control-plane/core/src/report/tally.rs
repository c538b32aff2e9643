//! Accumulates the statistics for one row of a report.

use super::outages;
use crate::series::Histogram;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{MonitorPast, OutageIncident, TimeSpent};
use std::ops::Range;

/// A running mean of durations.
#[derive(Debug, Clone, Copy, Default)]
pub struct Mean {
    sum_ms: TimeDelta,
    count: i64,
}

impl Mean {
    pub fn ms(self) -> Option<TimeDelta> {
        self.sum_ms.as_millis().checked_div(self.count).map(TimeDelta::from_millis)
    }

    fn add(&mut self, ms: Option<TimeDelta>) {
        self.sum_ms += ms.unwrap_or(TimeDelta::ZERO);
        self.count += i64::from(ms.is_some());
    }
}

/// Report statistics for one monitor, or summed over several.
#[derive(Debug, Clone, Default)]
pub struct Tally {
    pub monitors: usize,
    pub time: TimeSpent,
    /// Time spent in each state before manual corrections are applied.
    pub measured: TimeSpent,
    pub unchecked_ms: TimeDelta,
    pub checks: Histogram,
    /// Number of outages that count as downtime.
    pub outages: usize,
    pub to_acknowledge: Mean,
    pub to_recover: Mean,
}

impl Tally {
    /// Adds a monitor's uptime and outages during `periods`. This doesn't update the `checks`
    /// histogram.
    pub fn add_monitor(
        &mut self,
        past: &MonitorPast,
        incidents: &[OutageIncident],
        times: &[Range<Timestamp>],
    ) {
        let (corrected, measured) = (past.corrected(), past.measured());
        self.monitors += 1;

        for time in times {
            let spent = corrected.spent(time.clone());
            let checked = spent.known() + spent.unknown + spent.maintenance + spent.excluded;
            self.time += spent;
            self.measured += measured.spent(time.clone());
            self.unchecked_ms += time.end - time.start - checked;
        }

        let counted = outages(past, incidents, times)
            .into_iter()
            .filter(|it| it.counted_ms > TimeDelta::ZERO);
        for outage in counted {
            self.outages += 1;
            self.to_acknowledge.add(outage.acknowledged_after_ms);
            self.to_recover.add(outage.recovered_after_ms);
        }
    }
}
