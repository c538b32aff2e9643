//! Records individual checks for failure rate detection.

use super::rule::LONGEST_RUN;
use super::window::{CHECKS, Run, Window};
use super::{Episode, RateRule, RecentChecks, UNDECIDED_EPISODES};
use crate::correlation::{CheckReport, HISTORY_AFTER_MS, is_inconclusive};
use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Outcome;

/// Number of consecutive failures that indicate an outage in a previously healthy region, when no
/// failure rate is active.
const OUTAGE_FAILURES: u32 = 4;
const HEALTHY_CHECKS: u32 = 3;
/// If every region passes this many checks and then fails as many, that is enough to indicate an
/// outage.
const TOGETHER_CHECKS: u32 = 2;
/// Number of consecutive successes, across all regions, after which past failures are discarded.
const FORGOTTEN_AFTER: u32 = 60;
/// A check further in the future than this means that the clock has moved backwards.
const AHEAD_MS: TimeDelta = TimeDelta::from_secs(10);

impl RecentChecks {
    /// Records a check from a region. Where possible, call this in order of start time.
    pub fn count(&mut self, region_id: RegionId, check: &CheckReport, rule: &RateRule) {
        let fails = match check.outcome {
            Outcome::Ok | Outcome::Degraded => false,
            Outcome::Fail if !check.reason.as_deref().is_some_and(is_inconclusive) => true,
            _ => return,
        };

        let known = self.regions.get(&region_id).copied().unwrap_or_default();
        let is_extra = check.confirmation.is_some() && !self.episodes.is_empty();
        let matters = fails || known.run.is_some() || is_extra || self.is_watched();
        if !matters || !rule.voters.contains(&region_id) {
            return;
        }

        let at = check.started_at;
        if at <= known.checked_at {
            // A check that hangs is reported after the confirmation checks that overlapped it, so
            // accept late failures within the timeout.
            if fails && at < known.checked_at && known.checked_at - at <= rule.timeout_ms {
                self.cause.add(check);
                self.add_run(region_id, (at, 1), rule);
                self.cause.ended_at = self.cause.ended_at.max(known.checked_at);
                self.regions.entry(region_id).or_default().add_successes(1);
            }
            return;
        }
        if fails && known.run.is_some_and(|run| !run.is_counting()) {
            return;
        }

        self.derive_successes(at, rule);
        match fails {
            true => self.count_failure(region_id, check, rule),
            false => self.count_success(region_id, at, rule),
        }
    }

    /// Discards non-voting regions and any state that is too old or in the future. Discards
    /// everything if `rule` is `None`.
    pub fn expire(&mut self, rule: Option<&RateRule>, now: Timestamp) {
        let Some(rule) = rule else { return *self = Self::default() };
        // Keep the state if there are no voters, which happens briefly after the target changes.
        if rule.voters.is_empty() {
            return;
        }

        self.regions.retain(|region_id, _| rule.voters.contains(region_id));
        self.follow_voters(rule);
        for window in self.regions.values_mut() {
            window.checked_at = window.checked_at.min(now + AHEAD_MS);
        }
        self.derived_until = self.derived_until.min(now + AHEAD_MS);
        self.episodes.retain(|episode| episode.began_at <= now + AHEAD_MS);

        let longest = rule.interval_ms.saturating_mul(i64::from(CHECKS));
        // Drop the failure runs of regions that stopped reporting, since no success will ever end
        // them.
        let is_lost = |window: &Window| now - window.checked_at > longest.max(HISTORY_AFTER_MS);
        for window in self.regions.values_mut().filter(|window| is_lost(window)) {
            window.run.take_if(|run| run.is_counting());
        }

        let is_old = !self.episodes.is_empty() && now - self.cause.ended_at > longest;
        if self.rate.is_none() && is_old {
            self.forget();
        }
    }

    /// Adds the successes that went unrecorded while the monitor wasn't being tracked, based on
    /// elapsed time.
    fn derive_successes(&mut self, at: Timestamp, rule: &RateRule) {
        if self.is_watched() || self.episodes.is_empty() {
            self.derived_until = self.derived_until.max(at);
            return;
        }

        let rounds = (at - self.derived_until).max(TimeDelta::ZERO) / rule.interval_ms;
        self.derived_until += rounds * rule.interval_ms;
        let rounds = u32::try_from(rounds).unwrap_or(CHECKS).min(CHECKS);
        for region_id in &rule.voters {
            let window = self.regions.entry(*region_id).or_default();
            if window.run.is_none() {
                window.add_successes(rounds);
                self.good_in_a_row += rounds;
            }
        }

        if self.has_been_good_for(FORGOTTEN_AFTER) {
            self.forget();
        }
    }

