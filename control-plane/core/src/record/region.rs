//! Computes one region's state transitions from its checks.
//!
//! A state starts at the first check of the streak that leads to it. After a gap longer than
//! `stale_after`, the region has no data from the time that its next check was due. Editing a
//! monitor doesn't interrupt a streak, but pausing it does.

use super::window::{Window, interval_ms};
use crate::correlation::{
    CheckReport, DISTRUSTED, Newest, RegionState, SILENT, SlotReport, StateRow, StreakCounter,
    Thresholds, Verdict, shows_ability,
};
use crate::history::{History, RegionAbility, Revision};
use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::failure::FailureDetails;
use hyperverge_protocol::outcome::Outcome;
use std::collections::BTreeMap;
use std::ops::Range;

/// Maximum time that an agent buffers a result before sending it.
const UNSENT_MS: TimeDelta = TimeDelta::from_secs(3);

/// A monitor revision number and a check of that revision.
pub(super) type Check = (i64, CheckReport);

/// A change in a region's state.
#[derive(Debug, Clone)]
pub(super) struct Transition {
    pub(super) at: Timestamp,
    pub(super) state: RegionState,
    pub(super) reason: Option<String>,
    pub(super) message: Option<String>,
    pub(super) failure: Option<Box<FailureDetails>>,
}

/// State transitions in chronological order, keyed by region ID.
pub(super) type States = BTreeMap<RegionId, Vec<Transition>>;

/// Returns a region's transitions up to and including time `at`.
pub(super) fn past(states: &States, region_id: Option<RegionId>, at: Timestamp) -> &[Transition] {
    let all = region_id.and_then(|id| states.get(&id)).map_or(&[][..], Vec::as_slice);
    &all[..all.partition_point(|transition| transition.at <= at)]
}

/// Removes the checks from `history` and returns them by region, sorted by start time.
///
/// Successes within `read_range` that agents reported only as a count are expanded into individual
/// checks.
pub(super) fn checks(
    history: &mut History,
    read: &Range<Timestamp>,
) -> BTreeMap<RegionId, Vec<Check>> {
    let mut found: BTreeMap<RegionId, Vec<Check>> = BTreeMap::new();
    for arrival in std::mem::take(&mut history.arrivals) {
        if let SlotReport::Check(check) = arrival.step {
            found.entry(arrival.region_id).or_default().push((arrival.revision, check));
        }
    }

    for counted in &history.successes {
        let mut assignments = history.assignments.iter();
        let assignment = assignments.rfind(|one| {
            (one.region_id, one.revision) == (counted.region_id, counted.revision)
                && one.first_slot <= counted.first_slot
        });
        let Some(slots) = assignment.map(|assignment| assignment.slots) else { continue };
        let first = counted.first_slot.max(slots.first_after(read.start - TimeDelta::MILLISECOND));
        let last = counted.last_slot.min(slots.first_after(read.end - TimeDelta::MILLISECOND) - 1);
        let checks = (first..=last).map(|slot| (counted.revision, success(slots.due(slot))));
        found.entry(counted.region_id).or_default().extend(checks);
    }

    for checks in found.values_mut() {
        checks.sort_by_key(|(revision, check)| {
            (check.started_at, *revision, check.confirmation.map(|mark| mark.index))
        });
    }
    found
}

fn success(started_at: Timestamp) -> CheckReport {
    let (outcome, reason, message) = (Outcome::Ok, None, None);
    CheckReport { slot: 0, confirmation: None, started_at, outcome, reason, message, failure: None }
}

/// Returns, for each revision, the first check that proves the region can check the target.
pub(super) fn abilities(region_id: RegionId, checks: &[Check]) -> Vec<RegionAbility> {
    let mut first: BTreeMap<i64, Timestamp> = BTreeMap::new();
    for (revision, check) in checks {
        if shows_ability(check.outcome, check.reason.as_deref()) == Some(true) {
            first.entry(*revision).or_insert(check.started_at);
        }
    }

    let ability = |(revision, at)| RegionAbility {
        region_id,
        revision,
        able_at: Some(at),
        has_refused: false,
    };
    first.into_iter().map(ability).collect()
}

