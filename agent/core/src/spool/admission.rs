//! Decides what a full spool drops.
//!
//! A sealed batch never changes, and its number is never used for another one. So nothing can be
//! removed from a sealed batch, and the spool decides before sealing:
//!
//! | a new batch | holds |
//! |---|---|
//! | fits into 7/8 of the space | everything |
//! | needs the last eighth, or an old batch still waits | failures; successes as gap records |
//! | does not fit | nothing; its slots become missed ranges |
//!
//! So successes are dropped before failures, and the spool never exceeds its limit. The gap records
//! have the reason `SPOOL_FULL`.

use super::Spool;
use crate::Lane;
use crate::limits::SPOOL_PLAIN_EIGHTHS;
use crate::missed::{Missed, MissedReason};
use hyperverge_protocol::wire::{Outcome, ResultRow};
use uuid::Uuid;

/// What the next batch may hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// Everything.
    Whole,
    /// Failures. Plain successes become gap records.
    Failures,
    /// Nothing. The slots stay in memory as missed ranges.
    Nothing,
}

impl Spool {
    /// What a batch of at most `bytes`, sealed at `now_ms` (control-plane time), may hold.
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

/// Replaces rows by gap records, as `admission` demands, and returns the other rows. Rows that are
/// `ok` go first. A confirmation check has no slot and leaves no gap. Somebody waits for its
/// answer, so it is kept as long as failures are.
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
