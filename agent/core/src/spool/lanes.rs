//! Chooses the lane and the number of a batch.

use super::{Sealed, Spool};
use crate::Lane;
use crate::limits::{FILL_NUMBERS, LIVE_WAITING};

/// What to do about the number that the control plane expects in a lane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reconciled {
    /// Nothing: the lane has it.
    Agrees,
    /// Batches of an earlier spool are stored. The lane continues after them.
    SkippedAhead { from: u64, to: u64 },
    /// Nothing is left of the batches `first..=last`. Empty ones must be sealed under their
    /// numbers, or the lane would never continue.
    Fill { first: u64, last: u64 },
    /// Too many numbers are missing to fill them. Somebody must decide.
    Stuck { expected: u64, held: u64 },
}

impl Spool {
    /// The lane for a new batch. The last place of the live lane is reserved for a batch that
    /// `says_how_far` the agent's report is complete, because that must not wait behind the
    /// backlog.
    pub fn choose_lane(&self, session_established: bool, says_how_far: bool) -> Lane {
        let places = if says_how_far { LIVE_WAITING } else { LIVE_WAITING - 1 };
        if session_established && self.live.waiting.len() < places {
            Lane::Live
        } else {
            Lane::Backlog
        }
    }

    /// The `complete_through` that a batch of `lane` may report, if everything up to `through` is
    /// sealed. Live batches overtake the backlog. So while batches wait there, a live one reports
    /// only the time before them. Otherwise the control plane would take their failures for
    /// successes.
    pub fn complete_through(&self, lane: Lane, through: i64) -> Option<i64> {
        match lane {
            Lane::Live if !self.backlog.waiting.is_empty() => {
                self.before_backlog_ms.map(|before| before.min(through))
            }
            Lane::Live | Lane::Backlog => Some(through),
        }
    }

    /// The number of the next batch in `lane`.
    pub fn next_number(&self, lane: Lane) -> u64 {
        self.lane(lane).next
    }

    /// Adapts the lane to the number that the control plane expects next.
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

    /// Returns a waiting batch.
    pub fn get(&self, lane: Lane, number: u64) -> Option<&Sealed> {
        self.lane(lane).waiting.get(&number)
    }

    /// Numbers that wait for an acknowledgement, in ascending order.
    pub fn waiting(&self, lane: Lane) -> impl Iterator<Item = u64> + '_ {
        self.lane(lane).waiting.keys().copied()
    }

    pub fn waiting_count(&self, lane: Lane) -> usize {
        self.lane(lane).waiting.len()
    }

    /// All batches below this number are acknowledged.
    pub fn acknowledged_below(&self, lane: Lane) -> u64 {
        let index = self.lane(lane);
        index.waiting.first_key_value().map_or(index.next, |(number, _)| *number)
    }
}
