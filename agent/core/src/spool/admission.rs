//! Decides which results to drop when the spool is full.
//!
//! Sealed batches are immutable and their sequence numbers are never reused, so results can only be
//! dropped before sealing:
//!
//! | Condition | The new batch contains |
//! |---|---|
//! | It fits within 7/8 of the size limit | All results |
//! | It needs the last eighth, or a batch is past the age limit | Failures, and gap records for successes |
//! | It does not fit | Nothing: its slots become missed ranges |
//!
//! This drops successes before failures, and keeps the spool within its limit. Gap records have the
//! reason `SPOOL_FULL`.

use super::Spool;
use crate::Lane;
use crate::limits::SPOOL_PLAIN_EIGHTHS;
use crate::missed::{Missed, MissedReason};
use hyperverge_protocol::wire::{Outcome, ResultRow};
use uuid::Uuid;

/// Which results the next batch may contain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// Keep all results.
    Whole,
    /// Keep failures, and replace routine successes with gap records.
    Failures,
    /// Keep no results. Their slots are tracked in memory as missed ranges.
    Nothing,
}

impl Spool {
    /// Decides which results a batch of up to `bytes` may contain. `now_ms` is control plane time.
    pub fn admit(&self, bytes: u64, now_ms: i64) -> Admission {
        let after = self.bytes.saturating_add(bytes);
        if after > self.limits.bytes {
            return Admission::Nothing;
        }

        let plain = self.limits.bytes / 8 * SPOOL_PLAIN_EIGHTHS;
        let oldest = self.oldest_ms();
        let aged = oldest.is_some_and(|oldest| now_ms.saturating_sub(oldest) > self.limits.age_ms);
        if after > plain || aged { Admission::Failures } else { Admission::Whole }
    }

    fn oldest_ms(&self) -> Option<i64> {
        Lane::ALL
            .into_iter()
            .filter_map(|lane| self.lane(lane).waiting.values().find(|sealed| sealed.sealed_ms > 0))
            .map(|sealed| sealed.sealed_ms)
            .min()
    }
}

/// Returns the rows that `admission` allows, and appends gap records for the others to `gaps`.
///
/// Successes are dropped first. Confirmation checks are kept as long as failures are, because the
/// control plane is waiting for them. They have no slot, so dropping them leaves no gap.
pub fn fold(rows: Vec<ResultRow>, admission: Admission, gaps: &mut Vec<Missed>) -> Vec<ResultRow> {
    let mut kept = Vec::new();
    for row in rows {
        let plain = row.outcome == Outcome::Ok as i32;
        if !row.burst_id.is_empty() {
            if admission != Admission::Nothing {
                kept.push(row);
            }
            continue;
        }

        let reason = match admission {
            Admission::Whole => None,
            Admission::Failures => plain.then_some(MissedReason::SpoolFull),
            Admission::Nothing if plain => Some(MissedReason::SpoolFull),
            Admission::Nothing => Some(MissedReason::Overload),
        };
        let monitor = Uuid::from_slice(&row.monitor_id).unwrap_or_default();
        match reason {
            Some(reason) => gaps.push(Missed::one(monitor, row.revision, row.slot, reason)),
            None => kept.push(row),
        }
    }
    kept
}
