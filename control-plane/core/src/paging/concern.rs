//! Selects the subset of the planner's input that is stored as evidence for one decision.
//!
//! The evidence contains only related incidents rather than the whole organisation. Incidents are
//! related, transitively, if they share a possible cause or one depends on the other. Running
//! [`super::plan`] on the subset reproduces the decision (see [`Plan::includes`]), unless the
//! subset was truncated.
//!
//! The evidence for a member of a large new group doesn't list every other member. The minimum
//! needed to form the group is enough to justify the membership (see
//! [`EvidenceSelector::select_for_member`]).

use super::cause::{self, together};
use super::{Candidate, Cause, Fold, Form, GroupRef, Input, Join, Plan, Send, SuppressedIntents};
use crate::ids::IncidentId;
use crate::time::Timestamp;
use crate::words::words;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Specifies which related incidents to include in the evidence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// Only the monitors that the incident depends on. Sufficient when the notification is delayed
    /// or dropped.
    Parents,
    /// Parents, dependants and incidents that share a possible cause. Required when a notification
    /// is sent.
    Causes,
}

/// The reason that a notification is delayed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum SuppressionReason {
    Silence,
    Maintenance,
    /// The monitor depends on another monitor that is down.
    Parent,
    /// The results from the monitor's regions are stale.
    Votes,
    /// More incidents with the same cause may open soon.
    Group,
    /// The incident hasn't yet lasted for the monitor's `notify_after` duration.
    NotifyAfter,
}
words!(
    SuppressionReason,
    "reason to suppress a notification",
    Silence = "silence",
    Maintenance = "maintenance",
    Parent = "parent",
    Votes = "votes",
    Group = "group",
    NotifyAfter = "notify_after"
);

/// Indexes the planner's input so that related candidates can be found quickly.
#[derive(Debug)]
pub struct EvidenceSelector<'a> {
    input: &'a Input,
    by_incident: BTreeMap<IncidentId, usize>,
    by_name: BTreeMap<&'a str, Vec<usize>>,
    by_cause: BTreeMap<Cause, Vec<usize>>,
    /// Indices of dependent candidates, keyed by the parent monitor's name.
    children: BTreeMap<&'a str, Vec<usize>>,
}

/// The incidents that failed together when a group was formed.
#[derive(Debug)]
pub struct GroupEvidence {
    cause: Cause,
    /// Candidate indices, sorted by start time.
    all: Vec<usize>,
    /// The indices in `members`, as a set.
    known: BTreeSet<usize>,
    /// The lead and the minimum set of members needed to form the group.
    core: BTreeSet<usize>,
}

impl<'a> EvidenceSelector<'a> {
    /// Builds the indices for `input`.
    pub fn new(input: &'a Input) -> Self {
        let mut by_cause: BTreeMap<Cause, Vec<usize>> = BTreeMap::new();
        let mut children: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        let all = || input.candidates.iter().enumerate();
        for (position, candidate) in all() {
            for cause in cause::causes(candidate) {
                by_cause.entry(cause).or_default().push(position);
            }
            for parent in &candidate.parents {
                children.entry(&parent.name).or_default().push(position);
            }
        }

        let mut by_name: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        all().for_each(|(position, one)| by_name.entry(&one.name).or_default().push(position));

        Self {
            input,
            by_incident: all().map(|(position, one)| (one.incident_id, position)).collect(),
            by_name,
            by_cause,
            children,
        }
    }

    /// Returns the input relevant to an incident, truncated to `limit` candidates, and the number
    /// of related candidates omitted.
    pub fn of(&self, incident_id: IncidentId, reach: Reach, limit: usize) -> (Input, usize) {
        let reached = self.reached(incident_id, reach);
        let left_out = reached.len().saturating_sub(limit);
        (self.part(reached.into_iter().take(limit).collect()), left_out)
    }

    /// Selects only the incident and its dependencies. All other candidates are counted as omitted.
    pub(super) fn alone(&self, incident_id: IncidentId, limit: usize) -> (Input, usize) {
        let (part, _) = self.of(incident_id, Reach::Parents, limit);
        let left_out = self.input.candidates.len() - part.candidates.len();
        (part, left_out)
    }

