//! Assigns each batch a sequence number and a lane: the live or the backlog upload queue.

use super::{SealedBatch, Spool};
use crate::Lane;
use crate::limits::{MAX_FILLER_BATCHES, MAX_LIVE_BATCHES};

/// The result of comparing an upload queue with the sequence number that the control plane expects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReconcileOutcome {
    /// Uploading can continue from the expected sequence number.
    InSync,
    /// The control plane already has batches from an earlier spool, so the sequence number was
    /// advanced past them.
    SkippedAhead { from: u64, to: u64 },
    /// Batches `first..=last` were lost. They must be replaced with empty batches before uploading
    /// can continue.
    FillGap { first: u64, last: u64 },
    /// The gap is too large to fill, and needs operator intervention.
    GapTooLarge { expected: u64, first_available: u64 },
}

impl Spool {
    /// Chooses whether a new batch goes into the live or the backlog upload queue.
    ///
    /// Some batches carry `complete_through`, the time up to which results are complete. That value
    /// must not wait behind the backlog, so the last position in the live queue is reserved for
    /// such a batch.
    pub fn choose_lane(&self, session_established: bool, has_complete_through: bool) -> Lane {
        let capacity = if has_complete_through { MAX_LIVE_BATCHES } else { MAX_LIVE_BATCHES - 1 };
        if session_established && self.live.unacked.len() < capacity {
            Lane::Live
        } else {
            Lane::Backlog
        }
    }

    /// Returns the time up to which a batch in the upload queue `lane` may claim that all results
    /// are complete. All results up to `written_through_ms` must already be in batches.
    ///
    /// Live batches are sent ahead of the backlog, so their claim stops where the backlog starts.
    /// Otherwise the control plane would assume success for failed checks that it hasn't received
    /// yet.
    pub fn complete_through(&self, lane: Lane, written_through_ms: i64) -> Option<i64> {
        match lane {
            Lane::Live if !self.backlog.unacked.is_empty() => {
                self.backlog_start_ms.map(|backlog_start| backlog_start.min(written_through_ms))
            }
            Lane::Live | Lane::Backlog => Some(written_through_ms),
        }
    }

    /// Returns the sequence number for the next batch in `lane`.
    pub fn next_number(&self, lane: Lane) -> u64 {
        self.lane(lane).next_number
    }

    /// Reconciles `lane` with the sequence number that the control plane expects next.
    pub fn reconcile(&mut self, lane: Lane, expected: u64) -> ReconcileOutcome {
        let expected = expected.max(1);
        let index = self.lane_mut(lane);
        if expected > index.next_number {
            let from = std::mem::replace(&mut index.next_number, expected);
            return ReconcileOutcome::SkippedAhead { from, to: expected };
        }
        if expected == index.next_number || index.unacked.contains_key(&expected) {
            return ReconcileOutcome::InSync;
        }

        let first_available =
            index.unacked.range(expected..).next().map_or(index.next_number, |(number, _)| *number);
        if first_available - expected > MAX_FILLER_BATCHES {
            return ReconcileOutcome::GapTooLarge { expected, first_available };
        }
        ReconcileOutcome::FillGap { first: expected, last: first_available - 1 }
    }

    /// Returns an unacknowledged batch by sequence number.
    pub fn get(&self, lane: Lane, number: u64) -> Option<&SealedBatch> {
        self.lane(lane).unacked.get(&number)
    }

    /// Returns the sequence numbers of unacknowledged batches, in ascending order.
    pub fn unacked_numbers(&self, lane: Lane) -> impl Iterator<Item = u64> + '_ {
        self.lane(lane).unacked.keys().copied()
    }

    pub fn unacked_count(&self, lane: Lane) -> usize {
        self.lane(lane).unacked.len()
    }

    /// Returns the sequence number below which all batches are acknowledged.
    pub fn acknowledged_below(&self, lane: Lane) -> u64 {
        let index = self.lane(lane);
        index.unacked.first_key_value().map_or(index.next_number, |(number, _)| *number)
    }
}
