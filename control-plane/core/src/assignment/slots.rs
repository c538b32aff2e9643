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

const LEAD_MS: TimeDelta = TimeDelta::from_millis(ASSIGNMENT_LEAD_TIME.as_millis() as i64);
/// Minimum window over which the first checks of a batch of monitors are spread.
const APART_MS: TimeDelta = TimeDelta::from_secs(2);
/// How much each monitor in a large batch widens the jitter window.
const EACH_MS: TimeDelta = TimeDelta::from_millis(10);
/// A first check is only brought forward if that saves more than this much time.
const SOON_MS: TimeDelta = TimeDelta::from_secs(3);

/// The monitor ID, check interval, zero-based region rank and number of regions.
type Place = (MonitorId, TimeDelta, u32, u32);

/// Returns the delay between the first region's check and this region's check.
fn turn((monitor_id, interval_ms, rank, regions): Place) -> TimeDelta {
    let regions = i64::from(regions.max(1));
    let turn = (i64::from(rank) + number(monitor_id, 1, regions)) % regions;
    interval_ms.max(TimeDelta::MILLISECOND) * turn / regions
}

/// Hashes a monitor ID to a stable number below `bound`. Each `index` gives an independent hash.
fn number(monitor_id: MonitorId, which: usize, most: i64) -> i64 {
    let digest = Sha256::digest(monitor_id.as_bytes());
    let mut bytes = [0; 8];
    bytes.copy_from_slice(&digest[8 * which..8 * which + 8]);
    (u64::from_be_bytes(bytes) % most.max(1).unsigned_abs()).cast_signed()
}

/// The check schedule of one (monitor, region, revision).
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Slots {
    pub anchor_ms: Timestamp,
    /// Time between checks. Always positive.
    pub interval_ms: TimeDelta,
    /// Due time of an expedited first check. The slot containing this time is due then, instead of
    /// at the start of the slot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_due_ms: Option<Timestamp>,
}

/// Returns when the first check is due for a monitor planned at `now` in a batch of `batch_size`
/// monitors.
pub(super) fn first_due(
    monitor_id: MonitorId,
    interval_ms: TimeDelta,
    together: usize,
    now: Timestamp,
) -> Timestamp {
    let spread = EACH_MS.saturating_mul(i64::try_from(together).unwrap_or(i64::MAX));
    let offset = number(monitor_id, 0, spread.max(APART_MS).min(interval_ms).as_millis());
    now + LEAD_MS + TimeDelta::from_millis(1 + offset)
}

impl Slots {
    /// Creates a schedule in which every check is due at the start of its slot.
    pub const fn new(anchor_ms: Timestamp, interval_ms: TimeDelta) -> Self {
        Self { anchor_ms, interval_ms, first_due_ms: None }
    }

    /// Returns this schedule without its expedited first check.
    pub(super) fn regular(self) -> Self {
        Self::new(self.anchor_ms, self.interval_ms)
    }

    /// Creates the schedule for the region with zero-based `rank`, deriving the anchor from
    /// `monitor_id`.
    pub fn spread(monitor_id: MonitorId, interval_ms: TimeDelta, rank: u32, regions: u32) -> Self {
        let interval_ms = interval_ms.max(TimeDelta::MILLISECOND);
        let phase = TimeDelta::from_millis(number(monitor_id, 0, interval_ms.as_millis()));
        let step = interval_ms * i64::from(rank) / i64::from(regions.max(1));
        Self::new(Timestamp::UNIX_EPOCH + (phase + step) % interval_ms, interval_ms)
    }

    /// Brings the first check forward from `first_slot` to `first_due_ms`, and returns the new
    /// first slot and schedule. Returns `None` if this would save little time.
    pub(super) fn hurried(self, first_slot: i64, first_due_ms: Timestamp) -> Option<(i64, Self)> {
        let is_far = self.due(first_slot) - first_due_ms > SOON_MS;
        let slots = Self { first_due_ms: Some(first_due_ms), ..self };
        (is_far && self.first_after(first_due_ms) == first_slot).then_some((first_slot - 1, slots))
    }

