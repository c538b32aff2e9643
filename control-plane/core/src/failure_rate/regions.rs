//! Decides which regions are affected by a failure rate, and which are used to measure it.

use super::window::{WINDOW_SIZE, Window};
use super::{FailureRateRule, RecentChecks};
use crate::ids::RegionId;
use std::collections::BTreeSet;

/// A region counts as failing if this many of the monitor's recent groups of failures started
/// there.
const MIN_EPISODES_PER_REGION: u32 = 2;
/// Failures are only treated as moving from region to region if each region fails at least this
/// many checks in a row, on average.
const MIN_ROTATING_RUN_LENGTH: u32 = 3;
/// Number of checks after which a new region that isn't failing counts as up.
const MIN_NEW_REGION_CHECKS: u32 = WINDOW_SIZE / 2;

impl RecentChecks {
    /// Updates the elevated failure rate when the regions that decide the monitor's state change.
    /// The rate is only cleared if none of the affected regions remains.
    pub(super) fn sync_voters(&mut self, rule: &FailureRateRule) {
        let Some(rate) = &mut self.rate else { return };
        rate.regions.retain(|region_id| rule.voters.contains(region_id));
        if rate.regions.is_empty() {
            return self.reset();
        }

        let is_decided = |id: &RegionId| {
            // Older versions didn't store this set, so treat an empty set as all regions.
            rate.decided_regions.is_empty()
                || rate.decided_regions.contains(id)
                || rate.regions.contains(id)
                || self
                    .regions
                    .get(id)
                    .is_some_and(|window| window.sample_size >= MIN_NEW_REGION_CHECKS)
        };
        (rate.decided_regions, rate.undecided_regions) =
            rule.voters.iter().copied().partition(is_decided);
        rate.min_regions = Some(rate.min_regions.unwrap_or(rule.quorum).min(rate.regions.len()));
    }

    pub(super) fn episode_count(&self, region_id: RegionId) -> u32 {
        self.episodes.iter().map(|episode| u32::from(episode.region_id == region_id)).sum()
    }

    /// Returns the failing regions, and the recent results from which to measure the failure rate.
    ///
    /// A region counts as failing if its failure count is close to or above the count that `quorum`
    /// regions reach. Results from regions that fail far more often are left out as outliers.
    pub(super) fn failing_regions(&self, quorum: usize) -> (BTreeSet<RegionId>, Vec<Window>) {
        let mut counts: Vec<u32> =
            self.regions.values().map(|window| window.failure_count()).collect();
        counts.sort_unstable_by(|a, b| b.cmp(a));
        let typical_failures = counts.get(quorum.saturating_sub(1)).copied().unwrap_or(0);

        // Count episodes too, because failures that rotate between regions leave some windows
        // temporarily empty.
        let is_failing = |(id, window): &(&RegionId, &Window)| {
            4 * window.failure_count() >= typical_failures.max(1)
                || self.episode_count(**id) >= MIN_EPISODES_PER_REGION
        };
        let affected_regions = || self.regions.iter().filter(is_failing);
        let typical_windows = affected_regions()
            .map(|(_, window)| *window)
            .filter(|window| window.failure_count() <= 2 * typical_failures + 2);
        let sample_windows =
            self.rotating_failure_windows(quorum).unwrap_or_else(|| typical_windows.collect());
        (affected_regions().map(|(region_id, _)| *region_id).collect(), sample_windows)
    }

    /// Returns `true` if the current runs of failures overlap in a quorum of regions. A run only
    /// extends to its latest check, because the region may have recovered since.
    pub(super) fn is_quorum_failing(&self, rule: &FailureRateRule) -> bool {
        let runs = || {
            let windows = self.regions.values();
            windows.filter_map(|window| Some(window.run?.started_at..=window.checked_at))
        };
        runs().any(|run| runs().filter(|other| other.contains(run.start())).count() >= rule.quorum)
    }

    /// Returns `true` if regions fail for several checks in a row, but never a quorum of them at
    /// the same time. The target is then always reachable from somewhere, so it is at most degraded.
    pub(super) fn is_failing_in_turn(&self) -> bool {
        let sum =
            |metric: fn(Window) -> u32| self.regions.values().copied().map(metric).sum::<u32>();
        !self.has_failed_together && 2 * sum(Window::failure_count) >= 3 * sum(Window::run_count)
    }

    /// Returns every region's recent results if failures move from region to region.
    ///
    /// In this pattern, each region fails for a long stretch, but `quorum` regions rarely fail at
    /// the same time. The failure rate can then only be measured across all regions over the same
    /// period.
    fn rotating_failure_windows(&self, quorum: usize) -> Option<Vec<Window>> {
        let windows = Vec::from_iter(self.regions.values().map(|window| window.with_ongoing_run()));
        let sum = |metric: fn(Window) -> u32| windows.iter().copied().map(metric).sum::<u32>();
        if sum(Window::failure_count) < MIN_ROTATING_RUN_LENGTH * sum(Window::run_count) {
            return None;
        }

        let failure_count_at = |age| windows.iter().filter(|window| window.has_failed(age)).count();
        let intervals_with_failures = |min_regions| {
            (0..WINDOW_SIZE).filter(|age| failure_count_at(*age) >= min_regions).count()
        };
        (4 * intervals_with_failures(quorum) < intervals_with_failures(1)).then_some(windows)
    }
}