    /// Returns the incidents that were failing together when `new_group` was planned at `now`.
    pub fn company(&self, form: &Form, now: Timestamp) -> GroupEvidence {
        let ids: BTreeSet<IncidentId> = form.all().collect();
        let shared = self.by_cause.get(&form.cause).map(Vec::as_slice).unwrap_or_default();
        let candidate = |position: &usize| &self.input.candidates[*position];
        let notified = |one: &Candidate| one.paged && !one.resolved && one.waiting.is_empty();

        let mut all: Vec<usize> = shared.to_vec();
        all.retain(|position| {
            ids.contains(&candidate(position).incident_id) || notified(candidate(position))
        });
        all.sort_by_key(|position| {
            (candidate(position).started_at, candidate(position).incident_id)
        });

        let start =
            |position: &usize| (candidate(position).started_at, candidate(position).interval_ms);
        let first = all.iter().find(|one| ids.contains(&candidate(one).incident_id)).map(start);
        all.retain(|one| first.is_some_and(|first| together(first, start(one))));

        let due = |position: &&usize| {
            candidate(position).waiting.iter().any(|waiting| waiting.due_at <= now)
        };
        let lead = self.by_incident.get(&form.lead);
        let least = all.iter().take(form.cause.least());
        GroupEvidence {
            cause: form.cause.clone(),
            core: least.chain(all.iter().find(due)).chain(lead).copied().collect(),
            known: all.iter().copied().collect(),
            all,
        }
    }

    /// Returns the input that justifies an incident's membership of a new group, and the number of
    /// members omitted.
    ///
    /// The input contains the incident, its dependencies, the members required to form the group,
    /// and further members up to `limit`.
    pub fn of_member(
        &self,
        incident_id: IncidentId,
        company: &GroupEvidence,
        limit: usize,
    ) -> (Input, usize) {
        let alone: BTreeSet<usize> =
            self.reached(incident_id, Reach::Parents).into_iter().collect();
        let mut kept = &alone | &company.core;
        let more = company.all.iter().take(limit.saturating_sub(kept.len()));
        kept.extend(more);
        let left_out = company.known.len() - kept.intersection(&company.known).count();

        let mut part = self.part(kept);
        if let Some(count) = part.population.get_mut(&company.cause) {
            // A cause is likely if half of the monitors that share it are failing. Omit one healthy
            // monitor for each omitted member, so that this test gives the same result.
            let both = u32::try_from(left_out).unwrap_or(u32::MAX).saturating_mul(2);
            *count = count.saturating_sub(both);
        }
        (part, left_out)
    }

    fn part(&self, kept: BTreeSet<usize>) -> Input {
        let candidates: Vec<_> =
            kept.iter().map(|position| self.input.candidates[*position].clone()).collect();
        let causes: BTreeSet<_> = candidates.iter().flat_map(cause::causes).collect();
        let groups = self.input.groups.iter().filter(|group| {
            causes.contains(&group.cause)
                || candidates.iter().any(|candidate| candidate.group == Some(group.id))
        });
        let counted = self.input.population.iter().filter(|(cause, _)| causes.contains(cause));

        Input {
            groups: groups.cloned().collect(),
            population: counted.map(|(cause, count)| (cause.clone(), *count)).collect(),
            candidates,
        }
    }

    /// Returns the indices of related incidents in breadth-first order.
    fn reached(&self, incident_id: IncidentId, reach: Reach) -> Vec<usize> {
        let mut queue: VecDeque<usize> =
            self.by_incident.get(&incident_id).copied().into_iter().collect();
        let mut seen: BTreeSet<usize> = queue.iter().copied().collect();
        let mut walked: BTreeSet<Cause> = BTreeSet::new();
        let mut order = Vec::new();

        while let Some(position) = queue.pop_front() {
            order.push(position);
            let candidate = &self.input.candidates[position];
            let parents = candidate.parents.iter();
            let parents = parents.filter_map(|parent| self.by_name.get(parent.name.as_str()));
            let mut near: Vec<usize> = parents.flatten().copied().collect();
            if reach == Reach::Causes {
                near.extend(self.children.get(candidate.name.as_str()).into_iter().flatten());
                // Visit each cause only once, to avoid quadratic work when a thousand incidents
                // share it. Skip causes with too few failures, or thousands of unrelated incidents
                // would each be stored with a hundred others.
                for cause in cause::causes(candidate) {
                    let shared = self.by_cause.get(&cause).map(Vec::as_slice).unwrap_or_default();
                    let is_likely = cause::is_likely_cause(self.input, &cause, shared.len());
                    if walked.insert(cause) && is_likely {
                        near.extend(shared);
                    }
                }
            }
            queue.extend(near.into_iter().filter(|position| seen.insert(*position)));
        }

        order
    }
}

