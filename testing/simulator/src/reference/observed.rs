//! Recounts region votes and quorums from the results that reached the control plane.

use super::believed::Believed;
use super::related::unrelated;
use super::{At, fewest_votes};
use crate::control::note::StoredResult;
use crate::world::cast::{AgentIndex, Cast, MonitorIndex, RegionIndex};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::outcome::Outcome;

/// Age on arrival, in milliseconds, beyond which a result only affects history.
const HISTORY_MS: i64 = 600_000;
/// Allowance for a vote ageing after it was counted, in milliseconds.
const SLACK_MS: i64 = 10_000;
/// Maximum error in an agent's estimate of control plane time, in milliseconds.
const CLOCK_MS: i64 = 500;
/// A timestamp more than this many milliseconds in the future must predate a backward clock step.
const AHEAD_MS: i64 = 10_000;
/// Maximum delay between a failure and the confirmation check that it triggers, in milliseconds.
const ANSWER_MS: i64 = 2_000;
/// Maximum age of a result that still reflects the target's current state, in milliseconds.
const LATELY_MS: i64 = 15_000;

/// The state of one monitor in one region, derived from the results that arrived in time.
#[derive(Debug, Clone, Copy, Default)]
struct Sightings {
    /// Number of consecutive failures.
    failures: u32,
    /// Number of consecutive successes.
    successes: u32,
    /// Number of consecutive results that say nothing about the target.
    voteless: u32,
    down: bool,
    /// Control plane time of the latest conclusive result, which was reported by `agent`.
    newest: Option<i64>,
    agent: AgentIndex,
    /// The latest slot whose scheduled check was counted. Results for earlier slots are ignored.
    slot: Option<i64>,
    /// Start time of the current streak of failures or successes.
    since: Option<i64>,
    /// Time of the latest result of any kind.
    newest_at: Option<i64>,
    /// Time of the latest result that was not a target failure.
    other_at: Option<i64>,
    /// Whether the target was really failing for at least one check in the current streak.
    honest: bool,
}

impl Sightings {
    fn is_fresh(&self, stale_after: i64, now: i64) -> bool {
        self.newest.is_some_and(|newest| now - newest <= stale_after)
    }

    /// Returns `true` if this region observed the target during `suspect`'s failures: it is failing
    /// too, or was healthy by then and has checked since.
    fn witnesses(&self, own: &Self) -> bool {
        let looked_since = self.newest >= own.since;
        let well_by_then =
            self.since.zip(own.newest).is_some_and(|(well, at)| well <= at + ANSWER_MS);
        self.failures > 0 || (looked_since && well_by_then)
    }

    /// Records a check that started before, and overlapped with, the check already counted at
    /// `latest`.
    ///
    /// A failure extends the streak unless a non-failure started after it. Any other result splits
    /// the streak.
    fn comes_late(&mut self, at: &At<'_>, seen: &StoredResult, fails: bool, newest: i64) {
        if self.other_at.is_some_and(|other| seen.started_at <= other) {
            return;
        }
        if fails {
            self.fail(at, seen);
            return;
        }
        self.other_at = Some(seen.started_at);
        if self.failures > 0 && self.since.is_some_and(|since| since < seen.started_at) {
            (self.failures, self.since) = (1, Some(newest));
        }
    }

    /// Extends the failure streak.
    fn fail(&mut self, at: &At<'_>, seen: &StoredResult) {
        (self.successes, self.voteless) = (0, 0);
        if self.failures == 0 {
            self.since = Some(seen.started_at);
        }
        self.failures += 1;
        self.down |= self.failures >= at.cast.monitors[seen.monitor].thresholds.fail_after;

        let then = |time: i64| time - at.control.clock(0);
        let (from, until) = (then(seen.started_at), then(seen.ended_at));
        let (monitor, region) = (seen.monitor, seen.region);
        self.honest |= at.truth.fails_within(monitor, region, from - CLOCK_MS, until + CLOCK_MS);
    }
}

/// The maximum age of the votes to count.
#[derive(Debug, Clone, Copy)]
pub(super) enum Age {
    Any,
    /// The policy's staleness limit plus this many milliseconds, which may be negative.
    Within(i64),
}

/// Tracks each region's view of each monitor.
#[derive(Debug)]
pub(super) struct Observed {
    /// Indexed by monitor and then by region.
    by_place: Vec<Vec<Sightings>>,
    /// Virtual time at which each monitor last had a quorum of failing regions.
    quorum_at: Vec<Option<i64>>,
}

impl Observed {
    pub(super) fn new(cast: &Cast) -> Self {
        Self {
            by_place: vec![vec![Sightings::default(); cast.regions.len()]; cast.monitors.len()],
            quorum_at: vec![None; cast.monitors.len()],
        }
    }

    /// Resets a monitor's state after a change, because the new revision has its own slots.
    pub(super) fn changed(&mut self, monitor: MonitorIndex) {
        self.by_place[monitor].fill(Sightings::default());
    }

