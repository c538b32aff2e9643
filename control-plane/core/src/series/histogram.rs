//! A histogram that summarises the checks of any number of series and days in a few kilobytes.

use super::{DaySummary, DurationBucket, QuarterDaySummary, UnpackError, unpack_timings};
use crate::latency::Timing;
use crate::time::{Micros, Timestamp};
use crate::uptime::intersection;
use std::ops::Range;

/// Counts scheduled checks, and records the response times of the successful checks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Histogram {
    pub failed: u64,
    /// Number of successful checks, indexed by [`DurationBucket`].
    successes: Vec<u64>,
}

impl Histogram {
    pub fn add_check(&mut self, check: &Timing) {
        match check.duration {
            None => self.failed += 1,
            duration => self.add_successes(DurationBucket::from_micros(duration), 1),
        }
    }

    fn add_six_hour_summary(&mut self, quarter: &QuarterDaySummary) {
        self.failed += u64::from(quarter.failed);
        for (bucket, count) in &quarter.durations.0 {
            self.add_successes(*bucket, u64::from(*count));
        }
    }

    pub fn merge(&mut self, other: &Self) {
        self.failed += other.failed;
        self.successes.resize(self.successes.len().max(other.successes.len()), 0);
        self.successes
            .iter_mut()
            .zip(&other.successes)
            .for_each(|(count, other_count)| *count += other_count);
    }

    pub fn success_count(&self) -> u64 {
        self.successes.iter().sum()
    }

    /// Returns the response time in microseconds that the given `fraction` of successful checks
    /// don't exceed.
    pub fn quantile(&self, fraction: f64) -> Option<Micros> {
        let rank = (self.success_count() as f64 * fraction).ceil() as u64;
        let mut cumulative = 0;
        let bucket = self.successes.iter().position(|count| {
            cumulative += count;
            cumulative >= rank
        });
        DurationBucket(u16::try_from(bucket?).ok()?).as_micros()
    }

    fn add_successes(&mut self, bucket: DurationBucket, count: u64) {
        let index = usize::from(bucket.0);
        if index >= self.successes.len() {
            self.successes.resize(index + 1, 0);
        }
        self.successes[index] += count;
    }
}

/// Builds a histogram from a series' packed checks within a time range.
#[derive(Debug)]
pub struct RangeHistogram {
    range: Range<Timestamp>,
    pub checks: Histogram,
}

impl RangeHistogram {
    pub fn new(range: Range<Timestamp>) -> Self {
        Self { range, checks: Histogram::default() }
    }

    /// Adds the checks from one day that fall within the range.
    ///
    /// Fully covered six-hour periods are read from `summary`, and partially covered periods from
    /// `segment`. If retention has deleted the segment, a period is included when its midpoint is
    /// in the range.
    pub fn add_day(
        &mut self,
        day: i64,
        summary: &[u8],
        segment: Option<&[u8]>,
    ) -> Result<(), UnpackError> {
        for (index, quarter) in DaySummary::unpack(summary)?.quarters.iter().enumerate() {
            let [start, end] = [index, index + 1]
                .map(|boundary| DaySummary::quarter_start(day, boundary).to_millis());
            let covered_range = intersection(&(start..end), &self.range);
            match segment.filter(|_| !covered_range.is_empty() && covered_range != (start..end)) {
                Some(body) => unpack_timings(body, &covered_range)?
                    .iter()
                    .for_each(|timing| self.checks.add_check(timing)),
                None if covered_range.contains(&(start + (end - start) / 2)) => {
                    self.checks.add_six_hour_summary(quarter)
                }
                None => {}
            }
        }
        Ok(())
    }
}
