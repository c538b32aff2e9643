//! Assigns lanes and sequence numbers to batches.

use super::{Sealed, Spool};
use crate::Lane;
use crate::limits::{FILL_NUMBERS, LIVE_WAITING};

/// The result of comparing a lane with the sequence number that the control plane expects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reconciled {
    /// The lane can continue from the expected number.
    Agrees,
    /// The control plane has batches from an earlier spool, so the lane skipped past them.
    SkippedAhead { from: u64, to: u64 },
    /// Batches `first..=last` were lost. They must be replaced with empty batches for the lane to
    /// make progress.
    Fill { first: u64, last: u64 },
    /// The gap is too large to fill, and needs operator intervention.
    Stuck { expected: u64, held: u64 },
}

impl Spool {
    /// Chooses the lane for a new batch.
    ///
    /// The last position in the live lane is reserved for a batch that carries `complete_through`,
    /// because that value must not be delayed behind the backlog.
    pub fn choose_lane(&self, session_established: bool, says_how_far: bool) -> Lane {
        let places = if says_how_far { LIVE_WAITING } else { LIVE_WAITING - 1 };
        if session_established && self.live.waiting.len() < places {
            Lane::Live
        } else {
            Lane::Backlog
        }
    }

    /// Returns the `complete_through` that a batch in `lane` may report, given that all results up
    /// to `through` are sealed.
    ///
    /// Live batches overtake the backlog, so they can only report up to the start of the backlog.
    /// Otherwise the control plane would treat failures that are still in the backlog as successes.
    pub fn complete_through(&self, lane: Lane, through: i64) -> Option<i64> {
        match lane {
            Lane::Live if !self.backlog.waiting.is_empty() => {
                self.before_backlog_ms.map(|before| before.min(through))
            }
            Lane::Live | Lane::Backlog => Some(through),
        }
    }

    /// Returns the sequence number for the next batch in `lane`.
    pub fn next_number(&self, lane: Lane) -> u64 {
        self.lane(lane).next
    }

    /// Reconciles `lane` with the sequence number that the control plane expects next.
    pub fn reconcile(&mut self, lane: Lane, expected: u64) -> Reconciled {
        let expected = expected.max(1);
        let index = self.lane_mut(lane);
        if expected > index.next {
            let from = std::mem::replace(&mut index.next, expected);
            return Reconciled::SkippedAhead { from, to: expected };
        }
        if expected == index.next || index.waiting.contains_key(&expected) {
            return Reconciled::Agrees;
        }

        let held = index.waiting.range(expected..).next().map_or(index.next, |(number, _)| *number);
        if held - expected > FILL_NUMBERS {
            return Reconciled::Stuck { expected, held };
        }
        Reconciled::Fill { first: expected, last: held - 1 }
    }

    /// Returns an unacknowledged batch by sequence number.
    pub fn get(&self, lane: Lane, number: u64) -> Option<&Sealed> {
        self.lane(lane).waiting.get(&number)
    }

    /// Returns the sequence numbers of unacknowledged batches, in ascending order.
    pub fn waiting(&self, lane: Lane) -> impl Iterator<Item = u64> + '_ {
        self.lane(lane).waiting.keys().copied()
    }

    pub fn waiting_count(&self, lane: Lane) -> usize {
        self.lane(lane).waiting.len()
    }

    /// Returns the sequence number below which all batches are acknowledged.
    pub fn acknowledged_below(&self, lane: Lane) -> u64 {
        let index = self.lane(lane);
        index.waiting.first_key_value().map_or(index.next, |(number, _)| *number)
    }
}
