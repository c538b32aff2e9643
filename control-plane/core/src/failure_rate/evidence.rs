//! Decides when a rate begins, how bad it is, and when it ends.
//!
//! A rate begins when all of this holds:
//!
//! | evidence | rules out |
//! |---|---|
//! | six episodes | a rolling deployment |
//! | a quorum of regions has failed twice | one outage |
//! | the newest checks are a million times likelier at twice the policy's share than at a tenth of it | chance |
//!
//! A region that fails far more often than the quorum does not count for the last one, or for the
//! share. Its agent may have a bad network.

use super::window::{CHECKS, Window};
use super::{Episode, Rate, RateRule, RecentChecks};
use crate::ids::RegionId;
use crate::time::Timestamp;

const EPISODES: usize = 6;
/// A failure outweighs this many successes, times the policy's share in percent. It is the ratio
/// of their log-likelihoods.
const FAILURE_WEIGHT: i64 = 150;
/// The weight that begins a rate, in the same unit.
const CERTAIN: i64 = 700;
/// A rate ends after as many good checks in a row as would have had ten failures, within these.
const ENDS_AFTER: (u32, u32) = (40, 90);
/// Each region of the rate must have this many of them.
const ENDS_IN_REGION: u32 = 8;

impl RecentChecks {
    /// The rate that the checks up to `at` show, if any. Makes the windows count from its start.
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
        // If the failures reach back as far as regions remember, the older episodes belong to them.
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

    /// Measures the rate again, or ends it.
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
        // A share near the limit must not cross it again and again.
        let limit = if before.is_down { rule.down * 7 / 10 } else { down_from(rule, checks) };
        let is_down = percent >= limit || (before.is_down && self.good_in_a_row >= ENDS_IN_REGION);
        let state_since = if is_down == before.is_down { before.state_since } else { at };
        let needed = Some(regions.len().min(rule.needed));
        self.rate = Some(Rate { percent, regions, is_down, state_since, needed, ..before });
        self.follow_voters(rule);
    }
}

/// The measured share from which a rate is down. Few checks measure it badly, so they must exceed
/// the policy's share clearly. Many must not miss a share that is exactly at it.
fn down_from(rule: &RateRule, checks: u32) -> u32 {
    let hundredths = match checks {
        ..CHECKS => 130,
        CHECKS..128 => 108,
        _ => 93,
    };
    (rule.down * hundredths / 100).min(rule.down + (100 - rule.down.min(100)) / 2)
}
