//! Decides whether a region's `up` state is evidence that a failure is limited to other regions.
//!
//! Regions run their checks at different times, and stay `up` until several checks have failed.
//! When a target dies, the last region to notice is therefore still `up` although nothing
//! distinguishes it from the others. Anything that tells users that "other regions are up" must
//! first get [`CrossCheck::Passed`] for them. Verdicts don't depend on this module.

use super::{
    MonitorRegion, RegionState, RegionView, Thresholds, is_inconclusive, last_observation,
};
use crate::time::{TimeDelta, Timestamp};
use crate::words::string_enum;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use std::collections::BTreeMap;

/// What a region's latest check shows about an ongoing failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CrossCheck {
    /// The check started after the failure did, and doesn't share it.
    Passed,
    /// The check shares the failure, but too few checks have failed to change the region's state.
    Failed,
    /// The region has no conclusive check since the failure started.
    Pending,
}
string_enum!(
    CrossCheck,
    "result of a cross-check",
    Passed = "passed",
    Failed = "failing_unconfirmed",
    Pending = "awaiting_check"
);

impl CrossCheck {
    /// Returns the text that replaces the word "up" for a region.
    pub fn description(self) -> &'static str {
        match self {
            Self::Passed => "up",
            Self::Failed => "failing, not yet confirmed",
            Self::Pending => "not checked since the failure started",
        }
    }
}

/// The result of a region's latest check, including confirmation checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LatestOutcome {
    pub started_at: Timestamp,
    /// The state that the region would reach if this result kept repeating.
    pub state: RegionState,
}

impl LatestOutcome {
    pub fn from_result(started_at: Timestamp, outcome: Outcome, reason: Option<&str>) -> Self {
        let state = match outcome {
            Outcome::Ok => RegionState::Up,
            Outcome::Degraded => RegionState::Degraded,
            Outcome::Fail if !reason.is_some_and(is_inconclusive) => RegionState::Down,
            Outcome::Fail | Outcome::Policy | Outcome::Unsupported => RegionState::Unknown,
        };
        Self { started_at, state }
    }

    /// Derives the result from the region's stored state.
    ///
    /// A passing confirmation check leaves no trace in that state, so callers that know when the
    /// latest stored check started should pass it as `stored_check_at`.
    pub fn from_region(
        region: &MonitorRegion,
        stored_check_at: Option<Timestamp>,
        stale_after: TimeDelta,
        now: Timestamp,
    ) -> Option<Self> {
        let observation = last_observation(region, stale_after, now);
        if region.row.as_ref().is_some_and(|row| row.failures > 0) {
            let failure = observation.filter(|observation| observation.failing_since.is_some())?;
            return Some(Self { started_at: failure.at, state: RegionState::Down });
        }
        let started_at = observation.map(|observation| observation.at).max(stored_check_at)?;
        Some(Self { started_at, state: RegionState::Up })
    }
}

/// A failure that one or more regions of a monitor currently report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OngoingFailure {
    /// Either `Down` or `Degraded`.
    state: RegionState,
    started_at: Timestamp,
}

impl OngoingFailure {
    /// Returns the failure of a region that has been in `state` from `since`, or `None` if that
    /// state is not a failure.
    pub fn in_region(state: RegionState, since: Option<Timestamp>) -> Option<Self> {
        matches!(state, RegionState::Down | RegionState::Degraded)
            .then(|| Self { state, started_at: since.unwrap_or(Timestamp::UNIX_EPOCH) })
    }

    /// Combines the failures of several regions into the worst and most recent one.
    ///
    /// Regions that started failing within one check `interval` saw the same failure, which starts
    /// with the first of them. An older failure is unrelated, and must not make old checks count.
    pub fn combine(failures: impl IntoIterator<Item = Self>, interval: TimeDelta) -> Option<Self> {
        let failures = Vec::from_iter(failures);
        let latest = *failures.iter().max_by_key(|failure| (failure.state, failure.started_at))?;
        let is_related = |failure: &Self| {
            failure.state == latest.state && latest.started_at - failure.started_at <= interval
        };
        failures.into_iter().filter(is_related).min_by_key(|failure| failure.started_at)
    }