/// Computes a region's transitions in chronological order. `initial_verdict` is the verdict before
/// the first check.
pub(super) fn states(
    history: &History,
    region_id: RegionId,
    checks: Vec<Check>,
    before: Option<Verdict>,
    window: &Window,
) -> Vec<Transition> {
    let transitions = Vec::new();
    let mut timeline = Timeline { history, region_id, last: None, row: None, transitions };
    if let (Some(verdict), Some(revision)) = (before, history.in_force(window.read.start)) {
        timeline.begin(revision, verdict, window.read.start - TimeDelta::MILLISECOND);
    }

    for (number, mut check) in checks {
        let at = check.started_at;
        if check.outcome == Outcome::Fail && history.is_region_distrusted(region_id, at) {
            (check.outcome, check.reason) = (Outcome::Unsupported, Some(UNTRUSTED.to_owned()));
        }
        if let Some(revision) = judged_by(history, (region_id, number), at) {
            timeline.count(revision, check);
        }
    }

    timeline.wait_until(window.complete_through.min(window.read.end));
    timeline.transitions
}

/// Returns the revision against which to evaluate a check that ran with `revision_number`.
///
/// An agent keeps running the old revision until it learns of an edit. Such a check is ignored if
/// the monitor has since been paused, given another target or removed from the region.
pub(super) fn judged_by(
    history: &History,
    (region_id, number): (RegionId, i64),
    at: Timestamp,
) -> Option<&Revision> {
    let checked = history.revision(number)?;
    let newest = history.revisions.iter().rfind(|one| one.created_at <= at);
    let Some(later) = newest.filter(|one| one.number > number) else { return Some(checked) };

    let spec = &later.spec;
    let mut named = history.regions.iter().filter(|place| spec.regions.contains(&place.name));
    let has_region = spec.runs_in_all_regions() || named.any(|place| place.id == region_id);
    let is_running = !later.deleted && spec.enabled;
    (is_running && has_region && spec.has_same_target(&checked.spec)).then_some(later)
}

/// Reason given to a failure that is ignored because its agent was distrusted.
const UNTRUSTED: &str = "unsupported_distrust";

struct Timeline<'a> {
    history: &'a History,
    region_id: RegionId,
    /// The most recently processed check and its revision.
    last: Option<(Newest, &'a Revision)>,
    row: Option<StateRow>,
    transitions: Vec<Transition>,
}

impl<'a> Timeline<'a> {
    /// Initialises the region with the state that corresponds to `verdict`. This only matters if
    /// results alternate, because any streak overrides the initial state.
    fn begin(&mut self, revision: &'a Revision, verdict: Verdict, at: Timestamp) {
        let (outcome, checks) = match verdict {
            Verdict::Up => (Outcome::Ok, 1),
            Verdict::Degraded => (Outcome::Degraded, 1),
            Verdict::Down => (Outcome::Fail, Thresholds::of(&revision.spec).fail_after),
            Verdict::Unknown => return,
        };
        for earlier in (0..i64::from(checks)).rev() {
            self.count(
                revision,
                CheckReport { outcome, ..success(at - TimeDelta::from_millis(earlier)) },
            );
        }
    }

