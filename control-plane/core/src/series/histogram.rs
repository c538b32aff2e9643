//! A histogram that summarises the checks of any number of series and days in a few kilobytes.

use super::{Quarter, Step, Summary, Unreadable, packed_timings};
use crate::latency::Timing;
use crate::time::{Micros, Timestamp};
use crate::uptime::overlap;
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
        match check.duration_us {
            None => self.failed += 1,
            duration => self.add_successes(Step::of(duration), 1),
        }
    }

    fn add_quarter(&mut self, quarter: &Quarter) {
        self.failed += u64::from(quarter.failed);
        for (step, count) in &quarter.totals.0 {
            self.add_successes(*step, u64::from(*count));
        }
    }

    pub fn add(&mut self, other: &Self) {
        self.failed += other.failed;
        self.successes.resize(self.successes.len().max(other.successes.len()), 0);
        self.successes.iter_mut().zip(&other.successes).for_each(|(own, more)| *own += more);
    }

    pub fn successes(&self) -> u64 {
        self.successes.iter().sum()
    }

    /// Returns the response time in microseconds that the given `fraction` of successful checks
    /// don't exceed.
    pub fn quantile(&self, share: f64) -> Option<Micros> {
        let (wanted, mut seen) = ((self.successes() as f64 * share).ceil() as u64, 0);
        let step = self.successes.iter().position(|count| {
            seen += count;
            seen >= wanted
        });
        Step(u16::try_from(step?).ok()?).us()
    }

    fn add_successes(&mut self, step: Step, count: u64) {
        let place = usize::from(step.0);
        if place >= self.successes.len() {
            self.successes.resize(place + 1, 0);
        }
        self.successes[place] += count;
    }
}

/// Builds a histogram from a series' packed checks within a time range.
#[derive(Debug)]
pub struct PackedRange {
    range: Range<Timestamp>,
    pub checks: Histogram,
}

impl PackedRange {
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
    ) -> Result<(), Unreadable> {
        for (place, quarter) in Summary::unpack(summary)?.quarters.iter().enumerate() {
            let [start, end] = [place, place + 1].map(|it| Summary::begins_us(day, it).to_millis());
            let part = overlap(&(start..end), &self.range);
            match segment.filter(|_| !part.is_empty() && part != (start..end)) {
                Some(body) => {
                    packed_timings(body, &part)?.iter().for_each(|it| self.checks.add_check(it))
                }
                None if part.contains(&(start + (end - start) / 2)) => {
                    self.checks.add_quarter(quarter)
                }
                None => {}
            }
        }
        Ok(())
    }
}