    /// Compares a region's latest check with this failure.
    pub fn cross_check(self, latest: Option<LatestOutcome>) -> CrossCheck {
        match latest.filter(|latest| latest.state != RegionState::Unknown) {
            Some(latest) if latest.state >= self.state => CrossCheck::Failed,
            Some(latest) if latest.started_at >= self.started_at => CrossCheck::Passed,
            _ => CrossCheck::Pending,
        }
    }
}

/// Returns the regions that are `up` in `views` without having passed a check since the monitor's
/// current failure started, keyed by region name. A failure that is not yet confirmed counts too.
///
/// See [`LatestOutcome::from_region`] for `stored_check_at`.
pub fn unverified_regions(
    regions: &[MonitorRegion],
    views: &[RegionView],
    spec: &MonitorSpec,
    stored_check_at: impl Fn(&MonitorRegion) -> Option<Timestamp>,
    now: Timestamp,
) -> BTreeMap<String, CrossCheck> {
    let stale_after = Thresholds::from_spec(spec).stale_after;
    let up_views = views.iter().filter(|view| view.state == RegionState::Up);
    let up_regions =
        up_views.filter_map(|view| regions.iter().find(|region| region.region == view.region));

    let confirmed_failures =
        views.iter().filter_map(|view| OngoingFailure::in_region(view.state, view.since));
    let unconfirmed_failures = up_regions.clone().filter_map(|region| {
        let started_at = last_observation(region, stale_after, now)?.failing_since?;
        Some(OngoingFailure { state: RegionState::Down, started_at })
    });
    let failures = confirmed_failures.chain(unconfirmed_failures);
    let Some(failure) = OngoingFailure::combine(failures, TimeDelta::from_std(spec.interval.0))
    else {
        return BTreeMap::new();
    };

    let cross_check = |region: &MonitorRegion| {
        let latest = LatestOutcome::from_region(region, stored_check_at(region), stale_after, now);
        let result = failure.cross_check(latest);
        (result != CrossCheck::Passed).then(|| (region.region.clone(), result))
    };
    up_regions.filter_map(cross_check).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use RegionState::{Degraded, Down, Unknown, Up};

    fn failure(regions: &[(RegionState, i64)]) -> Option<OngoingFailure> {
        let failures = regions.iter().filter_map(|(state, since)| {
            OngoingFailure::in_region(*state, Some(Timestamp::from_secs(*since)))
        });
        OngoingFailure::combine(failures, TimeDelta::from_mins(1))
    }

    fn check(state: RegionState, at: i64) -> Option<LatestOutcome> {
        Some(LatestOutcome { started_at: Timestamp::from_secs(at), state })
    }

    #[test]
    fn only_a_pass_after_the_failure_started_counts() {
        let outage = failure(&[(Down, 100), (Up, 0)]).unwrap();
        assert_eq!(outage.cross_check(check(Up, 101)), CrossCheck::Passed);
        assert_eq!(outage.cross_check(check(Degraded, 101)), CrossCheck::Passed);
        assert_eq!(outage.cross_check(check(Down, 101)), CrossCheck::Failed);
        for latest in [check(Up, 99), check(Unknown, 101), None] {
            assert_eq!(outage.cross_check(latest), CrossCheck::Pending, "{latest:?}");
        }

        let warning = failure(&[(Degraded, 100)]).unwrap();
        assert_eq!(warning.cross_check(check(Degraded, 101)), CrossCheck::Failed);
        assert_eq!(failure(&[(Up, 100), (Unknown, 100)]), None);
    }

    #[test]
    fn old_failure_in_one_region_does_not_hide_a_new_one() {
        let latest = check(Up, 990);
        let cross_check = |regions| failure(regions).unwrap().cross_check(latest);
        assert_eq!(cross_check(&[(Down, 100), (Down, 1_000)]), CrossCheck::Pending);
        assert_eq!(cross_check(&[(Degraded, 980), (Down, 1_000)]), CrossCheck::Pending);
        assert_eq!(cross_check(&[(Down, 980), (Down, 1_000)]), CrossCheck::Passed);
    }
}
