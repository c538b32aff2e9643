//! Check schedules. Slot `k` of a (monitor, region, revision) is due at `anchor + k * interval`.
//!
//! The anchor is less than one interval, so slot numbers count intervals since the Unix epoch. They
//! always increase, need no stored state, and survive restarts and restores from backup.
//!
//! Anchors stagger a monitor's regions evenly across the interval. They are derived from the time
//! when the revision was first planned, or from the monitor ID. A region that would wait long for
//! its first check runs it immediately instead, by making the current slot due at `first_due_ms`.
//! Finally, the planner rounds the anchor up to the next tick (see `ticks.rs`).

use crate::ids::MonitorId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::limits::ASSIGNMENT_LEAD_TIME;
use sha2::{Digest, Sha256};

const LEAD_TIME: TimeDelta = TimeDelta::from_millis(ASSIGNMENT_LEAD_TIME.as_millis() as i64);
/// Minimum window over which the first checks of a batch of monitors are spread.
const MIN_JITTER_WINDOW: TimeDelta = TimeDelta::from_secs(2);
/// How much each monitor in a large batch widens the jitter window.
const JITTER_PER_MONITOR: TimeDelta = TimeDelta::from_millis(10);
/// A first check is only brought forward if that saves more than this much time.
const EXPEDITE_THRESHOLD: TimeDelta = TimeDelta::from_secs(3);

/// The monitor ID, check interval, zero-based region rank and number of regions.
type RegionPosition = (MonitorId, TimeDelta, u32, u32);

/// Returns the delay between the first region's check and this region's check.
fn region_offset((monitor_id, interval, rank, region_count): RegionPosition) -> TimeDelta {
    let region_count = i64::from(region_count.max(1));
    let order = (i64::from(rank) + stable_hash(monitor_id, 1, region_count)) % region_count;
    interval.max(TimeDelta::MILLISECOND) * order / region_count
}

/// Hashes a monitor ID to a stable number below `bound`. Each `index` gives an independent hash.
fn stable_hash(monitor_id: MonitorId, index: usize, bound: i64) -> i64 {
    let digest = Sha256::digest(monitor_id.as_bytes());
    let mut bytes = [0; 8];
    bytes.copy_from_slice(&digest[8 * index..8 * index + 8]);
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

/// Returns when the first check is due for a monitor planned at `now` in a batch of `batch_size`
/// monitors.
pub(super) fn first_check_time(
    monitor_id: MonitorId,
    interval: TimeDelta,
    batch_size: usize,
    now: Timestamp,
) -> Timestamp {
    let jitter_window =
        JITTER_PER_MONITOR.saturating_mul(i64::try_from(batch_size).unwrap_or(i64::MAX));
    let offset =
        stable_hash(monitor_id, 0, jitter_window.max(MIN_JITTER_WINDOW).min(interval).as_millis());
    now + LEAD_TIME + TimeDelta::from_millis(1 + offset)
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
        let phase = TimeDelta::from_millis(stable_hash(monitor_id, 0, interval.as_millis()));
        let step = interval * i64::from(rank) / i64::from(region_count.max(1));
        Self::new(Timestamp::UNIX_EPOCH + (phase + step) % interval, interval)
    }

    /// Moves the first check, numbered `first_slot`, to the earlier time `first_due_at`. Returns
    /// the check's new number and the new schedule, or `None` if this would save little time.
    pub(super) fn expedite(self, first_slot: i64, first_due_at: Timestamp) -> Option<(i64, Self)> {
        let is_worthwhile = self.due_at(first_slot) - first_due_at > EXPEDITE_THRESHOLD;
        let slots = Self { first_due_ms: Some(first_due_at), ..self };
        (is_worthwhile && self.first_after(first_due_at) == first_slot)
            .then_some((first_slot - 1, slots))
    }

    /// Creates a schedule that is staggered relative to another region, given that region's `rank`
    /// and `slots`.
    pub fn relative_to(position: RegionPosition, (rank, slots): (u32, Self)) -> Self {
        let (monitor_id, interval, _, region_count) = position;
        Self::starting_at(
            position,
            slots.anchor_ms - region_offset((monitor_id, interval, rank, region_count)),
        )
    }

    /// Creates a region's schedule, given that the first region checks at `first_due_at`.
    pub(super) fn starting_at(position: RegionPosition, first_due_at: Timestamp) -> Self {
        let interval = position.1.max(TimeDelta::MILLISECOND);
        Self::new(
            Timestamp::UNIX_EPOCH + (first_due_at + region_offset(position)).rem_euclid(interval),
            interval,
        )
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
        fn new_revision_starts_immediately_and_staggers_regions(
            id: u128, interval in 1_000i64..86_400_000, regions in 1u32..65,
            now in 0i64..4_000_000_000_000, other: u32,
        ) {
            let position = |rank| (MonitorId::from_u128(id), ms(interval), rank, regions);
            let first_due_at = first_check_time(MonitorId::from_u128(id), ms(interval), 1, ts(now));
            let slots: Vec<Slots> = (0..regions).map(|rank| Slots::starting_at(position(rank), first_due_at)).collect();
            let due_times = slots.iter().map(|slots| slots.due_at(slots.first_after(ts(now) + LEAD_TIME)));
            let mut due_times: Vec<i64> = due_times.map(Timestamp::as_millis).collect();
            due_times.sort_unstable();
            prop_assert!(ts(due_times[0]) <= ts( now) + LEAD_TIME + MIN_JITTER_WINDOW, "{due_times:?}");

            due_times.push(due_times[0] + interval);
            let expected_gap = interval / i64::from(regions);
            for pair in due_times.windows(2) {
                prop_assert!((pair[1] - pair[0] - expected_gap).abs() <= 1, "{due_times:?}");
            }

            // A region that joins later gets the offset that was reserved for it.
            let other_rank = other % regions;
            for rank in 0..regions {
                let existing = (other_rank, slots[other_rank as usize]);
                prop_assert_eq!(Slots::relative_to(position(rank), existing), slots[rank as usize]);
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
