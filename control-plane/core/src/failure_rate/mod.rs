//! Finds a failure rate: checks that keep failing now and then, in a quorum of regions.
//!
//! [`RecentChecks`] takes a monitor's checks one by one. The live verdict, the record and replays
//! all use it. A monitor goes through these stages:
//!
//! | stage | begins with | then |
//! |---|---|---|
//! | none | | Successes cost nothing: they are derived from the time that has passed. |
//! | watched | a second episode of failures | Every check is counted. An all-clear waits while it is in doubt. |
//! | rate | enough evidence (`evidence.rs`) | The regions that fail are degraded or down, until enough checks in a row succeed. |
//!
//! Failures count when a success follows them. Too many in a row in a quorum of regions are an
//! outage instead, and the streaks of [`crate::correlation`] decide about it.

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

/// Good checks in a row, of all regions together, after which an all-clear is not in doubt.
const DOUBT_CHECKS: u32 = 16;
/// Episodes from which extra checks help to decide, and from which they have not helped.
const UNDECIDED_EPISODES: std::ops::Range<usize> = 3..12;

/// What a monitor remembers of its recent checks. It is empty while none has failed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RecentChecks {
    regions: BTreeMap<RegionId, Window>,
    /// The newest ones, in order.
    episodes: Vec<Episode>,
    /// Of all regions together, since the newest failure that counts.
    good_in_a_row: u32,
    /// Successes are derived from the time up to here.
    derived_until: Timestamp,
    cause: Cause,
    rate: Option<Rate>,
    /// When the last rate ended, until another check fails.
    ended_at: Option<Timestamp>,
    /// The quorum at the newest failure that counts.
    needed: usize,
}

/// The failures that began within one round of checks, by the first of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Episode {
    began_at: Timestamp,
    region_id: RegionId,
}

/// A failure rate that lasts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Rate {
    since: Timestamp,
    /// Of the recent checks of `regions`.
    percent: u32,
    regions: BTreeSet<RegionId>,
    is_down: bool,
    /// When `is_down` last changed.
    state_since: Timestamp,
    /// It lasts while so many regions fail. A new or a removed region is no reason to end it.
    #[serde(default)]
    needed: Option<usize>,
    /// The regions with a vote whose checks have shown whether they fail too.
    #[serde(default)]
    decided: BTreeSet<RegionId>,
    /// The other regions with a vote.
    #[serde(default)]
    undecided: BTreeSet<RegionId>,
}

impl RecentChecks {
    /// Whether every check must be counted, also a plain success.
    pub fn is_watched(&self) -> bool {
        self.rate.is_some() || self.episodes.len() >= 2
    }

    /// Whether failures are scattered, and too few checks have succeeded since to rule out a rate.
    /// One region with a bad network is no sign of one.
    pub fn is_in_doubt(&self) -> bool {
        let fails = |it: &&Window| it.with_run().good_in_a_row() < DOUBT_CHECKS;
        self.rate.is_none()
            && self.is_watched()
            && self.good_in_a_row < DOUBT_CHECKS
            && self.regions.values().any(|window| window.runs() >= 2)
            && self.regions.values().filter(fails).count() >= self.needed.min(2)
    }

    /// Whether a few more checks would decide sooner that a rate begins or ends.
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

    /// How many failures in a row are an outage in spite of the rate. `None` without a rate.
    pub fn outage_after(&self, rule: &RateRule) -> Option<u32> {
        self.rate.as_ref().map(|rate| rule.unexplained_failures(rate.percent))
    }

    /// Whether one more scheduled check of a region changes nothing, if it ends as the last one did.
    pub fn ignores_repetition(&self, region_id: RegionId, fails: bool) -> bool {
        let run = self.regions.get(&region_id).and_then(|window| window.run);
        let is_settled =
            if fails { run.is_some_and(|run| !run.is_counting()) } else { run.is_none() };
        // Only with the rule off does a failing monitor remember nothing.
        !self.is_watched() && (is_settled || self.regions.is_empty())
    }

    /// When the last rate ended, unless a check has failed since.
    pub fn ended_at(&self) -> Option<Timestamp> {
        self.ended_at
    }

    /// When the outage began that a region is in, if its failures are too many for a rate.
    pub fn outage_since(&self, region_id: RegionId) -> Option<Timestamp> {
        self.regions.get(&region_id)?.run.filter(|run| run.is_outage).map(|run| run.began_at)
    }

    /// The share of a region's remembered checks that succeeded. It is 0 while the region is down.
    /// The monitor has had `rounds` intervals for checks.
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

    /// The regions of the present rate, their state, and when that began.
    pub fn present(&self) -> Option<(&BTreeSet<RegionId>, RegionState, Timestamp)> {
        let rate = self.rate.as_ref()?;
        let state = if rate.is_down { RegionState::Down } else { RegionState::Degraded };
        Some((&rate.regions, state, rate.state_since))
    }

    /// The regions that got their vote during the present rate, and have too few checks to tell.
    pub fn undecided(&self) -> BTreeSet<RegionId> {
        self.rate.as_ref().map(|rate| rate.undecided.clone()).unwrap_or_default()
    }

    /// `31 % of checks fail since 2026-03-12 11:37:02 UTC (answers 502)`.
    pub fn message(&self) -> Option<String> {
        let Rate { percent, since, .. } = self.rate.as_ref()?;
        Some(format!("{percent} % of checks fail since {} ({})", utc(*since), self.cause.words()))
    }

    /// Tells the monitor's regions what this means for them.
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