    /// Creates a schedule that is staggered relative to another region, given that region's `rank`
    /// and `slots`.
    pub fn beside(place: Place, (rank, slots): (u32, Self)) -> Self {
        let (monitor_id, interval_ms, _, regions) = place;
        Self::after(place, slots.anchor_ms - turn((monitor_id, interval_ms, rank, regions)))
    }

    /// Creates a region's schedule, given that the first region checks at `first_due_at`.
    pub(super) fn after(place: Place, first: Timestamp) -> Self {
        let interval_ms = place.1.max(TimeDelta::MILLISECOND);
        Self::new(
            Timestamp::UNIX_EPOCH + (first + turn(place)).rem_euclid(interval_ms),
            interval_ms,
        )
    }

    /// Returns the time at which `slot` is due.
    pub fn due(self, slot: i64) -> Timestamp {
        let first = self.first_due_ms.filter(|first| self.under_way(*first) == slot);
        first.unwrap_or(self.anchor_ms.saturating_add(self.interval_ms.saturating_mul(slot)))
    }

    /// Returns the first slot that is due after `time`.
    pub fn first_after(self, time: Timestamp) -> i64 {
        let slot = self.under_way(time);
        if self.due(slot) > time { slot } else { slot + 1 }
    }

    fn under_way(self, time: Timestamp) -> i64 {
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
        fn regions_strike_at_equal_distances(
            id: u128, interval in 1_000i64..86_400_000, regions in 1u32..65,
        ) {
            let anchors: std::collections::BTreeSet<i64> = (0..regions)
                .map(|rank| Slots::spread(MonitorId::from_u128(id), ms(interval), rank, regions).anchor_ms.as_millis())
                .collect();
            prop_assert!(anchors.iter().all(|anchor| (0..interval).contains(anchor)));
            let mut around: Vec<i64> = anchors.iter().copied().collect();
            around.push(around[0] + interval);
            let wanted = interval / i64::from(regions);
            for pair in around.windows(2) {
                prop_assert!((pair[1] - pair[0] - wanted).abs() <= 1, "{around:?}");
            }
        }

        #[test]
        fn a_new_revision_is_looked_at_at_once_and_then_in_turns(
            id: u128, interval in 1_000i64..86_400_000, regions in 1u32..65,
            now in 0i64..4_000_000_000_000, other: u32,
        ) {
            let place = |rank| (MonitorId::from_u128(id), ms(interval), rank, regions);
            let first = first_due(MonitorId::from_u128(id), ms(interval), 1, ts(now));
            let slots: Vec<Slots> = (0..regions).map(|rank| Slots::after(place(rank), first)).collect();
            let due = slots.iter().map(|slots| slots.due(slots.first_after(ts(now) + LEAD_MS)));
            let mut due: Vec<i64> = due.map(Timestamp::as_millis).collect();
            due.sort_unstable();
            prop_assert!(ts(due[0]) <= ts( now) + LEAD_MS + APART_MS, "{due:?}");

            due.push(due[0] + interval);
            let wanted = interval / i64::from(regions);
            for pair in due.windows(2) {
                prop_assert!((pair[1] - pair[0] - wanted).abs() <= 1, "{due:?}");
            }

            // A region that joins later gets the offset that was reserved for it.
            let other = other % regions;
            for rank in 0..regions {
                let held = (other, slots[other as usize]);
                prop_assert_eq!(Slots::beside(place(rank), held), slots[rank as usize]);
            }
        }

        #[test]
        fn first_after_is_the_first_and_after(
            anchor in 0i64..86_400_000, interval in 1_000i64..86_400_000,
            time in 0i64..4_000_000_000_000,
        ) {
            let slots = Slots {
                anchor_ms: ts(anchor % interval),
                interval_ms: ms(interval),
                first_due_ms: None,
            };
            let slot = slots.first_after(ts(time));
            prop_assert!(slots.due(slot) > ts(time) && slots.due(slot - 1) <= ts(time));
        }
    }
}