    fn count(&mut self, mut revision: &'a Revision, mut check: CheckReport) {
        self.wait_until(check.started_at);
        let mut newest = None;
        if let Some((last, before)) = self.last {
            // The streak counter requires consecutive slots and increasing start times.
            (check.slot, check.started_at) =
                (last.slot + 1, check.started_at.max(last.started_at + TimeDelta::MILLISECOND));
            newest = Some(last);
            if revision.number > before.number {
                newest = self.revise(revision, last, &check);
            } else {
                revision = before;
            }
        }

        let (slot, started_at) = (check.slot, check.started_at);
        let thresholds = Thresholds::of(&revision.spec);
        let mut counter = StreakCounter::new(revision.number, thresholds, self.row.take(), newest);
        counter.step(&SlotReport::Check(CheckReport { confirmation: None, ..check }), started_at);
        self.row = counter.into_row();
        self.last = Some((Newest { slot, started_at }, revision));

        let row = self.row.as_ref();
        let state = row.map_or(RegionState::Up, |row| row.state);
        if state != self.state() {
            let at = row.and_then(|row| row.since).unwrap_or(started_at);
            let (reason, message) =
                row.map(|row| (row.reason.clone(), row.message.clone())).unzip();
            let reason =
                reason.flatten().map(|it| if it == UNTRUSTED { DISTRUSTED.into() } else { it });
            let failure = row.and_then(|row| row.failure.clone());
            self.enter(Transition { at, state, reason, message: message.flatten(), failure });
        }
    }

    /// Carries the state over to a new revision. As with the live verdict, the new revision's first
    /// success is enough to end an outage.
    fn revise(&mut self, revision: &Revision, last: Newest, check: &CheckReport) -> Option<Newest> {
        let succeeds = matches!(check.outcome, Outcome::Ok | Outcome::Degraded);
        if succeeds && self.state() != RegionState::Up {
            self.finish_recovery();
            self.row = None;
            return None;
        }

        // Hide the gap before this check, because it was already evaluated against the previous
        // revision's `stale_after`.
        let started_at = check.started_at - TimeDelta::MILLISECOND;
        if let Some(row) = &mut self.row {
            (row.revision, row.observed_at) = (revision.number, Some(started_at));
        }
        Some(Newest { started_at, ..last })
    }

    /// Advances to `now`, making the state unknown if the monitor was paused or its results went
    /// stale.
    fn wait_until(&mut self, now: Timestamp) {
        let Some((last, revision)) = self.last else { return };
        let paused = self.history.paused_after(revision.number).filter(|at| *at <= now);
        let gap = paused.unwrap_or(now) - last.started_at;
        let is_stale = gap > Thresholds::of(&revision.spec).stale_after_ms;
        let missed = is_stale.then(|| {
            let due = last.started_at + interval_ms(&revision.spec).min(gap);
            // A revoked agent loses its unsent results, so start the gap at the revocation instead.
            self.revoked_within(due..now.min(due + UNSENT_MS)).unwrap_or(due)
        });

        let Some(at) = missed.or(paused) else { return };
        if missed.is_none() {
            self.finish_recovery();
        }
        (self.last, self.row) = (None, None);
        let reason = Some(SILENT.to_owned());
        self.enter(Transition {
            at,
            state: RegionState::Unknown,
            reason,
            message: None,
            failure: None,
        });
    }

    fn revoked_within(&self, time: Range<Timestamp>) -> Option<Timestamp> {
        let own = self.history.revocations.iter().filter(|one| one.region_id == self.region_id);
        own.map(|one| one.from).filter(|at| time.contains(at)).min()
    }

    /// Completes a recovery that was interrupted by an edit or a pause, dating it from the first
    /// successful check.
    fn finish_recovery(&mut self) {
        let fails = |state| matches!(state, RegionState::Down | RegionState::Degraded);
        let row = self.row.as_ref().filter(|it| fails(it.state) && it.successes > 0);
        if let Some(at) = row.and_then(|row| row.streak_began) {
            self.enter(Transition {
                at,
                state: RegionState::Up,
                reason: None,
                message: None,
                failure: None,
            });
        }
    }

    fn state(&self) -> RegionState {
        self.transitions.last().map_or(RegionState::Unknown, |last| last.state)
    }

    fn enter(&mut self, transition: Transition) {
        while self.transitions.pop_if(|last| last.at >= transition.at).is_some() {}
        self.transitions.push(transition);
    }
}
