//! Aggregates one region's results into chart points.

use super::steps::Distribution;
use super::{DurationBucket, QuarterDaySummary, UTC_DAY_LENGTH};
use crate::time::{Micros, TimestampMicros};
use hyperverge_protocol::wire::Outcome;

const HALF_HOUR: Micros = Micros::from_micros(UTC_DAY_LENGTH.as_micros() / 48);

/// Builds a chart from individual checks and six-hour summaries.
#[derive(Debug, Clone)]
pub struct Chart {
    start: TimestampMicros,
    step: Micros,
    points: Vec<PointAccumulator>,
}

#[derive(Debug, Clone, Default)]
struct PointAccumulator {
    ok: u32,
    degraded: u32,
    failed: u32,
    /// Total durations, kept in microseconds because checks and summaries use different bucket
    /// widths.
    totals: Distribution<Option<Micros>>,
    phases: [Distribution; 5],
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
    pub at: TimestampMicros,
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
    /// Creates a chart with `points` intervals of length `step`, starting at `start`.
    pub fn new(start: TimestampMicros, step: Micros, points: usize) -> Self {
        Self {
            start,
            step: step.max(Micros::MICROSECOND),
            points: vec![PointAccumulator::default(); points],
        }
    }

    fn point_at(&mut self, time: TimestampMicros) -> Option<&mut PointAccumulator> {
        let index = (time - self.start).div_euclid(self.step);
        self.points.get_mut(usize::try_from(index).ok()?)
    }

    /// Adds a scheduled check. `outcome` is the numeric value of the protobuf `Outcome` enum.
    pub fn add_check(
        &mut self,
        due_at: TimestampMicros,
        outcome: i64,
        total: DurationBucket,
        phases: [DurationBucket; 5],
    ) {
        let Some(point) = self.point_at(due_at) else { return };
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

        point.totals.add(total.as_micros(), 1);
        point
            .phases
            .iter_mut()
            .zip(phases)
            .for_each(|(distribution, phase)| distribution.add(phase, 1));
    }

    /// Adds the summary of a six-hour period.
    pub fn add_six_hour_summary(&mut self, start: TimestampMicros, quarter: &QuarterDaySummary) {
        let Some(point) = self.point_at(start) else { return };
        point.ok += quarter.ok;
        point.degraded += quarter.degraded;
        point.failed += quarter.failed;

        let to_micros = if quarter.has_merged_buckets {
            DurationBucket::merged_bucket_midpoint
        } else {
            DurationBucket::as_micros
        };
        quarter
            .durations
            .0
            .iter()
            .for_each(|(bucket, count)| point.totals.add(to_micros(*bucket), *count));
        let count = quarter.ok + quarter.degraded;
        let phases = point.phases.iter_mut().zip(quarter.phase_medians);
        phases.for_each(|(distribution, phase)| distribution.add(phase, count));
    }

    /// Adds a summary's half-hourly median durations, without its outcome counts.
    pub fn add_half_hour_medians(&mut self, start: TimestampMicros, quarter: &QuarterDaySummary) {
        let count =
            (quarter.ok + quarter.degraded).div_ceil(quarter.half_hour_medians.len() as u32);
        for (index, median) in quarter.half_hour_medians.iter().enumerate() {
            if let Some(point) = self.point_at(start + index as i64 * HALF_HOUR) {
                point.totals.add(median.as_micros(), count);
            }
        }
    }

    /// Returns the number of successful checks in the chart, and the total of successful and failed
    /// checks.
    pub fn success_and_total_counts(&self) -> (u64, u64) {
        let sum = |count: fn(&PointAccumulator) -> u32| {
            self.points.iter().map(|point| u64::from(count(point))).sum::<u64>()
        };
        let succeeded = sum(|point| point.ok + point.degraded);
        (succeeded, succeeded + sum(|point| point.failed))
    }

    /// Finishes the chart and returns its points in chronological order.
    pub fn into_points(self) -> Vec<ChartPoint> {
        let start = self.start;
        let step = self.step;
        let to_point = |(index, mut accumulator): (usize, PointAccumulator)| ChartPoint {
            at: start + index as i64 * step,
            state: accumulator.state(),
            checks: accumulator.ok + accumulator.degraded + accumulator.failed,
            failed: accumulator.failed,
            p50: accumulator.totals.median(),
            p95: accumulator.totals.quantile(0.95),
            p99: accumulator.totals.quantile(0.99),
            phases: accumulator.phases.each_mut().map(|phase| phase.median().as_micros()),
        };
        self.points.into_iter().enumerate().map(to_point).collect()
    }
}

impl PointAccumulator {
    fn state(&self) -> PointState {
        let succeeded = self.ok + self.degraded;
        match (self.failed, succeeded) {
            (0, 0) => PointState::Unknown,
            (failed, succeeded) if failed >= succeeded => PointState::Down,
            (0, _) if self.degraded == 0 => PointState::Up,
            _ => PointState::Degraded,
        }
    }
}
