//! Detects an elevated failure rate, meaning that checks fail intermittently in a quorum of
//! regions.
//!
//! [`RecentChecks`] consumes a monitor's checks one at a time, and is shared by the live verdict,
//! the verdict history and replays. A monitor moves through these stages:
//!
//! | Stage | Trigger | Behaviour |
//! |---|---|---|
//! | Idle | | Successes aren't recorded, but are inferred from elapsed time |
//! | Tracking | A second episode of failures | Every check is recorded, and recovery notifications wait while a failure rate is suspected |
//! | Active | Enough evidence (see `evidence.rs`) | Failing regions are degraded or down until enough consecutive checks pass |
//!
//! Failures only count towards the rate once a success follows them. A long run of failures in a
//! quorum of regions is an outage instead, which is handled by the streaks in
//! [`crate::correlation`].

mod cause;
mod count;
mod evidence;
mod regions;
mod rule;
mod window;

use crate::correlation::{MonitorRegion, RegionRate, RegionState};
use crate::ids::RegionId;
use crate::time::Timestamp;
use crate::time_text::utc;
use cause::Cause;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use window::Window;

pub use rule::RateRule;
pub use window::CHECKS;

/// Number of consecutive successes, across all regions, that rule out a suspected failure rate.
const DOUBT_CHECKS: u32 = 16;
/// The range of episode counts in which extra checks can speed up detection. Beyond this range they
/// have evidently not helped.
const UNDECIDED_EPISODES: std::ops::Range<usize> = 3..12;

/// A monitor's recent check outcomes, used to detect failure rates. Empty until a check fails.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RecentChecks {
    regions: BTreeMap<RegionId, Window>,
    /// The most recent failure episodes, oldest first.
    episodes: Vec<Episode>,
    /// Number of successes across all regions since the last counted failure.
    good_in_a_row: u32,
    /// The time up to which successes have been inferred from elapsed time.
    derived_until: Timestamp,
    cause: Cause,
    rate: Option<Rate>,
    /// When the last failure rate ended. Cleared by the next failure.
    ended_at: Option<Timestamp>,
    /// The quorum at the time of the last counted failure.
    needed: usize,
}

/// A group of failures that started within one round of checks, identified by its first failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Episode {
    began_at: Timestamp,
    region_id: RegionId,
}

/// An ongoing failure rate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Rate {
    since: Timestamp,
    /// Percentage of recent checks that failed in `regions`.
    percent: u32,
    regions: BTreeSet<RegionId>,
    is_down: bool,
    /// When `is_down` last changed.
    state_since: Timestamp,
    /// Number of regions that must be failing for the rate to stay active. Stored so that adding or
    /// removing a region doesn't end the rate.
    #[serde(default)]
    needed: Option<usize>,
    /// Voting regions that have run enough checks to show whether they are affected.
    #[serde(default)]
    decided: BTreeSet<RegionId>,
    /// Voting regions that haven't yet run enough checks to show whether they are affected.
    #[serde(default)]
    undecided: BTreeSet<RegionId>,
}

impl RecentChecks {
    /// Returns `true` if every check must be recorded, including routine successes.
    pub fn is_watched(&self) -> bool {
        self.rate.is_some() || self.episodes.len() >= 2
    }

    /// Returns `true` if failures have been intermittent and too few checks have passed since to
    /// rule out a failure rate. A single region with a bad network isn't enough.
    pub fn is_in_doubt(&self) -> bool {
        let fails = |it: &&Window| it.with_run().good_in_a_row() < DOUBT_CHECKS;
        self.rate.is_none()
            && self.is_watched()
            && self.good_in_a_row < DOUBT_CHECKS
            && self.regions.values().any(|window| window.runs() >= 2)
            && self.regions.values().filter(fails).count() >= self.needed.min(2)
    }

    /// Returns `true` if extra checks would detect the start or end of a failure rate sooner.
    pub fn wants_checks(&self, rule: &RateRule) -> bool {
        match &self.rate {
            Some(rate) => self.good_in_a_row * rate.percent >= 300,
            None => {
                let failing = self.regions.values().filter(|window| window.failures() > 0);
                UNDECIDED_EPISODES.contains(&self.episodes.len())
                    && failing.count() >= rule.needed.min(2)
            }
        }
    }

