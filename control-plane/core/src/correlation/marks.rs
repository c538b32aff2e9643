//! Remembers which checks of a confirmation were counted.
//!
//! Two checks of a confirmation may run at the same time, and batches may arrive in another order.
//! So a check may arrive after one with a higher index.

use crate::ids::ConfirmationId;
use serde::{Deserialize, Serialize};

/// One check of a confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmationMark {
    pub id: ConfirmationId,
    /// The first check has the index 1.
    pub index: u32,
}

/// The checks of one confirmation that were counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmationMarks {
    pub id: ConfirmationId,
    /// The highest index that was counted.
    pub index: u32,
    /// Bit k is set if the check `index - k` was counted. Checks below the last bit count as
    /// counted.
    pub below: u64,
}

impl ConfirmationMarks {
    fn one(mark: ConfirmationMark) -> Self {
        Self { id: mark.id, index: mark.index, below: 1 }
    }

    /// Whether `mark` was counted.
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

    /// Adds the newest check that was counted. A check of another confirmation replaces the marks.
    pub(super) fn newest(known: Option<Self>, mark: Option<ConfirmationMark>) -> Option<Self> {
        let Some(mark) = mark else { return known };
        let same = known.filter(|known| known.id == mark.id);
        Some(same.map_or_else(|| Self::one(mark), |known| known.with(mark)))
    }

    /// Adds a check that started before the newest counted one. A check of an older confirmation
    /// changes nothing.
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
