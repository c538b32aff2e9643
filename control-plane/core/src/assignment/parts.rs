//! Splits an agent's assignment set into parts, so that a change only rewrites one part.
//!
//! Each part covers a range of monitor IDs. IDs increase over time, so new monitors go into the
//! part with the highest range. An oversized part is split, and the extra pieces become new parts.
//! Existing parts keep their indices.

use crate::ids::MonitorId;
use hyperverge_protocol::limits::{MAX_SET_PART_BYTES, MAX_SET_PARTS};
use std::ops::Range;

/// Maximum part size for sets with few parts. Kept small because every change encodes and stores a
/// whole part.
const SMALL_PART_BYTES: usize = 64 * 1024;
/// Once a set has this many parts, each part may grow to the protocol's size limit.
const SMALL_PARTS: usize = MAX_SET_PARTS / 2;

/// The range of monitor IDs covered by each part of an assignment set.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Layout {
    /// The lowest ID of each part. A part extends to the next higher bound, and the smallest bound
    /// is the nil UUID.
    firsts: Vec<MonitorId>,
}

impl Layout {
    /// Creates a layout from each part's lowest ID. Returns `None` unless the parts cover every ID.
    pub fn of(firsts: Vec<MonitorId>) -> Option<Self> {
        firsts.contains(&MonitorId::nil()).then_some(Self { firsts })
    }

    /// Returns the lowest ID of each part.
    pub fn firsts(&self) -> &[MonitorId] {
        &self.firsts
    }

    /// Returns the index of the part that contains `monitor_id`.
    pub fn part_of(&self, monitor_id: MonitorId) -> usize {
        let firsts = self.firsts.iter().enumerate();
        let below = firsts.filter(|(_, first)| **first <= monitor_id);
        below.max_by_key(|(_, first)| **first).map_or(0, |(part, _)| part)
    }

    /// Returns the range of IDs that `part` covers.
    pub fn range(&self, part: usize) -> Range<MonitorId> {
        let first = self.firsts.get(part).copied().unwrap_or_default();
        let next = self.firsts.iter().filter(|other| **other > first).min();
        first..next.copied().unwrap_or(MonitorId::max())
    }

    /// Adds a part starting at `lower_bound`, and returns its index.
    pub fn push(&mut self, first: MonitorId) -> usize {
        self.firsts.push(first);
        self.firsts.len() - 1
    }

    /// Returns the size above which a part is split.
    pub fn part_bytes(&self) -> usize {
        if self.firsts.len() < SMALL_PARTS { SMALL_PART_BYTES } else { MAX_SET_PART_BYTES }
    }
}

/// Returns the maximum part size for a new layout of a set of `total` bytes.
pub fn new_part_bytes(total: usize) -> usize {
    (total / SMALL_PARTS).clamp(SMALL_PART_BYTES, MAX_SET_PART_BYTES)
}

/// Splits items with the given `sizes` into index ranges whose total size is at most `limit`.
///
/// An item larger than `limit` gets its own range. Always returns at least one range.
pub fn cut(sizes: &[usize], limit: usize) -> Vec<Range<usize>> {
    let (mut pieces, mut begin, mut filled) = (Vec::new(), 0, 0);
    for (index, size) in sizes.iter().enumerate() {
        if filled + size > limit && index > begin {
            pieces.push(begin..index);
            (begin, filled) = (index, 0);
        }
        filled += size;
    }
    pieces.push(begin..sizes.len());
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_layout_must_cover_the_lowest_id() {
        assert_eq!(Layout::of(Vec::new()), None);
        assert_eq!(Layout::of(vec![MonitorId::from_u128(1)]), None);
    }

    proptest! {
        #[test]
        fn every_monitor_is_in_the_range_of_its_part(
            firsts in prop::collection::btree_set(1u128..1_000, 0..40), id in 0u128..1_000,
        ) {
            let mut layout = Layout::of(vec![MonitorId::nil()]).expect("it covers everything");
            for first in firsts.iter().rev() {
                layout.push(MonitorId::from_u128(*first));
            }
            let id = MonitorId::from_u128(id);
            let holds = |part: &usize| layout.range(*part).contains(&id);
            let holders: Vec<usize> = (0..layout.firsts().len()).filter(holds).collect();
            prop_assert_eq!(holders, vec![layout.part_of(id)]);
        }

        #[test]
        fn pieces_hold_everything_in_order_and_fit(
            sizes in prop::collection::vec(0usize..200, 0..50), limit in 1usize..300,
        ) {
            let pieces = cut(&sizes, limit);
            let items: Vec<usize> = pieces.iter().cloned().flatten().collect();
            prop_assert_eq!(items, (0..sizes.len()).collect::<Vec<_>>());
            for piece in pieces {
                let bytes: usize = sizes[piece.clone()].iter().sum();
                prop_assert!(bytes <= limit || piece.len() == 1, "{piece:?} has {bytes} bytes");
            }
        }

        #[test]
        fn a_set_that_fits_the_link_has_a_layout(items in 0usize..=1_000) {
            let sizes = vec![100 * 1024; items];
            let limit = new_part_bytes(sizes.iter().sum());
            prop_assert!(limit <= MAX_SET_PART_BYTES);
            prop_assert!(cut(&sizes, limit).len() <= MAX_SET_PARTS);
        }
    }
}
