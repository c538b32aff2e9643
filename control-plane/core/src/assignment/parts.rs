//! Splits an agent's assignment set into parts, so that a change only rewrites one part.
//!
//! Each part covers a range of monitor IDs. IDs increase over time, so new monitors go into the
//! part with the highest range. An oversized part is split, and the extra pieces become new parts.
//! Existing parts keep their indices.

use crate::ids::MonitorId;
use hyperverge_protocol::limits::{MAX_SET_PART_BYTES, MAX_SET_PARTS};
use std::ops::Range;

/// An agent's assignment list is stored in parts. This is the maximum size of a part while there
/// are only a few. It is small because every change encodes and stores a whole part.
const SMALL_PART_BYTES: usize = 64 * 1024;
/// Once an assignment list is split into this many parts, each part may grow to the protocol's size
/// limit.
const MAX_SMALL_PARTS: usize = MAX_SET_PARTS / 2;

/// The range of monitor IDs covered by each part of an assignment set.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Layout {
    /// The lowest monitor ID that each part covers. A part covers all IDs up to the next higher
    /// bound. The smallest bound is the nil UUID.
    lower_bounds: Vec<MonitorId>,
}

impl Layout {
    /// Creates a layout from each part's lowest ID. Returns `None` unless the parts cover every ID.
    pub fn from_lower_bounds(lower_bounds: Vec<MonitorId>) -> Option<Self> {
        lower_bounds.contains(&MonitorId::nil()).then_some(Self { lower_bounds })
    }

    /// Returns the lowest ID of each part.
    pub fn lower_bounds(&self) -> &[MonitorId] {
        &self.lower_bounds
    }

    /// Returns the index of the part that contains `monitor_id`.
    pub fn part_index(&self, monitor_id: MonitorId) -> usize {
        let bounds = self.lower_bounds.iter().enumerate();
        let candidates = bounds.filter(|(_, bound)| **bound <= monitor_id);
        candidates.max_by_key(|(_, bound)| **bound).map_or(0, |(part, _)| part)
    }

    /// Returns the range of IDs that `part` covers.
    pub fn range(&self, part: usize) -> Range<MonitorId> {
        let first = self.lower_bounds.get(part).copied().unwrap_or_default();
        let next = self.lower_bounds.iter().filter(|other| **other > first).min();
        first..next.copied().unwrap_or(MonitorId::max())
    }

    /// Adds a part starting at `lower_bound`, and returns its index.
    pub fn push(&mut self, lower_bound: MonitorId) -> usize {
        self.lower_bounds.push(lower_bound);
        self.lower_bounds.len() - 1
    }

    /// Returns the size above which a part is split.
    pub fn max_part_bytes(&self) -> usize {
        if self.lower_bounds.len() < MAX_SMALL_PARTS {
            SMALL_PART_BYTES
        } else {
            MAX_SET_PART_BYTES
        }
    }
}

/// Returns the maximum size of each part when an assignment list of `total_bytes` is first split.
pub fn initial_max_part_bytes(total_bytes: usize) -> usize {
    (total_bytes / MAX_SMALL_PARTS).clamp(SMALL_PART_BYTES, MAX_SET_PART_BYTES)
}

/// Splits items with the given `sizes` into index ranges whose total size is at most `limit`.
///
/// An item larger than `limit` gets its own range. Always returns at least one range.
pub fn split_by_size(sizes: &[usize], limit: usize) -> Vec<Range<usize>> {
    let mut pieces = Vec::new();
    let mut start = 0;
    let mut piece_size = 0;
    for (index, size) in sizes.iter().enumerate() {
        if piece_size + size > limit && index > start {
            pieces.push(start..index);
            (start, piece_size) = (index, 0);
        }
        piece_size += size;
    }
    pieces.push(start..sizes.len());
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn id_ranges_must_start_at_nil_uuid() {
        assert_eq!(Layout::from_lower_bounds(Vec::new()), None);
        assert_eq!(Layout::from_lower_bounds(vec![MonitorId::from_u128(1)]), None);
    }

    proptest! {
        #[test]
        fn each_monitor_id_falls_in_exactly_one_range(
            lower_bounds in prop::collection::btree_set(1u128..1_000, 0..40), id in 0u128..1_000,
        ) {
            let mut layout = Layout::from_lower_bounds(vec![MonitorId::nil()]).expect("it covers everything");
            for lower_bound in lower_bounds.iter().rev() {
                layout.push(MonitorId::from_u128(*lower_bound));
            }
            let id = MonitorId::from_u128(id);
            let contains_id = |part: &usize| layout.range(*part).contains(&id);
            let matching_parts: Vec<usize> = (0..layout.lower_bounds().len()).filter(contains_id).collect();
            prop_assert_eq!(matching_parts, vec![layout.part_index(id)]);
        }

        #[test]
        fn split_preserves_order_and_respects_limit(
            sizes in prop::collection::vec(0usize..200, 0..50), limit in 1usize..300,
        ) {
            let pieces = split_by_size(&sizes, limit);
            let items: Vec<usize> = pieces.iter().cloned().flatten().collect();
            prop_assert_eq!(items, (0..sizes.len()).collect::<Vec<_>>());
            for piece in pieces {
                let bytes: usize = sizes[piece.clone()].iter().sum();
                prop_assert!(bytes <= limit || piece.len() == 1, "{piece:?} has {bytes} bytes");
            }
        }

        #[test]
        fn splitting_assignments_respects_protocol_size_limits(items in 0usize..=1_000) {
            let sizes = vec![100 * 1024; items];
            let limit = initial_max_part_bytes(sizes.iter().sum());
            prop_assert!(limit <= MAX_SET_PART_BYTES);
            prop_assert!(split_by_size(&sizes, limit).len() <= MAX_SET_PARTS);
        }
    }
}
