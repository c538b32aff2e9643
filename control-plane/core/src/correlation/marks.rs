//! Deduplicates the results of confirmation checks.
//!
//! Results can arrive out of index order, because the checks may run concurrently and their batches
//! may be reordered.

use crate::ids::ConfirmationId;
use serde::{Deserialize, Serialize};

/// Identifies one check in a series of confirmation checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmationCheckId {
    pub id: ConfirmationId,
    /// Position of the check in its series, starting at 1.
    pub index: u32,
}

/// A sliding window that deduplicates the results of one series of confirmation checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmationDedup {
    pub id: ConfirmationId,
    /// The highest check index seen so far.
    #[serde(rename = "index")]
    pub highest_index: u32,
    /// Bit `k` is set if check `highest_index - k` has been seen. Checks that fall outside the
    /// window are treated as duplicates.
    #[serde(rename = "below")]
    pub bitmap: u64,
}

impl ConfirmationDedup {
    fn new(check: ConfirmationCheckId) -> Self {
        Self { id: check.id, highest_index: check.index, bitmap: 1 }
    }

    /// Returns `true` if `check` has already been seen.
    pub(super) fn contains(self, check: ConfirmationCheckId) -> bool {
        let offset = self.highest_index.checked_sub(check.index).filter(|_| self.id == check.id);
        offset
            .is_some_and(|offset| self.bitmap.checked_shr(offset).is_none_or(|bits| bits & 1 == 1))
    }

    fn with_check(self, check: ConfirmationCheckId) -> Self {
        match check.index.checked_sub(self.highest_index) {
            Some(shift) => {
                let bitmap = self.bitmap.checked_shl(shift).unwrap_or(0) | 1;
                Self { highest_index: check.index, bitmap, ..self }
            }
            None => {
                let bit = 1u64.checked_shl(self.highest_index - check.index).unwrap_or(0);
                Self { bitmap: self.bitmap | bit, ..self }
            }
        }
    }

    /// Records the most recent check, so that duplicates of it can be detected. If it belongs to a
    /// different confirmation request, the earlier checks are forgotten.
    pub(super) fn record_latest(
        window: Option<Self>,
        check: Option<ConfirmationCheckId>,
    ) -> Option<Self> {
        let Some(check) = check else { return window };
        let matching_window = window.filter(|window| window.id == check.id);
        Some(matching_window.map_or_else(|| Self::new(check), |window| window.with_check(check)))
    }

    /// Records a check that arrived out of order. Checks with a different confirmation ID are
    /// ignored.
    pub(super) fn record_late(
        window: Option<Self>,
        check: Option<ConfirmationCheckId>,
    ) -> Option<Self> {
        let Some(check) = check else { return window };
        Some(window.map_or_else(
            || Self::new(check),
            |window| if window.id == check.id { window.with_check(check) } else { window },
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn deduplicates_checks_in_any_order(indices in prop::collection::vec(1u32..60, 0..90)) {
            let id = ConfirmationId::from_u128(1);
            let mut window: Option<ConfirmationDedup> = None;
            let mut seen_indices = std::collections::BTreeSet::new();
            for index in indices {
                let check = ConfirmationCheckId { id, index };
                prop_assert_eq!(
                    window.is_some_and(|window| window.contains(check)),
                    !seen_indices.insert(index)
                );
                window = ConfirmationDedup::record_latest(window, Some(check));
            }
            let other = ConfirmationCheckId { id: ConfirmationId::from_u128(2), index: 1 };
            prop_assert!(!window.is_some_and(|window| window.contains(other)));
        }
    }

    #[test]
    fn checks_outside_window_are_treated_as_duplicates() {
        let id = ConfirmationId::from_u128(1);
        let window =
            ConfirmationDedup::record_latest(None, Some(ConfirmationCheckId { id, index: 100 }));
        let contains =
            |index| window.is_some_and(|window| window.contains(ConfirmationCheckId { id, index }));
        assert_eq!([36, 37, 99, 100].map(contains), [true, false, false, true]);
    }
}