    /// Returns how many consecutive failures indicate an outage despite the active failure rate, or
    /// `None` if no rate is active.
    pub fn outage_after(&self, rule: &RateRule) -> Option<u32> {
        self.rate.as_ref().map(|rate| rule.unexplained_failures(rate.percent))
    }

    /// Returns `true` if another scheduled check in the region would change nothing, provided that
    /// it has the same outcome as the last.
    pub fn ignores_repetition(&self, region_id: RegionId, fails: bool) -> bool {
        let run = self.regions.get(&region_id).and_then(|window| window.run);
        let is_settled =
            if fails { run.is_some_and(|run| !run.is_counting()) } else { run.is_none() };
        // A failing monitor only has no windows if failure rate detection is disabled.
        !self.is_watched() && (is_settled || self.regions.is_empty())
    }

    /// Returns when the last failure rate ended, unless a check has failed since.
    pub fn ended_at(&self) -> Option<Timestamp> {
        self.ended_at
    }

    /// Returns when the region's outage started, if it has more consecutive failures than a failure
    /// rate could explain.
    pub fn outage_since(&self, region_id: RegionId) -> Option<Timestamp> {
        self.regions.get(&region_id)?.run.filter(|run| run.is_outage).map(|run| run.began_at)
    }

    /// Returns the fraction of the region's recent checks that succeeded, or 0 if the region is
    /// down. `rounds` is the number of intervals for which the monitor has been running.
    pub fn good_share(&self, region_id: RegionId, fail_after: u32, rounds: u32) -> f64 {
        let window = self.regions.get(&region_id).copied().unwrap_or_default();
        let newest = window.run.map_or(0, |run| run.failures);
        if self.outage_since(region_id).is_some() || (self.rate.is_none() && newest >= fail_after) {
            return 0.0;
        }
        let earlier = if self.rate.is_some() { 0 } else { rounds.min(CHECKS) };
        let checks = window.of_rate.max(earlier).max(1);
        1.0 - f64::from(window.failures_in(checks) + newest) / f64::from(checks + newest)
    }

    /// Returns the regions affected by the active failure rate, their state, and when they entered
    /// that state.
    pub fn present(&self) -> Option<(&BTreeSet<RegionId>, RegionState, Timestamp)> {
        let rate = self.rate.as_ref()?;
        let state = if rate.is_down { RegionState::Down } else { RegionState::Degraded };
        Some((&rate.regions, state, rate.state_since))
    }

    /// Returns the regions that started voting during the active failure rate and have too few
    /// checks to classify.
    pub fn undecided(&self) -> BTreeSet<RegionId> {
        self.rate.as_ref().map(|rate| rate.undecided.clone()).unwrap_or_default()
    }

    /// Describes the active failure rate, for example
    /// `31 % of checks fail since 2026-03-12 11:37:02 UTC (answers 502)`.
    pub fn message(&self) -> Option<String> {
        let Rate { percent, since, .. } = self.rate.as_ref()?;
        Some(format!("{percent} % of checks fail since {} ({})", utc(*since), self.cause.words()))
    }

    /// Updates the failure rate status of each region in `regions`.
    pub fn apply(&self, seats: &mut [MonitorRegion]) {
        for seat in seats {
            seat.rate = seat.region_id.and_then(|id| self.of_region(id));
        }
    }

    fn of_region(&self, region_id: RegionId) -> Option<RegionRate> {
        let Some((regions, state, since)) = self.present() else {
            let ended = self.ended_at.map(|at| RegionRate::Ended { at });
            return ended.or(self.is_in_doubt().then_some(RegionRate::InDoubt));
        };
        let rate = self.rate.as_ref()?;
        if rate.undecided.contains(&region_id) {
            return Some(RegionRate::Undecided);
        }
        let applies = regions.contains(&region_id) && self.outage_since(region_id).is_none();
        let message = self.message().filter(|_| applies)?;
        Some(RegionRate::Failing { state, since, message, percent: rate.percent })
    }
}
