//! Steps through a monitor's history in time order.

use super::{Arrival, History, Mark, PastRegion, Revision, Through};
use crate::correlation::{
    Evaluation, MonitorRegion, Newest, RegionAssignment, RegionState, SlotReport, StateRow,
    Thresholds, Verdict,
};
use crate::evaluation::{count_for_rate, count_reports, vote};
use crate::failure_rate::RecentChecks;
use crate::ids::RegionId;
use crate::incident::Ending;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeMap;

/// The policy to apply during a replay.
#[derive(Debug, Clone, Copy)]
pub enum ReplayPolicy<'a> {
    /// Uses the spec that was in effect at each point in time.
    AsThen,
    /// Uses this spec's policy and regions whenever the monitor was enabled.
    By(&'a MonitorSpec),
}

/// A cursor over a monitor's history that tracks the monitor's state at the current time.
#[derive(Debug)]
pub struct Replay<'a> {
    history: &'a History,
    asked: ReplayPolicy<'a>,
    now: Timestamp,
    /// Reports that haven't been replayed yet, in order of arrival.
    arrivals: &'a [Arrival],
    marks: &'a [Mark],
    turns: Vec<Timestamp>,
    /// The time up to which results are complete, keyed by agent ID.
    through: BTreeMap<&'a str, Timestamp>,
    newest: BTreeMap<(RegionId, i64), Newest>,
    rows: BTreeMap<RegionId, StateRow>,
    recent: RecentChecks,
    seats: Vec<MonitorRegion>,
    /// The ID of the agent assigned to each entry in `regions`.
    holders: Vec<Option<&'a str>>,
    /// When the next result becomes stale, which may change the verdict.
    wakes_at: Option<Timestamp>,
    ending: Option<Ending>,
    /// Whether anything that could change the verdict has happened since the last evaluation.
    eventful: bool,
    /// Whether the latest verdict was up with no failing regions.
    steady: bool,
    verdict: Verdict,
}

impl<'a> Replay<'a> {
    /// Creates a replay positioned before the first event in `history`.
    pub fn new(history: &'a History, asked: ReplayPolicy<'a>) -> Self {
        let mut turns = history.turns();
        turns.reverse();
        Self {
            history,
            asked,
            now: Timestamp::MIN,
            arrivals: &history.arrivals,
            marks: &history.marks,
            turns,
            through: BTreeMap::new(),
            newest: BTreeMap::new(),
            rows: BTreeMap::new(),
            recent: RecentChecks::default(),
            seats: Vec::new(),
            holders: Vec::new(),
            wakes_at: None,
            ending: None,
            eventful: true,
            steady: false,
            verdict: Verdict::Unknown,
        }
    }

    /// Returns the next time at which the state may change, or `None` at the end of the history.
    pub fn next_moment(&self) -> Option<Timestamp> {
        let arrival = self.arrivals.first().map(|arrival| arrival.received_at);
        [arrival, self.turns.last().copied(), self.wakes_at].into_iter().flatten().min()
    }

    /// Advances to `now`, which must not be later than [`Self::next_event_at`].
    pub fn go(&mut self, now: Timestamp) {
        let (before, since) = (self.in_force(), self.now);
        self.now = now;
        self.ending = None;

        // Drop recovery rows when time advances. They aren't stored, so they only apply at the time
        // of the recovery.
        for seat in self.seats.iter_mut().filter(|_| now != since) {
            seat.row.take_if(|_| seat.region_id.is_none_or(|id| !self.rows.contains_key(&id)));
        }

        let mut turned = false;
        while self.turns.pop_if(|at| *at <= now).is_some() {
            turned = true;
        }
        if turned {
            self.ending = self.ended(before);
            if self.ending.is_some() {
                self.rows.clear();
                self.recent = RecentChecks::default();
            }
            self.doubt(since);
            self.take_seats();
            self.count_for_rate(&[]);
        }

        self.eventful |= turned || self.wakes_at.is_some_and(|at| at <= now);
        self.listen();
        self.wakes_at = self.next_wake();
    }

    /// Replays every event up to and including `now`.
    pub fn go_through(&mut self, now: Timestamp) {
        while let Some(at) = self.next_moment().filter(|at| *at <= now) {
            self.go(at);
            self.changed_evaluation();
        }
        self.go(now);
    }

