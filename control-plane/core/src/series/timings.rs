//! Decodes only the durations from a packed day, which is much faster than decoding every column.

use super::Step;
use super::columns::Unreadable;
use super::day::Packed;
use super::facts::Facts;
use crate::latency::Timing;
use crate::time::{Micros, Timestamp, TimestampMicros};
use prost::Message;
use std::ops::Range;

/// Index of the due time column. The column indices must match the order in `day.rs`.
const DUE: usize = 0;
const CONFIRMATION: usize = 2;
const TOTAL: usize = 5;
const PHASES: Range<usize> = 6..11;
const FACT: usize = 16;

/// Returns the timings of a packed day's scheduled checks that were due within `range`, in
/// chronological order.
pub fn packed_timings(body: &[u8], range: &Range<Timestamp>) -> Result<Vec<Timing>, Unreadable> {
    let packed = Packed::decode(body).map_err(Unreadable::because)?;
    let column = |place: usize| {
        let column = packed.columns.get(place);
        column
            .ok_or_else(|| Unreadable::because("a column is missing"))?
            .unpack(packed.rows as usize)
    };
    let (due, confirmations, fact_places) = (column(DUE)?, column(CONFIRMATION)?, column(FACT)?);
    let (totals, facts) = (column(TOTAL)?, Facts::unpack(&packed.facts)?);
    let phases = PHASES.map(column).collect::<Result<Vec<_>, _>>()?;

    let us = |step: i64| Step(u16::try_from(step).unwrap_or(0)).us();
    let [first, end] =
        [range.start, range.end].map(|at| due.partition_point(|us| us / 1_000 < at.as_millis()));

    let mut timings = Vec::new();
    for row in (first..end).filter(|row| confirmations[*row] == 0) {
        let fact = u32::try_from(fact_places[row]).ok().filter(|it| (*it as usize) < facts.len());
        let fact = fact.ok_or_else(|| Unreadable::because("a check has no facts"))?;
        let sum = phases.iter().filter_map(|phase| us(phase[row])).reduce(Micros::saturating_add);
        // The total is stored as an offset from the bucket of the phase sum.
        let duration_us =
            sum.or_else(|| us(totals[row] + i64::from(Step::of(Some(Micros::ZERO)).0)));
        timings.extend(Timing::new(
            TimestampMicros::from_micros(due[row]),
            facts.get(fact).outcome,
            duration_us.unwrap_or(Micros::ZERO),
        ));
    }
    Ok(timings)
}
