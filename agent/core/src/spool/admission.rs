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
use crate::limits::SPOOL_ROUTINE_QUOTA_EIGHTHS;
use crate::missed::{MissedRange, MissedReason};
use hyperverge_protocol::wire::{Outcome, ResultRow};
use uuid::Uuid;

/// Which results the next batch may contain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// Keep all results.
    All,
    /// Keep failures, and record only that the successful results were dropped.
    FailuresOnly,
    /// Keep no results. Their checks are tracked in memory as missed.
    Nothing,
}

impl Spool {
    /// Decides which results a batch of up to `bytes` may contain. `now_ms` is control plane time.
    pub fn admit(&self, bytes: u64, now_ms: i64) -> Admission {
        let new_size = self.bytes.saturating_add(bytes);
        if new_size > self.limits.max_bytes {
            return Admission::Nothing;
        }

        let success_quota_bytes = self.limits.max_bytes / 8 * SPOOL_ROUTINE_QUOTA_EIGHTHS;
        let oldest = self.oldest_unacked_ms();
        let exceeds_max_age =
            oldest.is_some_and(|oldest| now_ms.saturating_sub(oldest) > self.limits.max_age_ms);
        if new_size > success_quota_bytes || exceeds_max_age {
            Admission::FailuresOnly
        } else {
            Admission::All
        }
    }

    fn oldest_unacked_ms(&self) -> Option<i64> {
        Lane::ALL
            .into_iter()
            .filter_map(|lane| {
                self.lane(lane).unacked.values().find(|batch| batch.sealed_at_ms > 0)
            })
            .map(|batch| batch.sealed_at_ms)
            .min()
    }
}

/// Returns the results that `admission` allows to be stored, and records the others in `gaps` as
/// missed checks.
///
/// Successes are dropped first. Checks that confirm a failure have the same priority as failures,
/// because the control plane is waiting for them. If dropped, they aren't added to `gaps`, which
/// only covers scheduled checks.
pub fn apply_admission(
    rows: Vec<ResultRow>,
    admission: Admission,
    gaps: &mut Vec<MissedRange>,
) -> Vec<ResultRow> {
    let mut kept_rows = Vec::new();
    for row in rows {
        let is_success = row.outcome == Outcome::Ok as i32;
        if !row.burst_id.is_empty() {
            if admission != Admission::Nothing {
                kept_rows.push(row);
            }
            continue;
        }

        let reason = match admission {
            Admission::All => None,
            Admission::FailuresOnly => is_success.then_some(MissedReason::SpoolFull),
            Admission::Nothing if is_success => Some(MissedReason::SpoolFull),
            Admission::Nothing => Some(MissedReason::Overload),
        };
        let monitor = Uuid::from_slice(&row.monitor_id).unwrap_or_default();
        match reason {
            Some(reason) => gaps.push(MissedRange::single(monitor, row.revision, row.slot, reason)),
            None => kept_rows.push(row),
        }
    }
    kept_rows
}
