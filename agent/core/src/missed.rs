//! Tracks missed slots: scheduled checks that produced no result row.
//!
//! Consecutive slots are stored as ranges, so if 10,000 monitors miss an hour, that takes 10,000
//! ranges instead of up to 36 million entries.

use crate::limits::MAX_PENDING_MISSED_RANGES;
use hyperverge_protocol::wire;
use std::collections::BTreeMap;
use uuid::Uuid;

/// The reason that a scheduled check produced no result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, strum::VariantArray)]
pub enum MissedReason {
    /// The agent was overloaded, or the monitor's last check was still running.
    Overload,
    /// The host was suspended, or the clock was stepped.
    Suspend,
    /// The agent was not running, or had no valid assignments.
    Stopped,
    /// The check succeeded as usual, and its result was dropped because the spool was full.
    SpoolFull,
}

impl MissedReason {
    /// Returns the reason's name for logs and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Overload => "overload",
            Self::Suspend => "suspend",
            Self::Stopped => "stopped",
            Self::SpoolFull => "spool_full",
        }
    }

    /// Converts the reason to its wire representation.
    pub fn to_wire(self) -> wire::MissedReason {
        match self {
            Self::Overload => wire::MissedReason::Overload,
            Self::Suspend => wire::MissedReason::Suspend,
            Self::Stopped => wire::MissedReason::Stopped,
            Self::SpoolFull => wire::MissedReason::SpoolFull,
        }
    }
}

/// A run of consecutive scheduled checks that one monitor revision missed. Both ends are inclusive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct MissedRange {
    pub monitor: Uuid,
    pub revision: u64,
    pub first_slot: i64,
    pub last_slot: i64,
    pub reason: MissedReason,
}

impl MissedRange {
    pub fn single(monitor: Uuid, revision: u64, slot: i64, reason: MissedReason) -> Self {
        Self { monitor, revision, first_slot: slot, last_slot: slot, reason }
    }

    /// Returns the number of missed checks in the range.
    pub fn slot_count(&self) -> u64 {
        self.last_slot.abs_diff(self.first_slot).saturating_add(1)
    }
}

/// Monitor ID, revision and reason. Only ranges with the same key can be merged.
type MergeKey = (Uuid, u64, MissedReason);

/// A queue of missed checks waiting to be reported, oldest first. Adjacent ranges are merged.
#[derive(Debug, Default)]
pub struct MissedRanges {
    ranges: BTreeMap<u64, MissedRange>,
    /// The ID of the latest range for each key, so that further missed checks can extend that
    /// range.
    latest_by_key: BTreeMap<MergeKey, u64>,
    next_id: u64,
    dropped_slots: u64,
}

impl MissedRanges {
    /// Adds a range, merging it into the latest range with the same key if they are adjacent.
    pub fn add(&mut self, missed: MissedRange) {
        let key = merge_key(&missed);
        let latest = self.latest_by_key.get(&key).and_then(|id| self.ranges.get_mut(id));
        match latest {
            Some(range) if range.last_slot.checked_add(1) == Some(missed.first_slot) => {
                range.last_slot = missed.last_slot;
            }
            _ => {
                self.latest_by_key.insert(key, self.next_id);
                self.ranges.insert(self.next_id, missed);
                self.next_id += 1;
            }
        }
        if self.ranges.len() > MAX_PENDING_MISSED_RANGES {
            self.dropped_slots += self.pop().map_or(0, |oldest| oldest.slot_count());
        }
    }

    fn pop(&mut self) -> Option<MissedRange> {
        let (id, oldest) = self.ranges.pop_first()?;
        if self.latest_by_key.get(&merge_key(&oldest)) == Some(&id) {
            self.latest_by_key.remove(&merge_key(&oldest));
        }
        Some(oldest)
    }

    /// Removes and returns up to `limit` ranges, oldest first.
    pub fn take(&mut self, limit: usize) -> Vec<MissedRange> {
        std::iter::from_fn(|| self.pop()).take(limit).collect()
    }

    pub fn len(&self) -> usize {
        self.ranges.len()
    }

    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// Returns the number of missed checks that were discarded because the queue was full, and
    /// resets the count.
    pub fn take_dropped_count(&mut self) -> u64 {
        std::mem::take(&mut self.dropped_slots)
    }
}

fn merge_key(missed: &MissedRange) -> MergeKey {
    (missed.monitor, missed.revision, missed.reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_missed_checks_merge_into_one_range() {
        let mut ranges = MissedRanges::default();
        let a = Uuid::from_u128(1);
        let b = Uuid::from_u128(2);
        for slot in [1, 2, 3, 7] {
            ranges.add(MissedRange::single(b, 1, slot, MissedReason::Overload));
            ranges.add(MissedRange::single(a, 1, slot, MissedReason::Suspend));
        }
        assert_eq!(ranges.len(), 4);
        let oldest_ranges = ranges.take(3);
        assert_eq!(
            oldest_ranges
                .iter()
                .map(|range| (range.monitor, range.first_slot, range.last_slot))
                .collect::<Vec<_>>(),
            [(b, 1, 3), (a, 1, 3), (b, 7, 7)]
        );
        assert_eq!(ranges.take(9).len(), 1);
        assert!(ranges.is_empty());
    }

    #[test]
    fn full_missed_check_queue_drops_oldest_entries() {
        let mut ranges = MissedRanges::default();
        let monitor = |slot: i64| Uuid::from_u128(u128::MAX - slot.unsigned_abs() as u128);
        for slot in 0..MAX_PENDING_MISSED_RANGES as i64 + 5 {
            ranges.add(MissedRange::single(monitor(slot), 1, slot, MissedReason::Overload));
        }
        assert_eq!((ranges.len(), ranges.take_dropped_count()), (MAX_PENDING_MISSED_RANGES, 5));
        assert_eq!(ranges.take_dropped_count(), 0);
        assert_eq!(ranges.take(1)[0].first_slot, 5, "the first five are gone");
    }
}