    /// Returns the reason, if any, to close the monitor's incident without a recovery at the
    /// current time.
    pub fn ending(&self) -> Option<Ending> {
        self.ending
    }

    /// Returns the spec that applies at the current time, or `None` if the monitor is disabled,
    /// deleted or not yet created.
    pub fn spec(&self) -> Option<&'a MonitorSpec> {
        let revision = self.in_force().filter(|revision| revision.spec.enabled)?;
        match self.asked {
            ReplayPolicy::AsThen => Some(&revision.spec),
            ReplayPolicy::By(spec) => Some(spec),
        }
    }

    /// Returns the monitor's regions at the current time, sorted by name.
    pub fn seats(&self) -> &[MonitorRegion] {
        &self.seats
    }

    /// Returns the ID of each region's agent, in the same order as `regions()`.
    pub fn holders(&self) -> &[Option<&'a str>] {
        &self.holders
    }

    /// Evaluates the monitor at the current time. Returns `None` if no spec applies.
    pub fn evaluation(&self) -> Option<Evaluation> {
        Some(vote(&self.seats, self.spec()?, self.verdict, self.now))
    }

    /// Evaluates the monitor, or returns `None` if the result can't have changed. This skips the
    /// work while all regions are steadily up.
    pub fn changed_evaluation(&mut self) -> Option<Evaluation> {
        if self.steady && !self.eventful && self.rows.is_empty() {
            return None;
        }
        self.eventful = false;
        let evaluation = self.evaluation()?;
        self.verdict = evaluation.verdict;
        self.steady = evaluation.verdict == Verdict::Up && evaluation.scope.is_none();
        Some(evaluation)
    }

    fn in_force(&self) -> Option<&'a Revision> {
        self.history.in_force(self.now)
    }

    fn ended(&self, before: Option<&Revision>) -> Option<Ending> {
        let before = &before.filter(|revision| revision.spec.enabled)?.spec;
        self.in_force().map_or(Some(Ending::Deleted), |now| Ending::of(before, &now.spec))
    }

    /// Resets the rows of agents that have regained trust, so that their earlier results don't
    /// count.
    fn doubt(&mut self, since: Timestamp) {
        let (history, now) = (self.history, self.now);
        for period in history.distrust_periods.iter().filter(|one| one.ended(since, now)) {
            for (region_id, row) in &mut self.rows {
                let holder =
                    history.assignment(*region_id, now).map(|assignment| &assignment.agent_id);
                let says = row.state != RegionState::Up || row.failures > 0;
                if holder == Some(&period.agent_id) && says {
                    *row = row.clone().without_votes();
                }
            }
        }
    }

    fn take_seats(&mut self) {
        self.seats.clear();
        self.holders.clear();
        let (Some(revision), Some(spec)) = (self.in_force(), self.spec()) else { return };
        let history = self.history;
        for PastRegion { name, id: region_id, assignment, no_vote } in
            history.regions_at(spec, self.now)
        {
            // Ignore assignments for older revisions.
            let assignment = assignment.filter(|assignment| assignment.revision == revision.number);
            let held = assignment.map(|assignment| RegionAssignment {
                revision: assignment.revision,
                first_slot: assignment.first_slot,
                slots: assignment.slots,
                predecessor_through: assignment.predecessor_through,
                complete_through: self.through.get(assignment.agent_id.as_str()).copied(),
                distrusted: self.history.is_distrusted(&assignment.agent_id, self.now),
            });
            let row = region_id.and_then(|id| self.rows.get(&id)).cloned();
            self.seats.push(MonitorRegion {
                region: name,
                region_id,
                held,
                row,
                differs: None,
                no_vote,
                rate: None,
            });
            self.holders.push(assignment.map(|assignment| assignment.agent_id.as_str()));
        }
    }

    /// Processes the watermarks and reports received up to the current time.
    fn listen(&mut self) {
        let now = self.now;
        let marks = self.marks.partition_point(|mark| mark.received_at <= now);
        let (heard, marks) = self.marks.split_at(marks);
        self.marks = marks;
        for mark in heard {
            raise(&mut self.through, &mark.agent_id, mark.through);
        }

        let count = self.arrivals.partition_point(|arrival| arrival.received_at <= now);
        let (arrived, arrivals) = self.arrivals.split_at(count);
        self.arrivals = arrivals;
        for arrival in arrived {
            self.eventful |= !arrival.step.is_plain();
            self.hear(arrival);
        }

        if !heard.is_empty() || !arrived.is_empty() {
            self.count(arrived);
            self.count_for_rate(arrived);
        }
        for arrival in arrived {
            self.remember(arrival);
        }
    }

    fn hear(&mut self, arrival: &'a Arrival) {
        let slot = arrival.step.slot();
        let asked = |assignment: &&super::PastAssignment| {
            assignment.region_id == arrival.region_id
                && assignment.revision == arrival.revision
                && assignment.first_slot <= slot
        };
        let Some(assignment) = self.history.assignments.iter().rfind(asked) else { return };
        match arrival.through {
            Through::Said(through) => raise(&mut self.through, &assignment.agent_id, through),
            Through::Forgotten => {
                raise(&mut self.through, &assignment.agent_id, assignment.slots.due(slot));
            }
            Through::Unsaid => {}
        }
    }

    /// Updates each region's state row from a batch of reports that arrived together.
    fn count(&mut self, arrived: &[Arrival]) {
        let Some(spec) = self.spec() else { return };
        for (seat, holder) in self.seats.iter_mut().zip(&self.holders) {
            let (Some(region_id), Some(held)) = (seat.region_id, &mut seat.held) else { continue };
            held.complete_through = holder.and_then(|agent| self.through.get(agent)).copied();
            let of_seat = |arrival: &&Arrival| {
                arrival.region_id == region_id && arrival.revision == held.revision
            };
            let reports: Vec<&SlotReport> =
                arrived.iter().filter(of_seat).map(|arrival| &arrival.step).collect();
            if reports.is_empty() {
                continue;
            }

            let newest = self.newest.get(&(region_id, held.revision)).copied();
            let rule = (held.revision, Thresholds::of(spec));
            let row = self.rows.get(&region_id).cloned();
            let counted = count_reports(rule, row, newest, reports, self.now);
            match &counted.row {
                Some(row) => drop(self.rows.insert(region_id, row.clone())),
                None => drop(self.rows.remove(&region_id)),
            }
            seat.row = counted.row.or(counted.recovered);
        }
    }

    fn count_for_rate(&mut self, arrived: &[Arrival]) {
        let Some((spec, revision)) = self.spec().zip(self.in_force()) else { return };
        self.eventful |= self.recent.is_watched();
        let current = arrived.iter().filter(|arrival| arrival.revision == revision.number);
        let reports = current.map(|arrival| (arrival.region_id, &arrival.step));
        count_for_rate(&mut self.recent, (spec, &mut self.seats), reports, self.now);
    }

    fn remember(&mut self, arrival: &Arrival) {
        let SlotReport::Check(check) = &arrival.step else { return };
        // Confirmation checks don't advance the slot, because its scheduled check may still arrive.
        let own = check.confirmation.is_none().then_some(check.slot);
        let seen = Newest { slot: own.unwrap_or(check.slot - 1), started_at: check.started_at };
        let newest = self.newest.entry((arrival.region_id, arrival.revision)).or_insert(seen);
        newest.slot = newest.slot.max(own.unwrap_or(newest.slot));
        newest.started_at = newest.started_at.max(seen.started_at);
    }

    /// Returns the next time at which a result becomes stale.
    fn next_wake(&self) -> Option<Timestamp> {
        let stale_after_ms = Thresholds::of(self.spec()?).stale_after_ms;
        let known = self.seats.iter().flat_map(|seat| {
            let held = seat.held.as_ref();
            let through = held.and_then(|held| held.complete_through);
            let before = held.and_then(|held| held.predecessor_through);
            let observed = seat.row.as_ref().and_then(|row| row.observed_at);
            [through, before, observed]
        });
        let ends = known
            .flatten()
            .map(|at| at.saturating_add(stale_after_ms).saturating_add(TimeDelta::MILLISECOND));
        ends.filter(|at| *at > self.now).min()
    }
}

fn raise<'a>(through: &mut BTreeMap<&'a str, Timestamp>, agent_id: &'a str, to: Timestamp) {
    let known = through.entry(agent_id).or_insert(to);
    *known = to.max(*known);
}
