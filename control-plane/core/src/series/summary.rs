//! Daily aggregates for charts that span months.

use super::columns::Unreadable;
use super::steps::Spread;
use super::{DAY_US, Day, Step};
use crate::time::{Micros, TimestampMicros};
use hyperverge_protocol::wire::Outcome;
use prost::Message;

/// Number of six-hour periods in a day.
pub const QUARTERS: usize = 4;
const QUARTER_US: Micros = Micros::from_micros(DAY_US.as_micros() / QUARTERS as i64);
/// Number of half-hourly medians stored for each six-hour period.
const HALF_HOURS: usize = 12;

/// Aggregate statistics for one day of a series, excluding confirmation checks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Summary {
    pub quarters: [Quarter; QUARTERS],
}

/// Aggregate statistics for a six-hour period.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Quarter {
    pub ok: u32,
    pub degraded: u32,
    pub failed: u32,
    /// Total durations of the successful checks, accurate to within 2%.
    pub totals: Spread,
    /// Whether adjacent buckets in `durations` are merged in pairs, as in summaries written by
    /// version 0.2.0.
    pub has_paired_steps: bool,
    /// Median duration of each phase of the successful checks, in the field order of `Phases`.
    pub phases: [Step; 5],
    /// Median total duration for each half hour.
    pub half_hours: [Step; HALF_HOURS],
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

impl Summary {
    /// Summarises the scheduled checks in `day`.
    pub fn of(day: &Day) -> Self {
        let mut summary = Self::default();
        let mut phases: [[Spread; 5]; QUARTERS] = Default::default();
        let mut half_hours: [[Spread; HALF_HOURS]; QUARTERS] = Default::default();

        for check in day.checks().iter().filter(|check| check.burst_index == 0) {
            let time = check.due_us.rem_euclid(DAY_US);
            let place = (time / QUARTER_US) as usize;
            let quarter = &mut summary.quarters[place];
            match i32::try_from(day.outcome(check)).map(Outcome::try_from) {
                Ok(Ok(Outcome::Ok)) => quarter.ok += 1,
                Ok(Ok(Outcome::Degraded)) => quarter.degraded += 1,
                Ok(Ok(Outcome::Fail)) => {
                    quarter.failed += 1;
                    continue;
                }
                _ => continue,
            }

            quarter.totals.add(check.duration(), 1);
            let half_hour = time % QUARTER_US * HALF_HOURS as i64 / QUARTER_US;
            half_hours[place][half_hour as usize].add(check.duration(), 1);
            for (spread, phase) in phases[place].iter_mut().zip(check.phases) {
                spread.add(phase, 1);
            }
        }

        for (place, quarter) in summary.quarters.iter_mut().enumerate() {
            quarter.totals.gather();
            quarter.phases = std::array::from_fn(|phase| phases[place][phase].median());
            quarter.half_hours = std::array::from_fn(|half| half_hours[place][half].median());
        }
        summary
    }

    /// Returns the start of the given quarter of `day`, in microseconds since the Unix epoch.
    pub fn begins_us(day: i64, quarter: usize) -> TimestampMicros {
        TimestampMicros::UNIX_EPOCH + day * DAY_US + quarter as i64 * QUARTER_US
    }

    /// Encodes the summary for storage.
    pub fn pack(&self) -> Vec<u8> {
        let quarters = self.quarters.iter().map(|quarter| {
            let mut before = 0;
            let medians = quarter.phases.iter().chain(&quarter.half_hours).map(|step| {
                let step = i32::from(step.0);
                step - std::mem::replace(&mut before, step)
            });
            let medians = medians.collect();

            let mut before = 0;
            let totals = quarter.totals.0.iter().flat_map(|(step, count)| {
                let step = u32::from(step.0);
                [step - std::mem::replace(&mut before, step), *count]
            });

            PackedQuarter {
                ok: quarter.ok,
                degraded: quarter.degraded,
                failed: quarter.failed,
                totals: totals.collect(),
                medians,
                has_single_steps: !quarter.has_paired_steps,
            }
        });
        PackedSummary { quarters: quarters.collect() }.encode_to_vec()
    }

    /// Decodes a summary encoded by [`Self::pack`].
    pub fn unpack(body: &[u8]) -> Result<Self, Unreadable> {
        let packed = PackedSummary::decode(body).map_err(Unreadable::because)?;
        let mut summary = Self::default();
        for (quarter, packed) in summary.quarters.iter_mut().zip(packed.quarters) {
            (quarter.ok, quarter.degraded, quarter.failed) =
                (packed.ok, packed.degraded, packed.failed);
            quarter.has_paired_steps = !packed.has_single_steps;

            let mut at = 0i32;
            let mut medians = packed.medians.into_iter().map(|by| {
                at = at.wrapping_add(by);
                Step(u16::try_from(at).unwrap_or(0))
            });
            let mut next = || medians.next().unwrap_or_default();
            quarter.phases = std::array::from_fn(|_| next());
            quarter.half_hours = std::array::from_fn(|_| next());

            let mut at = 0u32;
            quarter.totals.0.reserve(packed.totals.len() / 2);
            for &[delta, count] in packed.totals.as_chunks().0 {
                at = at.wrapping_add(delta);
                quarter.totals.add(Step(u16::try_from(at).unwrap_or(0)), count);
            }
        }
        Ok(summary)
    }
}

impl Spread {
    /// Sorts the entries and merges those in the same bucket.
    fn gather(&mut self) {
        self.0.sort_unstable();
        self.0.dedup_by(|next, kept| {
            let same = next.0 == kept.0;
            kept.1 += if same { next.1 } else { 0 };
            same
        });
    }
}
