//! Accumulates the statistics for one row of a report.

use super::list_outages;
use crate::series::Histogram;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{MonitorHistory, OutageIncident, TimeSpent};
use std::ops::Range;

/// A running mean of durations.
#[derive(Debug, Clone, Copy, Default)]
pub struct MeanDuration {
    sum: TimeDelta,
    count: i64,
}

impl MeanDuration {
    pub fn mean(self) -> Option<TimeDelta> {
        self.sum.as_millis().checked_div(self.count).map(TimeDelta::from_millis)
    }

    fn add(&mut self, duration: Option<TimeDelta>) {
        self.sum += duration.unwrap_or(TimeDelta::ZERO);
        self.count += i64::from(duration.is_some());
    }
}

/// Report statistics for one monitor, or summed over several.
#[derive(Debug, Clone, Default)]
pub struct ReportTotals {
    pub monitor_count: usize,
    pub time_spent: TimeSpent,
    /// Time spent in each state before manual corrections are applied.
    pub measured_time: TimeSpent,
    pub unchecked_time: TimeDelta,
    pub checks: Histogram,
    /// Number of outages that count as downtime.
    pub outage_count: usize,
    pub time_to_acknowledge: MeanDuration,
    pub time_to_recover: MeanDuration,
}

impl ReportTotals {
    /// Adds a monitor's uptime and outages during `periods`. This doesn't update the `checks`
    /// histogram.
    pub fn add_monitor(
        &mut self,
        history: &MonitorHistory,
        incidents: &[OutageIncident],
        periods: &[Range<Timestamp>],
    ) {
        let corrected_timeline = history.corrected_timeline();
        let measured_timeline = history.measured_timeline();
        self.monitor_count += 1;

        for period in periods {
            let time_spent = corrected_timeline.time_spent(period.clone());
            let checked_time = time_spent.known_time()
                + time_spent.unknown
                + time_spent.maintenance
                + time_spent.excluded;
            self.time_spent += time_spent;
            self.measured_time += measured_timeline.time_spent(period.clone());
            self.unchecked_time += period.end - period.start - checked_time;
        }

        let counted_outages = list_outages(history, incidents, periods)
            .into_iter()
            .filter(|outage| outage.downtime > TimeDelta::ZERO);
        for outage in counted_outages {
            self.outage_count += 1;
            self.time_to_acknowledge.add(outage.acknowledged_after);
            self.time_to_recover.add(outage.recovered_after);
        }
    }
}
