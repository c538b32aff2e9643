//! Check schedules. Slot `k` of a (monitor, region, revision) is due at `anchor + k * interval`.
//!
//! The anchor is close to the Unix epoch, so slot numbers count intervals since then. They always
//! increase, need no stored state, and survive restarts and restores from backup.
//!
//! Anchors are derived from the monitor ID, which spreads monitors across their interval (see
//! `phases.rs`). A first check is brought forward by making the current slot due at `first_due_ms`.

use crate::ids::MonitorId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::limits::ASSIGNMENT_LEAD_TIME;
use sha2::{Digest, Sha256};

pub(super) const LEAD_TIME: TimeDelta =
    TimeDelta::from_millis(ASSIGNMENT_LEAD_TIME.as_millis() as i64);

/// Hashes a monitor ID to a stable number below `bound`.
fn stable_hash(monitor_id: MonitorId, bound: i64) -> i64 {
    let digest = Sha256::digest(monitor_id.as_bytes());
    let mut bytes = [0; 8];
    bytes.copy_from_slice(&digest[..8]);
    (u64::from_be_bytes(bytes) % bound.max(1).unsigned_abs()).cast_signed()
}

/// The check schedule of one (monitor, region, revision).
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Slots {
    pub anchor_ms: Timestamp,
    /// Time between checks. Always positive.
    pub interval_ms: TimeDelta,
    /// When the first check is due, if it was brought forward. It replaces the regular check of the
    /// interval that contains this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_due_ms: Option<Timestamp>,
}

impl Slots {
    /// Creates a schedule in which every check is due at the start of its interval.
    pub const fn new(anchor: Timestamp, interval: TimeDelta) -> Self {
        Self { anchor_ms: anchor, interval_ms: interval, first_due_ms: None }
    }

    /// Returns this schedule without its expedited first check.
    pub(super) fn without_expedited_check(self) -> Self {
        Self::new(self.anchor_ms, self.interval_ms)
    }

    /// Creates the schedule for the region with zero-based `rank`, deriving the anchor from
    /// `monitor_id`.
    pub fn staggered(
        monitor_id: MonitorId,
        interval: TimeDelta,
        rank: u32,
        region_count: u32,
    ) -> Self {
        let interval = interval.max(TimeDelta::MILLISECOND);
        let phase = TimeDelta::from_millis(stable_hash(monitor_id, interval.as_millis()));
        let step = interval * i64::from(rank) / i64::from(region_count.max(1));
        Self::new(Timestamp::UNIX_EPOCH + (phase + step) % interval, interval)
    }

    /// Returns the number of the first scheduled check that a new assignment can take over,
    /// allowing time for the assignment to reach its agent.
    pub(super) fn handover_slot(self, now: Timestamp) -> i64 {
        self.first_after(now + LEAD_TIME.min(self.interval_ms))
    }

    /// Returns the time at which `slot` is due.
    pub fn due_at(self, slot: i64) -> Timestamp {
        let expedited_due_at =
            self.first_due_ms.filter(|expedited_due_at| self.slot_at(*expedited_due_at) == slot);
        expedited_due_at
            .unwrap_or(self.anchor_ms.saturating_add(self.interval_ms.saturating_mul(slot)))
    }

    /// Returns the first slot that is due after `time`.
    pub fn first_after(self, time: Timestamp) -> i64 {
        let slot = self.slot_at(time);
        if self.due_at(slot) > time { slot } else { slot + 1 }
    }

    fn slot_at(self, time: Timestamp) -> i64 {
        (time - self.anchor_ms).div_euclid(self.interval_ms.max(TimeDelta::MILLISECOND))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::{ms, ts};
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn regions_are_evenly_staggered(
            id: u128, interval in 1_000i64..86_400_000, regions in 1u32..65,
        ) {
            let anchors: std::collections::BTreeSet<i64> = (0..regions)
                .map(|rank| Slots::staggered(MonitorId::from_u128(id), ms(interval), rank, regions).anchor_ms.as_millis())
                .collect();
            prop_assert!(anchors.iter().all(|anchor| (0..interval).contains(anchor)));
            let mut offsets: Vec<i64> = anchors.iter().copied().collect();
            offsets.push(offsets[0] + interval);
            let expected_gap = interval / i64::from(regions);
            for pair in offsets.windows(2) {
                prop_assert!((pair[1] - pair[0] - expected_gap).abs() <= 1, "{offsets:?}");
            }
        }

        #[test]
        fn schedule_returns_first_slot_due_after_given_time(
            anchor in 0i64..86_400_000, interval in 1_000i64..86_400_000,
            time in 0i64..4_000_000_000_000,
        ) {
            let slots = Slots {
                anchor_ms: ts(anchor % interval),
                interval_ms: ms(interval),
                first_due_ms: None,
            };
            let slot = slots.first_after(ts(time));
            prop_assert!(slots.due_at(slot) > ts(time) && slots.due_at(slot - 1) <= ts(time));
        }
    }
}
