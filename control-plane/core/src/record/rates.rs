//! Finds periods with a high failure rate in the verdict history, using the same rule as the live
//! verdict.
//!
//! A period runs from its first failure episode to the end of its last failure, even though later
//! checks are needed to establish both.

use super::Cause;
use super::region::{Check, judged_by};
use crate::correlation::{CheckReport, FAILURE_RATE, RegionState, RegionView, Verdict};
use crate::failure_rate::{RateRule, RecentChecks};
use crate::history::History;
use crate::ids::RegionId;
use crate::time::Timestamp;
use crate::uptime::VerdictChange;
use hyperverge_protocol::outcome::Outcome;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// A monitor's periods of high failure rate.
#[derive(Debug, Default)]
pub(super) struct Rates {
    /// Changes in chronological order. `None` marks the end of a period.
    changes: Vec<(Timestamp, Option<Rate>)>,
    /// Runs of consecutive failures that the failure rate doesn't explain, keyed by region ID.
    outages: BTreeMap<RegionId, Vec<Range<Timestamp>>>,
}

#[derive(Debug, Clone)]
struct Rate {
    regions: BTreeSet<RegionId>,
    undecided: BTreeSet<RegionId>,
    state: RegionState,
    since: Timestamp,
    message: Option<String>,
}

impl Rates {
    pub(super) fn find(history: &History, checks: &BTreeMap<RegionId, Vec<Check>>) -> Self {
        let mut rates = Self::default();
        if !checks.values().flatten().any(|(_, check)| check.outcome == Outcome::Fail) {
            return rates;
        }

        let all = checks.iter().flat_map(|(id, checks)| checks.iter().map(move |one| (*id, one)));
        let mut all: Vec<(RegionId, &Check)> = all.collect();
        all.sort_by_key(|(_, (_, check))| check.started_at);

        let mut turns = history.turns().into_iter().peekable();
        let (mut recent, mut rule) = (RecentChecks::default(), None);
        for (region_id, (number, check)) in all {
            let at = check.started_at;
            while let Some(turn) = turns.next_if(|turn| *turn <= at) {
                rule = rule_at(history, turn);
                recent.expire(rule.as_ref(), turn);
                rates.follow(&recent, turn);
            }

            let counts = judged_by(history, (region_id, *number), at).is_some()
                && !history.is_region_distrusted(region_id, at);
            let Some(rule) = rule.as_ref().filter(|_| counts) else { continue };
            recent.expire(Some(rule), at);
            recent.count(region_id, check, rule);
            rates.follow(&recent, at);
            checks.keys().for_each(|id| rates.follow_outage(*id, recent.outage_since(*id), at));
        }
        rates
    }

    fn follow(&mut self, recent: &RecentChecks, at: Timestamp) {
        let known = self.changes.last().and_then(|(_, rate)| rate.as_ref());
        let present = recent.present();
        let is_same = present == known.map(|rate| (&rate.regions, rate.state, rate.since));
        if is_same && known.is_none_or(|rate| rate.undecided == recent.undecided()) {
            return;
        }

        let from = match present {
            Some((_, _, since)) if known.is_none() => since,
            Some(_) => at,
            None => recent.ended_at().unwrap_or(at),
        };
        while self.changes.pop_if(|(then, _)| *then >= from).is_some() {}

        let rate = |(regions, state, since): (&BTreeSet<RegionId>, _, _)| Rate {
            regions: regions.clone(),
            undecided: recent.undecided(),
            state,
            since,
            message: recent.message(),
        };
        self.changes.push((from, present.map(rate)));
    }

    fn follow_outage(&mut self, region_id: RegionId, since: Option<Timestamp>, at: Timestamp) {
        let outages = self.outages.entry(region_id).or_default();
        match (outages.last_mut().filter(|last| last.end == Timestamp::MAX), since) {
            (None, Some(since)) => outages.push(since..Timestamp::MAX),
            (Some(open), None) => open.end = at,
            _ => {}
        }
    }

    /// Returns the times at which a failure rate may change a region's state.
    pub(super) fn moments(&self) -> impl Iterator<Item = Timestamp> {
        let outages = self.outages.values().flatten().filter(|_| !self.changes.is_empty());
        self.changes.iter().map(|(at, _)| *at).chain(outages.flat_map(|it| [it.start, it.end]))
    }

    /// Overrides a region's state with the failure rate in effect at time `at`, unless the region
    /// has no data.
    pub(super) fn apply(&self, view: RegionView, at: Timestamp) -> RegionView {
        let past = &self.changes[..self.changes.partition_point(|(since, _)| *since <= at)];
        let Some((region_id, (_, Some(rate)))) = view.region_id.zip(past.last()) else {
            return view;
        };
        if rate.undecided.contains(&region_id) {
            return view.undecided();
        }

        let mut outages = self.outages.get(&region_id).into_iter().flatten();
        let is_outage = view.state == RegionState::Down && outages.any(|it| it.contains(&at));
        if is_outage || view.state == RegionState::Unknown || !rate.regions.contains(&region_id) {
            return view;
        }

        let (reason, message) = (Some(FAILURE_RATE.to_owned()), rate.message.clone());
        RegionView {
            state: rate.state,
            since: Some(rate.since),
            reason,
            message,
            failure: None,
            ..view
        }
    }
}

fn rule_at(history: &History, at: Timestamp) -> Option<RateRule> {
    let spec = &history.in_force(at).filter(|revision| revision.spec.enabled)?.spec;
    let voters = history.regions_at(spec, at).into_iter().filter(|it| it.no_vote.is_none());
    RateRule::new(spec, &voters.map(|region| region.id).collect::<Vec<_>>())
}

/// Returns `true` if these checks may be affected by a failure rate, so that the history needs a
/// wider window.
///
/// This is the case if a region failed briefly or more than once, or if a `stored` verdict is
/// degraded. Any failure qualifies if the live verdict didn't see it in time.
pub fn may_have_rate(history: &History, stored: &[VerdictChange], cause: Cause) -> bool {
    let mut regions: BTreeMap<RegionId, Vec<&CheckReport>> = BTreeMap::new();
    for arrival in &history.arrivals {
        regions.entry(arrival.region_id).or_default().extend(arrival.step.check());
    }

    let is_scattered = |checks: &mut Vec<&CheckReport>| {
        checks.sort_by_key(|check| check.started_at);
        let fails = |check: &CheckReport| check.outcome == Outcome::Fail;
        let runs = checks.chunk_by(|a, b| fails(a) == fails(b)).filter(|run| fails(run[0]));
        let lengths: Vec<usize> = runs.map(<[_]>::len).collect();
        lengths.len() > 1
            || lengths.first().is_some_and(|length| *length < 4 || cause != Cause::Change)
    };

    let is_on = history.revisions.iter().any(|it| it.spec.policy.failure_rate.0.is_some());
    let is_degraded = stored.iter().any(|(_, verdict)| *verdict == Some(Verdict::Degraded));
    is_on && (is_degraded || regions.values_mut().any(is_scattered))
}
