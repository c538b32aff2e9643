//! Plans the groups and announcements of all incidents.

mod members;
mod opening;

use super::parents::Graph;
use super::stage::{QUORUM_ENDED, Stage, stage};
use super::{
    Candidate, Fold, Group, GroupRef, Input, Plan, Send, SuppressedIntents, SuppressionReason,
};
use crate::ids::GroupId;
use crate::notification::NoticeKind;
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct Planner<'a> {
    input: &'a Input,
    now: Timestamp,
    graph: Graph<'a>,
    stages: Vec<Stage<'a>>,
    groups: BTreeMap<GroupId, &'a Group>,
    /// IDs of the groups to which this plan adds a member that is still failing.
    grown: BTreeSet<GroupId>,
    plan: Plan,
}

impl<'a> Planner<'a> {
    pub(super) fn new(input: &'a Input, now: Timestamp) -> Self {
        let graph = Graph::new(&input.candidates);
        let stages = input.candidates.iter().map(|one| stage(one, &graph, now)).collect();
        let groups = input.groups.iter().map(|group| (group.id, group)).collect();
        Self { input, now, graph, stages, groups, grown: BTreeSet::new(), plan: Plan::default() }
    }

    pub(super) fn run(mut self) -> Plan {
        let (mut outages, mut quiet) = (Vec::new(), Vec::new());
        for (position, candidate) in self.input.candidates.iter().enumerate() {
            match self.stages[position].clone() {
                Stage::Rests | Stage::OpensSoon | Stage::WarnsSoon => {}
                Stage::Done { why } => self.fold(candidate, why),
                Stage::Shrank => self.fold_pages(candidate),
                Stage::Suppressed { until, reason, why, down } => {
                    self.suppress(candidate, until, (reason, why));
                    self.list(candidate, down);
                }
                Stage::Widens { event, quiet } => {
                    self.send(candidate, event, NoticeKind::Widened, (false, quiet), None);
                }
                Stage::Ends { event, quiet } => {
                    self.send(candidate, event, NoticeKind::Resolved, (false, quiet), None);
                }
                Stage::Opens { quiet: true, .. } => quiet.push(position),
                Stage::Opens { quiet: false, .. } => outages.push(position),
            }
        }

        let (late, outages): (Vec<usize>, Vec<usize>) =
            outages.into_iter().partition(|position| self.input.candidates[*position].found_late);
        self.open_by_severity(outages, false);
        self.open_late(late);
        let quiet = self.gather(quiet);
        self.open_by_severity(quiet, true);

        self.close();
        self.plan
    }

    fn fold(&mut self, candidate: &Candidate, why: &str) {
        self.plan.folds.push(Fold {
            incident_id: candidate.incident_id,
            events: events(candidate),
            why: why.to_owned(),
        });
    }

    /// Discards the intents that require a quorum. Low-priority intents remain pending.
    fn fold_pages(&mut self, candidate: &Candidate) {
        let pages = candidate.waiting.iter().filter(|waiting| !waiting.quiet);
        self.plan.folds.push(Fold {
            incident_id: candidate.incident_id,
            events: pages.map(|waiting| waiting.event_number).collect(),
            why: QUORUM_ENDED.to_owned(),
        });
    }

    fn suppress(
        &mut self,
        candidate: &Candidate,
        until: Timestamp,
        (reason, why): (SuppressionReason, String),
    ) {
        let due = candidate.waiting.iter().filter(|waiting| waiting.due_at <= self.now);
        let events = due.map(|waiting| waiting.event_number).collect();
        self.plan.suppressions.push(SuppressedIntents {
            incident_id: candidate.incident_id,
            events,
            until,
            reason,
            why,
        });
    }

    /// Returns the open group that the candidate belongs to, if any.
    fn group_of(&self, candidate: &Candidate) -> Option<&'a Group> {
        candidate.group.and_then(|id| self.groups.get(&id).copied())
    }

    fn send(
        &mut self,
        candidate: &Candidate,
        event_number: i64,
        kind: NoticeKind,
        (opening_included, quiet): (bool, bool),
        group: Option<GroupRef>,
    ) {
        let others = candidate.waiting.iter().map(|waiting| waiting.event_number);
        self.plan.sends.push(Send {
            incident_id: candidate.incident_id,
            event_number,
            kind,
            opening_included,
            quiet,
            group,
            folded: others.filter(|number| *number != event_number).collect(),
        });
    }

    /// Closes groups whose members are all resolved, unless a member's recovery notification is
    /// still waiting for its verdict history.
    fn close(&mut self) {
        let candidates = self.input.candidates.iter().zip(&self.stages);
        let waiting = candidates.filter(|(one, stage)| one.resolved && **stage == Stage::Rests);
        let mut lasting: BTreeSet<GroupId> = waiting.filter_map(|(one, _)| one.group).collect();
        lasting.extend(&self.grown);
        let groups = self.input.groups.iter();
        let over = groups.filter(|group| group.unresolved == 0 && !lasting.contains(&group.id));
        self.plan.closes.extend(over.map(|group| group.id));
    }
}

fn events(candidate: &Candidate) -> Vec<i64> {
    candidate.waiting.iter().map(|waiting| waiting.event_number).collect()
}
