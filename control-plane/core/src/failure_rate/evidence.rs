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

use super::window::{CHECKS, Window};
use super::{Episode, Rate, RateRule, RecentChecks};
use crate::ids::RegionId;
use crate::time::Timestamp;

const EPISODES: usize = 6;
/// The weight of a failure in the likelihood test, where a success weighs the policy's threshold
/// percentage. The two weights are in the ratio of their log-likelihoods.
const FAILURE_WEIGHT: i64 = 150;
/// The net weight of evidence at which a failure rate is detected, in the units of
/// `FAILURE_WEIGHT`.
const CERTAIN: i64 = 700;
/// Lower and upper bounds on the consecutive successes that end a failure rate. Within these
/// bounds, the requirement is the number of checks expected to contain ten failures.
const ENDS_AFTER: (u32, u32) = (40, 90);
/// Consecutive successes required in each affected region to end a failure rate.
const ENDS_IN_REGION: u32 = 8;

impl RecentChecks {
    /// Returns the failure rate shown by the checks up to `at`, if any, and limits each window's
    /// sample to the checks since the rate started.
    pub(super) fn find_rate(&mut self, at: Timestamp, rule: &RateRule) -> Option<Rate> {
        let repeats =
            |(id, window): &(&RegionId, &Window)| window.runs().max(self.episodes_of(**id)) >= 2;
        let repeating = self.regions.iter().filter(repeats);
        if self.episodes.len() < EPISODES || repeating.count() < rule.needed {
            return None;
        }

        let (regions, typical) = self.failing_regions(rule.needed);
        let count = i64::try_from(typical.len()).unwrap_or(i64::MAX);
        let failures =
            |checks| i64::from(typical.iter().map(|it| it.failures_in(checks)).sum::<u32>());
        let weight = |checks: u32| {
            let successes = i64::from(checks) * count - failures(checks);
            failures(checks) * FAILURE_WEIGHT - successes * i64::from(rule.degraded)
        };

        let checks = (1..=CHECKS).max_by_key(|checks| weight(*checks))?;
        let earliest = at - rule.interval_ms.saturating_mul(i64::from(checks) + 1);
        // Keep older episodes if the failures span most of the window, since they are part of the
        // same problem.
        let is_older = |it: &Episode| it.began_at < earliest && checks < CHECKS * 3 / 4;
        let episodes = &self.episodes[self.episodes.partition_point(is_older)..];
        let percent = u32::try_from(100 * failures(checks) / (i64::from(checks) * count).max(1));
        let percent = percent.ok().filter(|percent| *percent >= rule.degraded)?;
        if weight(checks) < CERTAIN || episodes.len() < EPISODES {
            return None;
        }

        let since = episodes.first()?.began_at;
        self.regions.values_mut().for_each(|window| window.of_rate = checks);
        let is_down = percent >= down_from(rule, checks * u32::try_from(count).ok()?);
        let (needed, decided) = (Some(rule.needed), rule.voters.iter().copied().collect());
        let undecided = Default::default();
        Some(Rate {
            since,
            percent,
            regions,
            is_down,
            state_since: since,
            needed,
            decided,
            undecided,
        })
    }

    /// Recalculates the active failure rate, and ends it if the monitor has recovered.
    pub(super) fn follow_rate(&mut self, at: Timestamp, rule: &RateRule) {
        let Some(before) = self.rate.take() else { return };
        let needed = before.needed.unwrap_or(rule.needed).min(rule.needed);
        let (regions, typical) = self.failing_regions(needed);
        let failures: u32 = typical.iter().map(|it| it.failures_in(it.of_rate)).sum();
        let checks = typical.iter().map(|window| window.of_rate).sum::<u32>().max(1);
        let percent = (100 * failures + checks / 2) / checks;

        let enough = (1_000 / percent.max(1)).clamp(ENDS_AFTER.0, ENDS_AFTER.1);
        let is_healthy = |window: &Window| window.good_in_a_row() >= ENDS_IN_REGION;
        let is_over = self.has_been_good_for(enough) && typical.iter().all(is_healthy);
        if is_over || regions.len() < needed || 200 * failures < checks * rule.degraded {
            let ended_at = self.cause.ended_at.max(before.since);
            self.forget();
            self.ended_at = Some(ended_at);
            return;
        }

        // Apply hysteresis, so that a rate near the threshold doesn't flap between degraded and
        // down.
        let limit = if before.is_down { rule.down * 7 / 10 } else { down_from(rule, checks) };
        let is_down = percent >= limit || (before.is_down && self.good_in_a_row >= ENDS_IN_REGION);
        let state_since = if is_down == before.is_down { before.state_since } else { at };
        let needed = Some(regions.len().min(rule.needed));
        self.rate = Some(Rate { percent, regions, is_down, state_since, needed, ..before });
        self.follow_voters(rule);
    }
}

/// Returns the measured failure percentage at which regions count as down.
///
/// Small samples are imprecise, so they must clearly exceed the policy's threshold. Large samples
/// use a slightly lower value, so as not to miss a rate that is exactly at the threshold.
fn down_from(rule: &RateRule, checks: u32) -> u32 {
    let hundredths = match checks {
        ..CHECKS => 130,
        CHECKS..128 => 108,
        _ => 93,
    };
    (rule.down * hundredths / 100).min(rule.down + (100 - rule.down.min(100)) / 2)
}
