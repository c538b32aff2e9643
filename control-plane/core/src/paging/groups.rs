//! Plans the groups and notifications of all incidents.

use super::cause::{self, Cause, CauseKind, clusters, together};
use super::parents::Graph;
use super::stage::{COLLECTED, QUORUM_ENDED, Stage, is_known_down, stage, widening};
use super::warnings::{GATHERS, Warnings};
use super::{
    Candidate, Fold, Form, GROUP_UPDATE_MS, Group, GroupRef, Input, Join, Plan, Send,
    SuppressedIntents, SuppressionReason,
};
use crate::correlation::Scope;
use crate::notification::NoticeKind;
use crate::severity::Severity;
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
        let (mut loud, mut quiet, mut ends) = (Vec::new(), Vec::new(), Vec::new());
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
                Stage::Opens { quiet: false, .. } => loud.push(position),
            }
        }
        let (late, loud): (Vec<usize>, Vec<usize>) =
            loud.into_iter().partition(|position| self.input.candidates[*position].found_late);
        self.open_by_severity(loud, false);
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

    fn widens(&mut self, candidate: &Candidate, event: i64) {
        let group = self.group_of(candidate).filter(|group| !group.quiet);
        if group.is_some_and(|group| !self.is_news_for(candidate, group)) {
            return self.fold(candidate, "people were notified of its group before");
        }
        let group = group.map(|group| GroupRef::Known(group.id));
        self.send(candidate, event, NoticeKind::Widened, false, group);
    }

    /// The members of a group share their certificate, so the lead warns for all of them.
    fn warns_again(&mut self, candidate: &Candidate, event: i64) {
        let group = self.group_of(candidate);
        let is_lead = group.is_some_and(|group| group.lead == candidate.incident_id);
        if !is_lead && group.is_some_and(|group| group.is_lead_open) {
            return self.fold(candidate, "people are notified with its group");
        }
        let group = group.filter(|_| is_lead).map(|group| GroupRef::Known(group.id));
        self.send_as(candidate, event, NoticeKind::Widened, (false, true), group);
    }

    /// Whether people are notified that a member of a group widens. They are if it is the lead, if
    /// it is the first member that fails everywhere, or if no other member is known to be down.
    fn is_news_for(&self, candidate: &Candidate, group: &Group) -> bool {
        if group.lead == candidate.incident_id {
            return true;
        }
        let order = |one: &Candidate| (one.incident_id != group.lead, widening(one));
        let says = |one: &Candidate, stage: &Stage<'_>| {
            matches!(stage, Stage::Widens { .. }) && order(one) < order(candidate)
        };
        let others = || {
            let all = self.input.candidates.iter().zip(&self.stages);
            all.filter(|(one, _)| {
                one.group == Some(group.id) && one.incident_id != candidate.incident_id
            })
        };
        let global = |one: &Candidate| one.scope == Scope::Global;
        let first = global(candidate)
            && !group.notified_global
            && !others().any(|(one, stage)| global(one) && says(one, stage));
        first || !others().any(|(one, stage)| is_known_down(one) || says(one, stage))
    }

    fn ends(&mut self, candidate: &Candidate, event: i64, quiet: bool) {
        let Some(group) = self.group_of(candidate) else {
            return self.send_as(candidate, event, NoticeKind::Resolved, (false, quiet), None);
        };
        // People who were notified of it outside its low-priority group are notified of its end
        // separately.
        if group.quiet && !quiet {
            return self.send(candidate, event, NoticeKind::Resolved, false, None);
        }
        if group.lead != candidate.incident_id {
            // People who were notified of this incident alone wait for its own end, not for the end
            // of a group that it joined later.
            if candidate.notified_alone {
                return self.send_as(candidate, event, NoticeKind::Resolved, (false, quiet), None);
            }
            if !self.stands_in(candidate, group) {
                return self.fold(candidate, "reported when its whole group is over");
            }
        }
        if self.goes_on(group) {
            let until = self.now.saturating_add(GROUP_RECHECK_MS);
            let why = "others of its group still fail".to_owned();
            return self.suppress(candidate, until, (SuppressionReason::Group, why));
        }
        self.plan.closes.push(group.id);
        let known = Some(GroupRef::Known(group.id));
        self.send_as(candidate, event, NoticeKind::Resolved, (false, quiet), known);
    }

    fn goes_on(&self, group: &Group) -> bool {
        group.unresolved > 0 || self.grown.contains(&group.id)
    }

    /// Whether `candidate`, which is over, waits to report the end of its group instead of the
    /// lead. The lead of a low-priority group leaves it when it reaches its quorum. Then the first
    /// other member that is over takes its place.
    fn stands_in(&self, candidate: &Candidate, group: &Group) -> bool {
        let mut others = self.input.candidates.iter().filter(|other| {
            let first = !other.notified_alone && other.incident_id < candidate.incident_id;
            other.group == Some(group.id) && (first || other.incident_id == group.lead)
        });
        group.quiet && !others.any(tells_end_quietly)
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

    /// Lets warnings wait that others may follow. Returns the rest.
    fn gather(&mut self, mut ready: Vec<usize>) -> Vec<usize> {
        if ready.is_empty() {
            return ready;
        }
        let (input, warnings) = (self.input, Warnings::new(self.input));
        ready.retain(|position| {
            let candidate = &input.candidates[*position];
            let group = self.open_group_for(candidate, true);
            let joins = group.is_some_and(|group| candidate.group != Some(group.id));
            let Some(until) = warnings.wait_of(candidate, self.now).filter(|_| !joins) else {
                return true;
            };
            self.suppress(candidate, until, (SuppressionReason::Group, GATHERS.to_owned()));
            false
        });
        ready
    }

    /// An alert keeps the severity with which it opened, so a group has only one.
    fn open_by_severity(&mut self, ready: Vec<usize>, quiet: bool) {
        let mut by_severity: BTreeMap<Option<Severity>, Vec<usize>> = BTreeMap::new();
        for position in ready {
            by_severity.entry(self.input.candidates[position].severity).or_default().push(position);
        }
        for (severity, ready) in by_severity {
            self.open(&ready, severity, quiet);
        }
    }

    /// Notifies people of the beginning of the candidates at `ready`, in groups if they share a
    /// cause.
    fn open(&mut self, ready: &[usize], severity: Option<Severity>, quiet: bool) {
        let mut pool = Vec::new();
        for position in ready {
            let candidate = &self.input.candidates[*position];
            // People who were notified of it alone are notified of its end alone.
            if candidate.notified_alone
                && matches!(self.stages[*position], Stage::Opens { over: true, .. })
            {
                self.alone(*position, quiet);
                continue;
            }
            let group = self.open_group_for(candidate, quiet);
            let group = group.filter(|group| candidate.group != Some(group.id));
            let is_over = matches!(self.stages[*position], Stage::Opens { over: true, .. });
            let can_wait =
                |it: &&Group| !is_over && it.unresolved > 0 && !candidate.has_idle_channel;
            let notified_at = group.filter(can_wait).and_then(|group| group.notified_at);
            if let Some(until) = self.next_update(notified_at) {
                self.suppress_until_update(candidate, until);
                continue;
            }
            // It was only listed in its group, or the group had low priority. It needs a
            // notification of its own, so it leaves that group.
            if self.group_of(candidate).is_some() {
                self.plan.leaves.push(candidate.incident_id);
            }
            self.grown.extend(group.filter(|_| !is_over).map(|group| group.id));
            match group {
                Some(group) => self.join(candidate, GroupRef::Known(group.id)),
                None => pool.push(*position),
            }
        }
        let ready: BTreeSet<usize> = pool.iter().copied().collect();
        if ready.is_empty() {
            return;
        }
        pool.extend(
            self.company(quiet).filter(|it| self.input.candidates[*it].severity == severity),
        );
        let mut grouped = BTreeSet::new();
        for cluster in clusters(self.input, &pool) {
            let opening = cluster.members.iter().filter(|member| ready.contains(member));
            let opening: Vec<usize> = opening.copied().collect();
            if opening.is_empty() {
                continue;
            }
            grouped.extend(cluster.members.iter().copied());
            let members = cluster.members.iter().map(|position| &self.input.candidates[*position]);
            // A low-priority notification does not say that they are down, so it does not count.
            let notified_at =
                members.filter(|one| one.paged).filter_map(|one| one.notified_at).max();
            let can_wait = opening.iter().all(|position| {
                self.opens_unresolved(*position)
                    && !self.input.candidates[*position].has_idle_channel
            });
            match self.next_update(notified_at.filter(|_| can_wait)) {
                Some(until) => opening
                    .iter()
                    .for_each(|it| self.suppress_until_update(&self.input.candidates[*it], until)),
                None => self.form(&cluster.cause, &cluster.members, quiet),
            }
        }
        for position in ready.difference(&grouped) {
            self.alone(*position, quiet);
        }
    }

    /// Outages that were found late are grouped only with each other. The notification of a present
    /// group could not say that they are over.
    fn open_late(&mut self, mut late: Vec<usize>) {
        for cluster in clusters(self.input, &late) {
            self.form(&cluster.cause, &cluster.members, false);
            let members: BTreeSet<&usize> = cluster.members.iter().collect();
            late.retain(|position| !members.contains(position));
        }
        late.into_iter().for_each(|position| self.alone(position, false));
    }

    /// An open group with a cause of `candidate` that began at about the same time.
    fn open_group_for(&self, candidate: &Candidate, quiet: bool) -> Option<&'a Group> {
        let causes = cause::causes(candidate);
        let ends = |group: &Group| {
            let mut lead = self.input.candidates.iter().zip(&self.stages);
            (candidate.resolved || candidate.is_collected)
                && lead.any(|(one, stage)| {
                    one.incident_id == group.lead && matches!(stage, Stage::Ends { .. })
                })
        };
        let start = (candidate.started_at, candidate.interval_ms);
        let mut groups = self.input.groups.iter().filter(|group| {
            // A group has either low priority or not, because the two notify different people and
            // end at different times.
            group.quiet == quiet
                && group.severity.is_none_or(|severity| Some(severity) == candidate.severity)
                && (group.unresolved > 0 || ends(group))
                && causes.contains(&group.cause)
                && !self.is_led_by_its_cause(group)
                && (group.cause.kind == CauseKind::Upgrade
                    || together(start, (group.newest_started_at, group.interval_ms)))
        });
        groups.next()
    }

    /// Until when late members are collected for one notification. `told_at`: when the newest one
    /// was made.
    fn next_update(&self, notified_at: Option<i64>) -> Option<i64> {
        // A time in the future comes from before the clock was set back.
        let notified_at = notified_at.filter(|at| *at <= self.now)?;
        Some(notified_at.saturating_add(GROUP_UPDATE_MS)).filter(|until| *until > self.now)
    }

    fn suppress_until_update(&mut self, candidate: &Candidate, until: i64) {
        let why = COLLECTED.to_owned();
        self.suppress(candidate, until, (SuppressionReason::Group, why));
    }

    /// Whether the group has a parent as its lead, and the monitors that wait because of it. If a
    /// monitor still fails when the parent is up again, people are notified of it separately.
    fn is_led_by_its_cause(&self, group: &Group) -> bool {
        let mut lead = self.input.candidates.iter().filter(|one| one.incident_id == group.lead);
        group.cause.kind == CauseKind::Parent
            && lead.next().is_none_or(|lead| lead.name == group.cause.value)
    }

    /// Other failing incidents that may share a cause: those that people were notified of alone,
    /// and those that open soon.
    fn company(&self, quiet: bool) -> impl Iterator<Item = usize> + use<'_, 'a> {
        let candidates = self.input.candidates.iter().enumerate();
        let alone = candidates.filter(move |(position, candidate)| {
            let notified = candidate.paged && !candidate.resolved && candidate.waiting.is_empty();
            let soon = self.stages[*position] == Stage::OpensSoon;
            let free = self.group_of(candidate).is_none_or(|group| group.quiet);
            match quiet {
                true => self.stages[*position] == Stage::WarnsSoon,
                false => (notified || soon) && free,
            }
        });
        alone.map(|(position, _)| position)
    }

    fn form(&mut self, cause: &Cause, members: &[usize], quiet: bool) {
        let all = || members.iter().map(|position| (*position, &self.input.candidates[*position]));
        // A member that people were notified of leads. Otherwise the first member that still fails
        // leads.
        let notified = all().find(|(_, one)| one.paged);
        let failing = all().find(|(position, _)| self.opens_unresolved(*position));
        let Some((lead_position, lead)) = notified.or(failing).or_else(|| all().next()) else {
            return;
        };
        let over = notified.is_none() && failing.is_none();
        let group = GroupRef::LedBy(lead.incident_id);
        if notified.is_none() {
            let event = match self.stages[lead_position] {
                Stage::Opens { event, .. } => event,
                _ => lead.waiting.first().map_or(0, |waiting| waiting.event_number),
            };
            let kind = if over { NoticeKind::Resolved } else { NoticeKind::Opened };
            self.send_as(lead, event, kind, (over, quiet), Some(group));
        }
        // People who were notified of a member alone are notified of its end alone.
        let others = all().filter(|(position, one)| *position != lead_position && !one.paged);
        let others: Vec<&Candidate> = others.map(|(_, one)| one).collect();
        let suppressed = self.suppressed_by(members);
        self.plan.forms.push(Form {
            cause: cause.clone(),
            lead: lead.incident_id,
            members: others.iter().map(|member| member.incident_id).collect(),
            summary: cause.sentence(
                members.len(),
                cause::shared_verdict(quiet, all().all(|(_, one)| one.is_degraded())),
            ),
            suppressed,
            quiet,
        });
        for member in others {
            self.join(member, group);
        }
    }

    fn opens_unresolved(&self, position: usize) -> bool {
        use Stage::{Opens, OpensSoon, WarnsSoon};
        matches!(self.stages[position], Opens { over: false, .. } | OpensSoon | WarnsSoon)
    }

    fn join(&mut self, candidate: &Candidate, group: GroupRef) {
        self.plan.joins.push(Join {
            incident_id: candidate.incident_id,
            group,
            events: events(candidate),
            suppressed: false,
        });
    }

    /// Lists a candidate that waits because of `parent` in the parent's group. A low-priority group
    /// does not count, because the parent leaves it when it reaches its quorum.
    fn list(&mut self, candidate: &Candidate, parent: Option<&str>) {
        let mut all = self.input.candidates.iter();
        let parent = parent.and_then(|name| all.find(|other| other.name == name));
        let group = parent.and_then(|parent| self.group_of(parent));
        if let Some(group) = group.filter(|group| !group.quiet && candidate.group.is_none()) {
            self.plan.joins.push(Join {
                incident_id: candidate.incident_id,
                group: GroupRef::Known(group.id),
                events: Vec::new(),
                suppressed: true,
            });
        }
    }

    /// Notifies people of a candidate without a common cause. What depends on it is listed with it.
    fn alone(&mut self, position: usize, quiet: bool) {
        let candidate = &self.input.candidates[position];
        let Stage::Opens { event, over, .. } = self.stages[position] else { return };
        let kind = if over { NoticeKind::Resolved } else { NoticeKind::Opened };
        let suppressed = if over { Vec::new() } else { self.suppressed_by(&[position]) };
        let group = (!suppressed.is_empty()).then_some(GroupRef::LedBy(candidate.incident_id));
        if !suppressed.is_empty() {
            let cause = Cause::new(CauseKind::Parent, &candidate.name);
            self.plan.forms.push(Form {
                summary: format!(
                    "{} is down, and with it {} that depend{} on it",
                    candidate.name,
                    monitors(suppressed.len()),
                    if suppressed.len() == 1 { "s" } else { "" }
                ),
                cause,
                lead: candidate.incident_id,
                members: Vec::new(),
                suppressed,
                quiet,
            });
        }
        self.send_as(candidate, event, kind, (over, quiet), group);
    }

    /// Incidents without a group that wait because one of `members` is down.
    fn suppressed_by(&self, members: &[usize]) -> Vec<Uuid> {
        let names: BTreeSet<&str> =
            members.iter().map(|member| self.input.candidates[*member].name.as_str()).collect();
        let candidates = self.input.candidates.iter().zip(&self.stages);
        let suppressed = candidates.filter(|(candidate, stage)| {
            let by = match stage {
                Stage::Suppressed { down: Some(parent), .. } => names.contains(parent),
                _ => false,
            };
            by && candidate.group.is_none()
        });
        suppressed.map(|(candidate, _)| candidate.incident_id).collect()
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
