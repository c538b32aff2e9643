//! Decides which regions are affected by a failure rate, and which are used to measure it.

use super::window::{CHECKS, Window};
use super::{RateRule, RecentChecks};
use crate::ids::RegionId;
use std::collections::BTreeSet;

/// A region counts as failing if this many of the recent episodes started there.
const EPISODES_IN_TURN: u32 = 2;
/// Minimum average run length for failures to be treated as rotating between regions.
const RUN_IN_TURN: u32 = 3;
/// Number of checks after which a new region that isn't failing counts as up.
const DECIDING_CHECKS: u32 = CHECKS / 2;

impl RecentChecks {
    /// Updates the active rate after regions gain or lose their vote. The rate only ends if no
    /// affected region remains.
    pub(super) fn follow_voters(&mut self, rule: &RateRule) {
        let Some(rate) = &mut self.rate else { return };
        rate.regions.retain(|region_id| rule.voters.contains(region_id));
        if rate.regions.is_empty() {
            return self.forget();
        }

        let is_decided = |id: &RegionId| {
            // Older versions didn't store this set, so treat an empty set as all regions.
            rate.decided.is_empty()
                || rate.decided.contains(id)
                || rate.regions.contains(id)
                || self.regions.get(id).is_some_and(|window| window.of_rate >= DECIDING_CHECKS)
        };
        (rate.decided, rate.undecided) = rule.voters.iter().copied().partition(is_decided);
        rate.needed = Some(rate.needed.unwrap_or(rule.needed).min(rate.regions.len()));
    }

    pub(super) fn episodes_of(&self, region_id: RegionId) -> u32 {
        self.episodes.iter().map(|episode| u32::from(episode.region_id == region_id)).sum()
    }

    /// Returns the regions that fail at least roughly as often as the quorum does, and the windows
    /// to measure the rate from. The windows exclude outliers that fail far more often.
    pub(super) fn failing_regions(&self, needed: usize) -> (BTreeSet<RegionId>, Vec<Window>) {
        let mut counts: Vec<u32> = self.regions.values().map(|it| it.failures()).collect();
        counts.sort_unstable_by(|a, b| b.cmp(a));
        let usual = counts.get(needed.saturating_sub(1)).copied().unwrap_or(0);

        // Count episodes too, because failures that rotate between regions leave some windows
        // temporarily empty.
        let fails = |(id, it): &(&RegionId, &Window)| {
            4 * it.failures() >= usual.max(1) || self.episodes_of(**id) >= EPISODES_IN_TURN
        };
        let failing = || self.regions.iter().filter(fails);
        let typical = failing().map(|(_, it)| *it).filter(|it| it.failures() <= 2 * usual + 2);
        let measured = self.in_turn(needed).unwrap_or_else(|| typical.collect());
        (failing().map(|(region_id, _)| *region_id).collect(), measured)
    }

    /// Returns every region's window if long failure runs rotate between regions and rarely reach a
    /// quorum. Such a rate can only be measured across all regions over the same period.
    fn in_turn(&self, needed: usize) -> Option<Vec<Window>> {
        let windows = Vec::from_iter(self.regions.values().map(|window| window.with_run()));
        let sum = |of: fn(Window) -> u32| windows.iter().copied().map(of).sum::<u32>();
        if sum(Window::failures) < RUN_IN_TURN * sum(Window::runs) {
            return None;
        }

        let failing = |age| windows.iter().filter(|window| window.has_failed(age)).count();
        let rounds = |regions| (0..CHECKS).filter(|age| failing(*age) >= regions).count();
        (4 * rounds(needed) < rounds(1)).then_some(windows)
    }
}
