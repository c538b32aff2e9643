//! Chooses where in the interval each of a monitor's regions runs its check.
//!
//! The monitor ID determines one evenly spaced position per region. Monitors that are created
//! together therefore don't run together.

use super::{Monitor, Slots};
use crate::time::{TimeDelta, Timestamp};

/// The positions of one monitor's regions.
pub(super) struct Phases<'a> {
    pub(super) monitor: &'a Monitor,
    pub(super) region_count: u32,
    /// The organisation's monitors, for [`Slots::align_to_tick`].
    pub(super) monitor_count: usize,
    /// The anchors of the regions that already have a position.
    pub(super) taken: Vec<Timestamp>,
}

impl Phases<'_> {
    /// Returns the schedule for the region with zero-based `rank`.
    ///
    /// Regions keep their schedule when another region is added, so the position for this rank may
    /// be in use. The region then gets the position that is furthest from the others.
    pub(super) fn claim(&mut self, rank: u32) -> Slots {
        let mut slots = self.position(rank);
        let min_clearance = self.monitor.interval / (2 * i64::from(self.region_count));
        if self.clearance(slots) < min_clearance {
            let positions = (0..self.region_count).map(|rank| self.position(rank));
            slots = positions.max_by_key(|position| self.clearance(*position)).unwrap_or(slots);
        }
        self.taken.push(slots.anchor_ms);
        slots
    }

    fn position(&self, rank: u32) -> Slots {
        Slots::staggered(self.monitor.id, self.monitor.interval, rank, self.region_count)
            .align_to_tick(self.monitor_count)
    }

    /// Returns the time between a check on this schedule and the nearest check of another region.
    fn clearance(&self, slots: Slots) -> TimeDelta {
        let interval = slots.interval_ms;
        let offsets =
            self.taken.iter().map(|anchor| (*anchor - slots.anchor_ms).rem_euclid(interval));
        offsets.map(|offset| offset.min(interval - offset)).min().unwrap_or(interval)
    }
}