impl Plan {
    /// Returns the subset of the plan that concerns one incident.
    pub fn about(&self, incident_id: IncidentId) -> Self {
        self.about_those(&|id| *id == incident_id)
    }

    /// Returns the subset of the plan that concerns the incidents matching `predicate`.
    pub fn about_those(&self, is: &dyn Fn(&IncidentId) -> bool) -> Self {
        fn only<T: Clone>(all: &[T], is: impl Fn(&T) -> bool) -> Vec<T> {
            all.iter().filter(|one| is(one)).cloned().collect()
        }

        Self {
            forms: only(&self.forms, |form| {
                is(&form.lead) || form.members.iter().chain(&form.suppressed).any(is)
            }),
            joins: only(&self.joins, |join| is(&join.incident_id)),
            sends: only(&self.sends, |send| is(&send.incident_id)),
            folds: only(&self.folds, |fold| is(&fold.incident_id)),
            suppressions: only(&self.suppressions, |suppression| is(&suppression.incident_id)),
            leaves: only(&self.leaves, is),
            closes: Vec::new(),
        }
    }

    /// Returns `true` if this plan contains every decision in `subset`, which comes from another
    /// plan.
    ///
    /// If the other plan's input was `truncated`, groups are compared only by their leads.
    pub fn has(&self, part: &Self, cut: bool) -> bool {
        fn all<T: PartialEq>(part: &[T], whole: &[T]) -> bool {
            part.iter().all(|one| whole.contains(one))
        }

        // Treat the suppressed dependants listed in each new group as joins too.
        let listed = self.forms.iter().flat_map(Form::lists);
        let joins: Vec<Join> = self.joins.iter().cloned().chain(listed).collect();
        let formed = |then: &Form| {
            let led = |now: &Form| cut && now.lead == then.lead && now.quiet == then.quiet;
            self.forms.iter().any(|now| now == then || led(now))
        };

        part.forms.iter().all(formed)
            && all(&part.joins, &joins)
            && part.sends.iter().all(|then| self.sends.iter().any(|now| now.is(then)))
            && part.folds.iter().all(|then| self.folds.iter().any(|now| now.is(then)))
            && part.suppressions.iter().all(|then| self.suppressions.iter().any(|now| now.is(then)))
            && all(&part.leaves, &self.leaves)
            && all(&part.closes, &self.closes)
    }
}

impl Send {
    /// Returns `true` if both describe the same announcement. The group is ignored, because older
    /// versions set it in more cases.
    fn is(&self, other: &Self) -> bool {
        let key = |one: &Self| (one.incident_id, one.event_number, one.kind, one.opening_included);
        key(self) == key(other) && self.quiet == other.quiet
    }
}

impl Fold {
    /// Returns `true` if both describe the same decision, ignoring the explanation text.
    fn is(&self, other: &Self) -> bool {
        (self.incident_id, &self.events) == (other.incident_id, &other.events)
    }
}

impl SuppressedIntents {
    /// Returns `true` if both describe the same suppression, ignoring the explanation text.
    fn is(&self, other: &Self) -> bool {
        let key = |one: &Self| (one.incident_id, one.until, one.reason);
        key(self) == key(other) && self.events == other.events
    }
}

impl Form {
    /// Returns the IDs of all members, including the lead.
    pub fn all(&self) -> impl Iterator<Item = IncidentId> {
        self.members.iter().copied().chain([self.lead])
    }

    /// Returns a join for each suppressed dependant, which is listed in the group without being
    /// announced.
    pub fn lists(&self) -> impl Iterator<Item = Join> {
        self.suppressed.iter().map(|suppressed| Join {
            incident_id: *suppressed,
            group: GroupRef::LedBy(self.lead),
            events: Vec::new(),
            suppressed: true,
        })
    }
}

impl SuppressionReason {
    /// Infers the reason from the explanation text, for legacy evidence that has no reason field.
    pub(super) fn of_older(why: &str) -> Self {
        // Released wording. Don't update these patterns when you reword a reason.
        match why {
            _ if why.starts_with("held by the silence") => Self::Silence,
            _ if why.starts_with("held by the maintenance") => Self::Maintenance,
            _ if why.starts_with("the votes") => Self::Votes,
            _ if why.starts_with("others of its group") => Self::Group,
            _ => Self::Parent,
        }
    }
}
