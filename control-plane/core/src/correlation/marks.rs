//! Tracks which checks of a confirmation round have been counted.
//!
//! Checks can arrive out of index order, because they may run concurrently and their batches may be
//! reordered.

use crate::ids::ConfirmationId;
use serde::{Deserialize, Serialize};

/// Identifies one check within a confirmation round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmationMark {
    pub id: ConfirmationId,
    /// Position of the check in the round, starting at 1.
    pub index: u32,
}

/// A sliding window that deduplicates the checks of one confirmation round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmationMarks {
    pub id: ConfirmationId,
    /// The highest index that was counted.
    pub index: u32,
    /// Bit `k` is set if check `highest_index - k` was counted. Checks that fall outside the window
    /// are assumed to have been counted.
    pub below: u64,
}

impl ConfirmationMarks {
    fn one(mark: ConfirmationMark) -> Self {
        Self { id: mark.id, index: mark.index, below: 1 }
    }

    /// Returns `true` if `check` has already been counted.
    pub(super) fn holds(self, mark: ConfirmationMark) -> bool {
        let below = self.index.checked_sub(mark.index).filter(|_| self.id == mark.id);
        below.is_some_and(|below| self.below.checked_shr(below).is_none_or(|bits| bits & 1 == 1))
    }

    fn with(self, mark: ConfirmationMark) -> Self {
        match mark.index.checked_sub(self.index) {
            Some(more) => {
                let below = self.below.checked_shl(more).unwrap_or(0) | 1;
                Self { index: mark.index, below, ..self }
            }
            None => {
                let bit = 1u64.checked_shl(self.index - mark.index).unwrap_or(0);
                Self { below: self.below | bit, ..self }
            }
        }
    }

    /// Records the latest counted check. A check from a different round resets the window.
    pub(super) fn newest(known: Option<Self>, mark: Option<ConfirmationMark>) -> Option<Self> {
        let Some(mark) = mark else { return known };
        let same = known.filter(|known| known.id == mark.id);
        Some(same.map_or_else(|| Self::one(mark), |known| known.with(mark)))
    }

    /// Records a check that arrived out of order. Checks from an older round are ignored.
    pub(super) fn overtaken(known: Option<Self>, mark: Option<ConfirmationMark>) -> Option<Self> {
        let Some(mark) = mark else { return known };
        Some(known.map_or_else(
            || Self::one(mark),
            |known| if known.id == mark.id { known.with(mark) } else { known },
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn each_check_is_counted_once_in_any_order(indices in prop::collection::vec(1u32..60, 0..90)) {
            let id = ConfirmationId::from_u128(1);
            let mut marks: Option<ConfirmationMarks> = None;
            let mut counted = std::collections::BTreeSet::new();
            for index in indices {
                let mark = ConfirmationMark { id, index };
                prop_assert_eq!(
                    marks.is_some_and(|marks| marks.holds(mark)),
                    !counted.insert(index)
                );
                marks = ConfirmationMarks::newest(marks, Some(mark));
            }
            let other = ConfirmationMark { id: ConfirmationId::from_u128(2), index: 1 };
            prop_assert!(!marks.is_some_and(|marks| marks.holds(other)));
        }
    }

    #[test]
    fn what_lies_far_below_counts_as_counted() {
        let id = ConfirmationId::from_u128(1);
        let marks = ConfirmationMarks::newest(None, Some(ConfirmationMark { id, index: 100 }));
        let holds = |index| marks.is_some_and(|marks| marks.holds(ConfirmationMark { id, index }));
        assert_eq!([36, 37, 99, 100].map(holds), [true, false, false, true]);
    }
}
