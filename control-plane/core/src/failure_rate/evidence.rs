//! Decides when a failure rate starts, how severe it is and when it ends.
//!
//! All of the following are required for a failure rate to start:
//!
//! | Evidence | Rules out |
//! |---|---|
//! | Six failure episodes | A rolling deployment |
//! | A quorum of regions has failed twice | A single outage |
//! | The latest results are a million times more likely at twice the policy's threshold than at a tenth of it | Chance |
//!
//! A region that fails far more often than the quorum is excluded from the likelihood test and the
//! measured percentage, because its agent may have a bad network.

use super::window::{WINDOW_SIZE, Window};
use super::{ActiveRate, FailureEpisode, FailureRateRule, RecentChecks};
use crate::ids::RegionId;
use crate::time::Timestamp;

const MIN_EPISODES: usize = 6;
/// The weight of a failed check in the statistical test for intermittent failures. A successful
/// check's weight is the policy's threshold percentage. The ratio of the two weights matches the
/// ratio of their log-likelihoods.
const FAILURE_WEIGHT: i64 = 150;
/// The net weight of evidence at which a failure rate is detected, in the units of
/// `FAILURE_WEIGHT`.
const DETECTION_THRESHOLD: i64 = 700;
/// Minimum and maximum number of consecutive successes needed to recover from intermittent
/// failures. Within these bounds, the monitor must pass as many checks as would be expected to
/// contain ten failures.
const RECOVERY_SUCCESS_BOUNDS: (u32, u32) = (40, 90);
/// Consecutive successes required in each affected region to end a failure rate.
const MIN_SUCCESSES_PER_REGION: u32 = 8;

impl RecentChecks {
    /// Returns the elevated failure rate, if the checks up to `at` show one. Also limits each
    /// region's sample to the checks made since the rate rose.
    pub(super) fn detect_rate(
        &mut self,
        at: Timestamp,
        rule: &FailureRateRule,
    ) -> Option<ActiveRate> {
        let fails_repeatedly = |(id, window): &(&RegionId, &Window)| {
            window.run_count().max(self.episode_count(**id)) >= 2
        };
        let repeatedly_failing_regions = self.regions.iter().filter(fails_repeatedly);
        if self.episodes.len() < MIN_EPISODES || repeatedly_failing_regions.count() < rule.quorum {
            return None;
        }

        let (regions, windows) = self.failing_regions(rule.quorum);
        let window_count = i64::try_from(windows.len()).unwrap_or(i64::MAX);
        let failures = |checks| {
            i64::from(windows.iter().map(|window| window.failures_in_last(checks)).sum::<u32>())
        };
        let weight = |checks: u32| {
            let successes = i64::from(checks) * window_count - failures(checks);
            failures(checks) * FAILURE_WEIGHT - successes * i64::from(rule.degraded_percent)
        };

        let checks = (1..=WINDOW_SIZE).max_by_key(|checks| weight(*checks))?;
        let window_start = at - rule.interval.saturating_mul(i64::from(checks) + 1);
        // Keep older episodes if the failures span most of the window, since they are part of the
        // same problem.
        let predates_rate = |episode: &FailureEpisode| {
            episode.started_at < window_start && checks < WINDOW_SIZE * 3 / 4
        };
        let episodes = &self.episodes[self.episodes.partition_point(predates_rate)..];
        let percent =
            u32::try_from(100 * failures(checks) / (i64::from(checks) * window_count).max(1));
        let percent = percent.ok().filter(|percent| *percent >= rule.degraded_percent)?;
        if weight(checks) < DETECTION_THRESHOLD || episodes.len() < MIN_EPISODES {
            return None;
        }

        let since = episodes.first()?.started_at;
        self.regions.values_mut().for_each(|window| window.sample_size = checks);
        let is_down = percent >= down_threshold(rule, checks * u32::try_from(window_count).ok()?)
            && !self.is_failing_in_turn();
        let min_regions = Some(rule.quorum);
        let decided_regions = rule.voters.iter().copied().collect();
        let undecided_regions = Default::default();
        Some(ActiveRate {
            since,
            percent,
            regions,
            is_down,
            state_since: since,
            min_regions,
            decided_regions,
            undecided_regions,
        })
    }

    /// Recalculates the active failure rate, and ends it if the monitor has recovered.
    pub(super) fn update_rate(&mut self, at: Timestamp, rule: &FailureRateRule) {
        let Some(previous_rate) = self.rate.take() else { return };
        let min_regions = previous_rate.min_regions.unwrap_or(rule.quorum).min(rule.quorum);
        let (regions, windows) = self.failing_regions(min_regions);
        let failures: u32 =
            windows.iter().map(|window| window.failures_in_last(window.sample_size)).sum();
        let check_count = windows.iter().map(|window| window.sample_size).sum::<u32>().max(1);
        let percent = (100 * failures + check_count / 2) / check_count;

        let required_successes =
            (1_000 / percent.max(1)).clamp(RECOVERY_SUCCESS_BOUNDS.0, RECOVERY_SUCCESS_BOUNDS.1);
        let is_healthy =
            |window: &Window| window.consecutive_successes() >= MIN_SUCCESSES_PER_REGION;
        let has_recovered =
            self.has_consecutive_successes(required_successes) && windows.iter().all(is_healthy);
        if has_recovered
            || regions.len() < min_regions
            || 200 * failures < check_count * rule.degraded_percent
        {
            let ended_at = self.cause.ended_at.max(previous_rate.since);
            self.reset();
            self.ended_at = Some(ended_at);
            return;
        }

        // Apply hysteresis, so that a rate near the threshold doesn't flap between degraded and
        // down.
        let limit = if previous_rate.is_down {
            rule.down_percent * 7 / 10
        } else {
            down_threshold(rule, check_count)
        };
        let is_down = (percent >= limit && (previous_rate.is_down || !self.is_failing_in_turn()))
            || (previous_rate.is_down && self.consecutive_successes >= MIN_SUCCESSES_PER_REGION);
        let state_since =
            if is_down == previous_rate.is_down { previous_rate.state_since } else { at };
        let min_regions = Some(regions.len().min(rule.quorum));
        self.rate = Some(ActiveRate {
            percent,
            regions,
            is_down,
            state_since,
            min_regions,
            ..previous_rate
        });
        self.sync_voters(rule);
    }
}

/// Returns the measured failure percentage at which regions count as down.
///
/// Small samples are imprecise, so they must clearly exceed the policy's threshold. Large samples
/// use a slightly lower value, so as not to miss a rate that is exactly at the threshold.
fn down_threshold(rule: &FailureRateRule, check_count: u32) -> u32 {
    let scale_percent = match check_count {
        ..WINDOW_SIZE => 130,
        WINDOW_SIZE..128 => 108,
        _ => 93,
    };
    (rule.down_percent * scale_percent / 100)
        .min(rule.down_percent + (100 - rule.down_percent.min(100)) / 2)
}