    /// Records a result that has reached the control plane.
    pub(super) fn arrived(&mut self, at: &At<'_>, seen: &StoredResult) {
        if seen.revision != at.cast.monitors[seen.monitor].revision {
            return;
        }
        self.count(at, seen);
        if self.by_place[seen.monitor][seen.region].down {
            self.look_for_quorum(at, seen.monitor);
        }
    }

    fn look_for_quorum(&mut self, at: &At<'_>, monitor: MonitorIndex) {
        let votes = self.votes(at, monitor, Age::Within(0)).len();
        if votes >= fewest_votes(at, monitor).1 {
            self.quorum_at[monitor] = Some(at.now);
        }
    }

    fn count(&mut self, at: &At<'_>, seen: &StoredResult) {
        let place = &mut self.by_place[seen.monitor][seen.region];
        let clock = at.control.clock(at.now);
        if !seen.dated || clock - seen.started_at > HISTORY_MS {
            return;
        }

        let fails = seen.outcome == Outcome::Fail && seen.reason != "agent_fault";
        // Discard state from before a backward clock step, because it can't be ordered against new
        // results.
        if place.newest_at.is_some_and(|newest| newest - clock > AHEAD_MS) {
            *place = Sightings::default();
        }
        if seen.confirmation.is_none() {
            if place.slot.is_some_and(|slot| seen.slot <= slot) {
                return;
            }
            place.slot = Some(seen.slot);
        }

        let policy = &at.cast.monitors[seen.monitor].thresholds;
        if let Some(newest) = place.newest_at.filter(|newest| seen.started_at <= *newest) {
            if newest - seen.started_at <= policy.stale_after.as_millis() {
                place.comes_late(at, seen, fails, newest);
            }
            return;
        }

        let before = place.newest_at.replace(seen.started_at);
        let gap = place.newest.map_or(0, |newest| seen.started_at - newest);
        if gap > policy.stale_after.as_millis() {
            let newest_at = place.newest_at;
            let slot = place.slot;
            *place = Sightings { slot, newest_at, other_at: before, ..Sightings::default() };
        }
        if !fails {
            place.other_at = Some(seen.started_at);
        }

        match seen.outcome {
            Outcome::Ok | Outcome::Degraded => {
                (place.failures, place.voteless) = (0, 0);
                // Restart the streak when the agent changes, because its success says nothing about
                // its predecessor's results.
                if place.successes == 0 || place.agent != seen.agent {
                    place.since = Some(seen.started_at);
                }
                place.successes += 1;
                place.down &= place.successes < policy.recover_after;
                place.honest &= place.down;
            }
            Outcome::Fail if fails => place.fail(at, seen),
            Outcome::Fail | Outcome::Policy | Outcome::Unsupported => {
                (place.failures, place.successes) = (0, 0);
                place.voteless += 1;
                place.down &= place.voteless < policy.fail_after;
                return;
            }
        }
        (place.newest, place.agent) = (Some(seen.started_at), seen.agent);
    }

    /// Discards an agent's earlier failures when it regains trust.
    pub(super) fn forgiven(&mut self, at: &At<'_>, agent: AgentIndex) {
        let region = at.cast.agents[agent].region;
        for monitor in 0..self.by_place.len() {
            let place = &mut self.by_place[monitor][region];
            let held = at.control.db.current.get(&(monitor, region));
            if held.is_some_and(|it| it.agent == agent) && (place.down || place.failures > 0) {
                let (slot, newest_at) = (place.slot, place.newest_at);
                *place = Sightings { slot, newest_at, other_at: newest_at, ..Sightings::default() };
            }
        }
    }

    /// Returns the trusted regions that vote down and whose latest check did not succeed.
    pub(super) fn present_votes(
        &self,
        at: &At<'_>,
        monitor: MonitorIndex,
        age: Age,
    ) -> Vec<RegionIndex> {
        let fails = |region: &RegionIndex| self.by_place[monitor][*region].successes == 0;
        self.votes(at, monitor, age).into_iter().filter(fails).collect()
    }

    /// Returns the trusted regions that vote down.
    pub(super) fn votes(&self, at: &At<'_>, monitor: MonitorIndex, age: Age) -> Vec<RegionIndex> {
        let watched = &at.cast.monitors[monitor];
        let clock = at.control.clock(at.now);
        let votes = |region: &&RegionIndex| {
            let place = &self.by_place[monitor][**region];
            let fresh = match age {
                Age::Any => place.newest.is_some(),
                Age::Within(slack) => {
                    place.is_fresh(watched.thresholds.stale_after.as_millis() + slack, clock)
                }
            };
            place.down && fresh && !is_distrusted(at, monitor, **region)
        };
        watched.seats.iter().filter(votes).copied().collect()
    }

