//! Aggregates one region's results into chart points.

use super::steps::Spread;
use super::{DAY_US, Quarter, Step};
use crate::time::{Micros, TimestampMicros};
use hyperverge_protocol::wire::Outcome;

const HALF_HOUR_US: Micros = Micros::from_micros(DAY_US.as_micros() / 48);

/// Builds a chart from individual checks and six-hour summaries.
#[derive(Debug, Clone)]
pub struct Chart {
    from_us: TimestampMicros,
    step_us: Micros,
    points: Vec<Tally>,
}

#[derive(Debug, Clone, Default)]
struct Tally {
    ok: u32,
    degraded: u32,
    failed: u32,
    /// Total durations, kept in microseconds because checks and summaries use different bucket
    /// widths.
    totals: Spread<Option<Micros>>,
    phases: [Spread; 5],
}

/// The overall state of the checks in a chart point.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum PointState {
    /// At least half of the checks failed.
    Down,
    /// Some checks failed or were degraded.
    Degraded,
    Up,
    /// There were no checks.
    #[default]
    Unknown,
}

/// One point on a chart. Durations are in microseconds and cover only successful checks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ChartPoint {
    pub at_us: TimestampMicros,
    pub state: PointState,
    pub checks: u32,
    pub failed: u32,
    pub p50: Option<Micros>,
    pub p95: Option<Micros>,
    pub p99: Option<Micros>,
    /// Median duration of each phase, in the field order of `Phases`.
    pub phases: [Option<Micros>; 5],
}

impl Chart {
    /// Creates a chart with `points` intervals of `step_us`, starting at `from_us`.
    pub fn new(from_us: TimestampMicros, step_us: Micros, points: usize) -> Self {
        Self {
            from_us,
            step_us: step_us.max(Micros::MICROSECOND),
            points: vec![Tally::default(); points],
        }
    }

    fn at(&mut self, time_us: TimestampMicros) -> Option<&mut Tally> {
        let place = (time_us - self.from_us).div_euclid(self.step_us);
        self.points.get_mut(usize::try_from(place).ok()?)
    }

    /// Adds a scheduled check. `outcome` is the numeric value of the protobuf `Outcome` enum.
    pub fn add_check(
        &mut self,
        due_us: TimestampMicros,
        outcome: i64,
        total: Step,
        phases: [Step; 5],
    ) {
        let Some(point) = self.at(due_us) else { return };
        match i32::try_from(outcome).map(Outcome::try_from) {
            Ok(Ok(Outcome::Ok)) => point.ok += 1,
            Ok(Ok(Outcome::Degraded)) => point.degraded += 1,
            Ok(Ok(Outcome::Fail)) => {
                point.failed += 1;
                return;
            }
            // Ignore unsupported and forbidden checks, which provide no information about the
            // target.
            _ => return,
        }

        point.totals.add(total.us(), 1);
        point.phases.iter_mut().zip(phases).for_each(|(spread, phase)| spread.add(phase, 1));
    }

    /// Adds the summary of a six-hour period.
    pub fn add_quarter(&mut self, begins_us: TimestampMicros, quarter: &Quarter) {
        let Some(point) = self.at(begins_us) else { return };
        point.ok += quarter.ok;
        point.degraded += quarter.degraded;
        point.failed += quarter.failed;

        let us = if quarter.has_paired_steps { Step::pair_us } else { Step::us };
        quarter.totals.0.iter().for_each(|(step, count)| point.totals.add(us(*step), *count));
        let count = quarter.ok + quarter.degraded;
        let phases = point.phases.iter_mut().zip(quarter.phases);
        phases.for_each(|(spread, phase)| spread.add(phase, count));
    }

    /// Adds a summary's half-hourly median durations, without its outcome counts.
    pub fn add_half_hours(&mut self, begins_us: TimestampMicros, quarter: &Quarter) {
        let count = (quarter.ok + quarter.degraded).div_ceil(quarter.half_hours.len() as u32);
        for (place, median) in quarter.half_hours.iter().enumerate() {
            if let Some(point) = self.at(begins_us + place as i64 * HALF_HOUR_US) {
                point.totals.add(median.us(), count);
            }
        }
    }

    /// Returns the number of successful checks in the chart, and the total of successful and failed
    /// checks.
    pub fn successes(&self) -> (u64, u64) {
        let sum = |of: fn(&Tally) -> u32| self.points.iter().map(|p| u64::from(of(p))).sum::<u64>();
        let good = sum(|point| point.ok + point.degraded);
        (good, good + sum(|point| point.failed))
    }

    /// Finishes the chart and returns its points in chronological order.
    pub fn points(self) -> Vec<ChartPoint> {
        let (from_us, step_us) = (self.from_us, self.step_us);
        let point = |(place, mut tally): (usize, Tally)| ChartPoint {
            at_us: from_us + place as i64 * step_us,
            state: tally.state(),
            checks: tally.ok + tally.degraded + tally.failed,
            failed: tally.failed,
            p50: tally.totals.median(),
            p95: tally.totals.quantile(0.95),
            p99: tally.totals.quantile(0.99),
            phases: tally.phases.each_mut().map(|phase| phase.median().us()),
        };
        self.points.into_iter().enumerate().map(point).collect()
    }
}

impl Tally {
    fn state(&self) -> PointState {
        let good = self.ok + self.degraded;
        match (self.failed, good) {
            (0, 0) => PointState::Unknown,
            (failed, good) if failed >= good => PointState::Down,
            (0, _) if self.degraded == 0 => PointState::Up,
            _ => PointState::Degraded,
        }
    }
}
