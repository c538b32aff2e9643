//! Daily aggregates for charts that span months.

use super::columns::UnpackError;
use super::steps::Distribution;
use super::{DaySegment, DurationBucket, UTC_DAY_LENGTH};
use crate::time::{Micros, TimestampMicros};
use hyperverge_protocol::wire::Outcome;
use prost::Message;

/// Number of six-hour periods in a day.
pub const QUARTERS_PER_DAY: usize = 4;
const QUARTER_DAY: Micros =
    Micros::from_micros(UTC_DAY_LENGTH.as_micros() / QUARTERS_PER_DAY as i64);
/// Number of half-hourly medians stored for each six-hour period.
const HALF_HOURS_PER_QUARTER: usize = 12;

/// Aggregate statistics for one day of a series, excluding confirmation checks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DaySummary {
    pub quarters: [QuarterDaySummary; QUARTERS_PER_DAY],
}

/// Aggregate statistics for a six-hour period.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct QuarterDaySummary {
    pub ok: u32,
    pub degraded: u32,
    pub failed: u32,
    /// Total durations of the successful checks, accurate to within 2%.
    pub durations: Distribution,
    /// Whether adjacent buckets in `durations` are merged in pairs, as in summaries written by
    /// version 0.2.0.
    pub has_merged_buckets: bool,
    /// Median duration of each phase of the successful checks, in the field order of `Phases`.
    pub phase_medians: [DurationBucket; 5],
    /// Median total duration for each half hour.
    pub half_hour_medians: [DurationBucket; HALF_HOURS_PER_QUARTER],
}

#[derive(Clone, PartialEq, Message)]
struct PackedSummary {
    #[prost(message, repeated, tag = "1")]
    quarters: Vec<PackedQuarter>,
}

/// The stored form of a six-hour summary. Bucket indices are delta-encoded.
#[derive(Clone, PartialEq, Message)]
struct PackedQuarter {
    #[prost(uint32, tag = "1")]
    ok: u32,
    #[prost(uint32, tag = "2")]
    degraded: u32,
    #[prost(uint32, tag = "3")]
    failed: u32,
    /// Alternating bucket index deltas and counts.
    #[prost(uint32, repeated, tag = "4")]
    totals: Vec<u32>,
    #[prost(sint32, repeated, tag = "5")]
    medians: Vec<i32>,
    #[prost(bool, tag = "6")]
    has_single_steps: bool,
}

impl DaySummary {
    /// Summarises the scheduled checks in `day`.
    pub fn from_segment(day: &DaySegment) -> Self {
        let mut summary = Self::default();
        let mut phases: [[Distribution; 5]; QUARTERS_PER_DAY] = Default::default();
        let mut half_hours: [[Distribution; HALF_HOURS_PER_QUARTER]; QUARTERS_PER_DAY] =
            Default::default();

        for check in day.checks().iter().filter(|check| check.confirmation_index == 0) {
            let time_of_day = check.due_at.rem_euclid(UTC_DAY_LENGTH);
            let index = (time_of_day / QUARTER_DAY) as usize;
            let quarter = &mut summary.quarters[index];
            match i32::try_from(day.outcome(check)).map(Outcome::try_from) {
                Ok(Ok(Outcome::Ok)) => quarter.ok += 1,
                Ok(Ok(Outcome::Degraded)) => quarter.degraded += 1,
                Ok(Ok(Outcome::Fail)) => {
                    quarter.failed += 1;
                    continue;
                }
                _ => continue,
            }

            quarter.durations.add(check.duration(), 1);
            let half_hour = time_of_day % QUARTER_DAY * HALF_HOURS_PER_QUARTER as i64 / QUARTER_DAY;
            half_hours[index][half_hour as usize].add(check.duration(), 1);
            for (distribution, phase) in phases[index].iter_mut().zip(check.phases) {
                distribution.add(phase, 1);
            }
        }

        for (index, quarter) in summary.quarters.iter_mut().enumerate() {
            quarter.durations.compact();
            quarter.phase_medians = std::array::from_fn(|phase| phases[index][phase].median());
            quarter.half_hour_medians =
                std::array::from_fn(|half| half_hours[index][half].median());
        }
        summary
    }

    /// Returns the start of the given quarter of `day`, in microseconds since the Unix epoch.
    pub fn quarter_start(day: i64, quarter: usize) -> TimestampMicros {
        TimestampMicros::UNIX_EPOCH + day * UTC_DAY_LENGTH + quarter as i64 * QUARTER_DAY
    }

    /// Encodes the summary for storage.
    pub fn pack(&self) -> Vec<u8> {
        let quarters = self.quarters.iter().map(|quarter| {
            let mut previous = 0;
            let medians =
                quarter.phase_medians.iter().chain(&quarter.half_hour_medians).map(|bucket| {
                    let bucket = i32::from(bucket.0);
                    bucket - std::mem::replace(&mut previous, bucket)
                });
            let medians = medians.collect();

            let mut previous = 0;
            let totals = quarter.durations.0.iter().flat_map(|(bucket, count)| {
                let bucket = u32::from(bucket.0);
                [bucket - std::mem::replace(&mut previous, bucket), *count]
            });

            PackedQuarter {
                ok: quarter.ok,
                degraded: quarter.degraded,
                failed: quarter.failed,
                totals: totals.collect(),
                medians,
                has_single_steps: !quarter.has_merged_buckets,
            }
        });
        PackedSummary { quarters: quarters.collect() }.encode_to_vec()
    }

    /// Decodes a summary encoded by [`Self::pack`].
    pub fn unpack(body: &[u8]) -> Result<Self, UnpackError> {
        let packed = PackedSummary::decode(body).map_err(UnpackError::new)?;
        let mut summary = Self::default();
        for (quarter, packed) in summary.quarters.iter_mut().zip(packed.quarters) {
            (quarter.ok, quarter.degraded, quarter.failed) =
                (packed.ok, packed.degraded, packed.failed);
            quarter.has_merged_buckets = !packed.has_single_steps;

            let mut bucket = 0i32;
            let mut medians = packed.medians.into_iter().map(|delta| {
                bucket = bucket.wrapping_add(delta);
                DurationBucket(u16::try_from(bucket).unwrap_or(0))
            });
            let mut next_median = || medians.next().unwrap_or_default();
            quarter.phase_medians = std::array::from_fn(|_| next_median());
            quarter.half_hour_medians = std::array::from_fn(|_| next_median());

            let mut bucket = 0u32;
            quarter.durations.0.reserve(packed.totals.len() / 2);
            for &[delta, count] in packed.totals.as_chunks().0 {
                bucket = bucket.wrapping_add(delta);
                quarter.durations.add(DurationBucket(u16::try_from(bucket).unwrap_or(0)), count);
            }
        }
        Ok(summary)
    }
}

impl Distribution {
    /// Sorts the entries and merges those in the same bucket.
    fn compact(&mut self) {
        self.0.sort_unstable();
        self.0.dedup_by(|next, previous| {
            let is_duplicate = next.0 == previous.0;
            previous.1 += if is_duplicate { next.1 } else { 0 };
            is_duplicate
        });
    }
}