    /// Returns `true` if the region's vote comes from the currently assigned agent, and that agent
    /// has no backlog.
    pub(super) fn is_current(&self, at: &At<'_>, monitor: MonitorIndex, region: usize) -> bool {
        let place = &self.by_place[monitor][region];
        let db = &at.control.db;
        let stale = at.cast.monitors[monitor].thresholds.stale_after;
        let clock = at.control.clock(at.now);
        db.current.get(&(monitor, region)).is_some_and(|current| {
            let complete = db.complete.get(&current.agent).copied();
            let begun = current.slots.due_at(current.first_slot);
            current.agent == place.agent
                && complete.is_some_and(|through| {
                    through >= begun
                        && clock - through.as_millis() <= stale.as_millis() - SLACK_MS / 2
                })
        })
    }

    /// Returns the virtual time at which the monitor last had a quorum.
    pub(super) fn had_quorum_at(&self, monitor: MonitorIndex) -> Option<i64> {
        self.quorum_at[monitor]
    }

    /// Explains why the monitor lacks a valid quorum, or returns `None` if it has one.
    pub(super) fn no_quorum(
        &self,
        at: &At<'_>,
        monitor: MonitorIndex,
        any_age: bool,
        believed: &Believed,
    ) -> Option<String> {
        let age = if any_age { Age::Any } else { Age::Within(SLACK_MS) };
        let (_, needed) = fewest_votes(at, monitor);
        let down = self.votes(at, monitor, age);
        let found = down.len();
        if found < needed {
            return Some(format!("with {found} fresh votes of the {needed} it needs"));
        }

        let places = || down.iter().map(|region| &self.by_place[monitor][*region]);
        let honest = places().filter(|place| place.honest).count();
        let unknown = places().filter(|it| !it.honest && !believed.is_known(at, it.agent)).count();
        if honest == 0 && needed > 1 {
            return Some(format!("though it hurt nowhere: {found} regions fail by themselves"));
        }
        (honest + unknown < needed).then(|| {
            format!("though it hurt in {honest} of {found} regions, and the rest was known to fail by itself")
        })
    }

    /// Counts the unrelated targets that fail for `agent` while other regions see them as healthy.
    ///
    /// Returns 0 unless these are most of the agent's targets and the other regions see few
    /// failures. Monitors with a quorum of failing regions are excluded, whatever the cause: with a
    /// quorum of two, a faulty region and a region with a real failure look the same.
    pub(super) fn fails_alone(&self, at: &At<'_>, agent: AgentIndex) -> usize {
        let clock = at.control.clock(at.now);
        let region = at.cast.agents[agent].region;
        let (mut compared, mut alone) = (0, Vec::new());
        let (mut others_looked, mut others_failed) = (0, 0);
        for (monitor, places) in self.by_place.iter().enumerate() {
            let watched = &at.cast.monitors[monitor];
            let stale = watched.thresholds.stale_after - TimeDelta::from_millis(SLACK_MS / 2);
            let others: Vec<&Sightings> = watched
                .seats
                .iter()
                .filter(|other| **other != region && !is_distrusted(at, monitor, **other))
                .map(|other| &places[*other])
                .filter(|place| place.is_fresh(stale.as_millis(), clock))
                .collect();
            let lately = others.iter().filter(|place| place.is_fresh(LATELY_MS, clock));
            others_looked += lately.clone().count();
            others_failed += lately.filter(|place| place.failures > 0).count();

            let own = &places[region];
            let fails =
                |place: &Sightings| place.failures > 0 && place.is_fresh(stale.as_millis(), clock);
            let failing_at_all = watched.seats.iter().filter(|it| fails(&places[**it])).count();
            let held = at.control.db.current.get(&(monitor, region));
            let looks = held.is_some_and(|it| it.agent == agent) && own.agent == agent;
            if !looks || !watched.seats.contains(&region) || others.is_empty() {
                continue;
            }

            compared += 1;
            let witnesses: Vec<_> = others.iter().filter(|other| other.witnesses(own)).collect();
            let failing = witnesses.iter().filter(|place| place.failures > 0).count();
            let is_quorum = watched.needed > 1 && failing_at_all >= watched.needed;
            if fails(own) && witnesses.len() > 2 * failing && !is_quorum {
                alone.push(monitor);
            }
        }

        let most = alone.len() * 3 >= compared * 2 && others_failed * 3 <= others_looked;
        if most && others_looked > 0 { unrelated(at.cast, &alone) } else { 0 }
    }
}

/// Returns `true` if the agent assigned to the monitor in `region` is distrusted.
pub(super) fn is_distrusted(at: &At<'_>, monitor: MonitorIndex, region: RegionIndex) -> bool {
    let db = &at.control.db;
    let holder = db.current.get(&(monitor, region)).map(|current| current.agent);
    holder.is_some_and(|agent| db.distrusted.get(&agent).is_some())
}