    fn count_failure(&mut self, region_id: RegionId, check: &CheckReport, rule: &RateRule) {
        let (at, unexplained) = (check.started_at, self.outage_after(rule));
        let window = self.regions.entry(region_id).or_default();
        let is_fresh = at - window.checked_at <= rule.thresholds.stale_after_ms;
        let (began_at, before) =
            window.run.filter(|_| is_fresh).map_or((at, 0), |run| (run.began_at, run.failures));

        let usual = match window.good_in_a_row() >= HEALTHY_CHECKS {
            true => OUTAGE_FAILURES,
            false => LONGEST_RUN,
        };
        let failures = before + 1;
        let is_outage = failures >= unexplained.unwrap_or(usual.max(rule.thresholds.fail_after));
        let is_outage = is_outage || window.run.is_some_and(|run| run.is_outage);
        let run = Run { began_at, failures, is_outage, is_shared: false };
        (window.run, window.checked_at) = (Some(run), at);
        self.cause.add(check);
        self.ended_at = None;

        let is_everywhere = self.rate.is_none() && self.fails_everywhere(rule);
        let runs = self.regions.values_mut().filter_map(|window| window.run.as_mut());
        let outages: Vec<&mut Run> = runs.filter(|run| run.is_outage || is_everywhere).collect();
        if outages.len() >= rule.needed {
            outages.into_iter().for_each(|run| (run.is_outage, run.is_shared) = (true, true));
        }
    }

    /// Returns `true` if all regions went from healthy to failing together. If this happens
    /// repeatedly, it is treated as flapping.
    fn fails_everywhere(&self, rule: &RateRule) -> bool {
        let fails = |it: &&Window| {
            it.good_in_a_row() >= TOGETHER_CHECKS
                && it.run.is_some_and(|run| run.failures >= TOGETHER_CHECKS)
        };
        self.regions.values().filter(fails).count() >= rule.voters.len().max(2)
    }

    fn count_success(&mut self, region_id: RegionId, at: Timestamp, rule: &RateRule) {
        let run = self.regions.entry(region_id).or_default().run.take();
        if let Some(run) = run.filter(|run| !run.is_shared) {
            self.add_run(region_id, (run.began_at, run.failures), rule);
            self.cause.ended_at = self.cause.ended_at.max(at);
        }

        let window = self.regions.entry(region_id).or_default();
        window.add_successes(1);
        window.checked_at = at;
        self.good_in_a_row = self.good_in_a_row.saturating_add(1);

        match self.rate {
            Some(_) => self.follow_rate(at, rule),
            None if self.episodes.is_empty() || self.has_been_good_for(FORGOTTEN_AFTER) => {
                self.forget();
            }
            None if run.is_some() => self.rate = self.find_rate(at, rule),
            None => {}
        }
    }

    fn add_run(
        &mut self,
        region_id: RegionId,
        (began_at, failures): (Timestamp, u32),
        rule: &RateRule,
    ) {
        self.regions.entry(region_id).or_default().add_failures(failures);
        (self.good_in_a_row, self.needed) = (0, rule.needed);
        // Allow for jitter, because an agent's checks aren't exactly one interval apart.
        let apart = rule.episode_ms() - TimeDelta::from_millis(500);
        if self.episodes.last().is_none_or(|last| began_at - last.began_at >= apart) {
            let too_many = (self.episodes.len() + 1).saturating_sub(UNDECIDED_EPISODES.end);
            self.episodes.drain(..too_many);
            self.episodes.push(Episode { began_at, region_id });
        }
    }

    /// Returns `true` if the last `checks` checks succeeded, and no ongoing failure run could still
    /// count towards the rate.
    pub(super) fn has_been_good_for(&self, checks: u32) -> bool {
        let is_failing = |window: &Window| window.run.is_some_and(Run::is_counting);
        self.good_in_a_row >= checks && !self.regions.values().any(is_failing)
    }

    /// Clears all state except ongoing failure runs.
    pub(super) fn forget(&mut self) {
        let mut regions = std::mem::take(&mut self.regions);
        regions.retain(|_, window| window.run.is_some());
        regions.values_mut().for_each(|window| window.clear());
        *self = Self { regions, ..Self::default() };
    }
}
