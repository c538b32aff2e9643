//! The numbers of a day that charts of months need.

use super::columns::Unreadable;
use super::steps::Spread;
use super::{DAY_US, Day, Step};
use crate::time::{Micros, TimestampMicros};
use hyperverge_protocol::wire::Outcome;
use prost::Message;

/// Parts of a day.
pub const QUARTERS: usize = 4;
const QUARTER_US: Micros = Micros::from_micros(DAY_US.as_micros() / QUARTERS as i64);
/// Parts of a quarter with a median of their own.
const HALF_HOURS: usize = 12;

/// A day of a series in numbers. Confirmation checks are not in it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Summary {
    pub quarters: [Quarter; QUARTERS],
}

/// A quarter of a day.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Quarter {
    pub ok: u32,
    pub degraded: u32,
    pub failed: u32,
    /// How long successful checks took, to 2 %.
    pub totals: Spread,
    /// Version 0.2.0 stored it, and counted two steps of the totals as one.
    pub has_paired_steps: bool,
    /// Medians of the phases of successful checks, in the order of `Phases`.
    pub phases: [Step; 5],
    /// Medians of the totals, by half hours.
    pub half_hours: [Step; HALF_HOURS],
}

#[derive(Clone, PartialEq, Message)]
struct PackedSummary {
    #[prost(message, repeated, tag = "1")]
    quarters: Vec<PackedQuarter>,
}

/// Each step is the difference to the one before.
#[derive(Clone, PartialEq, Message)]
struct PackedQuarter {
    #[prost(uint32, tag = "1")]
    ok: u32,
    #[prost(uint32, tag = "2")]
    degraded: u32,
    #[prost(uint32, tag = "3")]
    failed: u32,
    /// Pairs of a step and a count.
    #[prost(uint32, repeated, tag = "4")]
    totals: Vec<u32>,
    #[prost(sint32, repeated, tag = "5")]
    medians: Vec<i32>,
    #[prost(bool, tag = "6")]
    has_single_steps: bool,
}

impl Summary {
    /// The summary of a day.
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

    /// When a quarter of this day begins, µs.
    pub fn begins_us(day: i64, quarter: usize) -> TimestampMicros {
        TimestampMicros::UNIX_EPOCH + day * DAY_US + quarter as i64 * QUARTER_US
    }

    /// The bytes to store.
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

    /// Reads what [`Self::pack`] wrote.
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
    /// Puts equal steps together, in order.
    fn gather(&mut self) {
        self.0.sort_unstable();
        self.0.dedup_by(|next, kept| {
            let same = next.0 == kept.0;
            kept.1 += if same { next.1 } else { 0 };
            same
        });
    }
}
