//! Plans the groups and notifications of all incidents.

mod members;
mod news;
mod opening;

use super::parents::Graph;
use super::stage::{QUORUM_ENDED, Stage, stage};
use super::{
    Candidate, Fold, Group, GroupRef, Input, Plan, Send, SuppressedIntents, SuppressionReason,
};
use crate::notification::NoticeKind;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// How often the lead of a group checks whether the last member is over, ms.
const GROUP_RECHECK_MS: i64 = 2_000;

pub(super) struct Planner<'a> {
    input: &'a Input,
    now: i64,
    stages: Vec<Stage<'a>>,
    groups: BTreeMap<Uuid, &'a Group>,
    /// Groups that the plan gives a member that still fails.
    grown: BTreeSet<Uuid>,
    plan: Plan,
}

impl<'a> Planner<'a> {
    pub(super) fn new(input: &'a Input, now: i64) -> Self {
        let graph = Graph::new(&input.candidates);
        let stages = input.candidates.iter().map(|one| stage(one, &graph, now)).collect();
        let groups = input.groups.iter().map(|group| (group.id, group)).collect();
        Self { input, now, stages, groups, grown: BTreeSet::new(), plan: Plan::default() }
    }

    pub(super) fn run(mut self) -> Plan {
        self.hurry_collected();
        let (mut outages, mut quiet, mut ends) = (Vec::new(), Vec::new(), Vec::new());
        for (position, candidate) in self.input.candidates.iter().enumerate() {
            match self.stages[position].clone() {
                Stage::Rests | Stage::OpensSoon | Stage::WarnsSoon => {}
                Stage::Done { why } => self.fold(candidate, why),
                Stage::Shrank => self.fold_pages(candidate),
                Stage::Suppressed { until, reason, why, down } => {
                    self.suppress(candidate, until, (reason, why));
                    self.list(candidate, down);
                }
                Stage::Widens { event, quiet: false } => self.widens(candidate, event),
                Stage::Widens { event, quiet: true } => self.warns_again(candidate, event),
                Stage::Ends { event, quiet } => ends.push((candidate, event, quiet)),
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
        // Incidents that are over are part of the notification of their group's end.
        for (candidate, event, quiet) in ends {
            self.ends(candidate, event, quiet);
        }
        self.close();
        self.plan
    }

    /// A group must not end while a member waits for its next notification.
    fn hurry_collected(&mut self) {
        for (position, candidate) in self.input.candidates.iter().enumerate() {
            let waits = candidate.is_collected && self.stages[position] == Stage::OpensSoon;
            let group = waits.then(|| self.open_group_for(candidate, false)).flatten();
            let opening = candidate.waiting.iter().find(|waiting| !waiting.quiet);
            if let Some(opening) = opening.filter(|_| group.is_some_and(|it| it.unresolved == 0)) {
                let event = opening.event_number;
                self.stages[position] = Stage::Opens { event, quiet: false, over: false };
            }
        }
    }

    fn fold(&mut self, candidate: &Candidate, why: &str) {
        self.plan.folds.push(Fold {
            incident_id: candidate.incident_id,
            events: events(candidate),
            why: why.to_owned(),
        });
    }

    /// Settles the intents that need the quorum. Low-priority intents continue to wait.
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
        until: i64,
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

    /// The open group that a candidate is in.
    fn group_of(&self, candidate: &Candidate) -> Option<&'a Group> {
        candidate.group.and_then(|id| self.groups.get(&id).copied())
    }

    fn send(
        &mut self,
        candidate: &Candidate,
        event: i64,
        kind: NoticeKind,
        opening_included: bool,
        group: Option<GroupRef>,
    ) {
        self.send_as(candidate, event, kind, (opening_included, false), group);
    }

    fn send_as(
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

    /// Closes groups whose members are over, if no notification of the end waits.
    fn close(&mut self) {
        let tells = |group: &Group| {
            let mut members =
                self.input.candidates.iter().filter(|one| one.group == Some(group.id));
            members.any(|one| match one.incident_id == group.lead {
                true => !one.waiting.is_empty(),
                false => group.quiet && tells_end_quietly(one),
            })
        };
        let over = self.input.groups.iter().filter(|group| !self.goes_on(group) && !tells(group));
        let over: Vec<Uuid> = over.map(|group| group.id).collect();
        self.plan.closes.extend(over);
    }
}

/// Whether the end of `candidate` waits, but no notification that its quorum was reached.
fn tells_end_quietly(candidate: &Candidate) -> bool {
    let waits = |kind, quiet: bool| {
        let mut waiting = candidate.waiting.iter();
        waiting.any(move |waiting| waiting.kind == kind && (quiet || !waiting.quiet))
    };
    candidate.resolved && waits(NoticeKind::Resolved, true) && !waits(NoticeKind::Opened, false)
}

fn monitors(count: usize) -> String {
    if count == 1 { "1 monitor".to_owned() } else { format!("{count} monitors") }
}

fn events(candidate: &Candidate) -> Vec<i64> {
    candidate.waiting.iter().map(|waiting| waiting.event_number).collect()
}
