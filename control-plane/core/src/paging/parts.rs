//! Splits a large plan across several transactions, because ingest blocks on the monitors that a
//! transaction locks.
//!
//! Most decisions in a large outage affect a single incident, which joins an open group, changes
//! within its group or stays suppressed. These decisions are deferred to later batches. A new group
//! is never split, and a monitor is never separated from its dependants.

use super::stage::end_waits;
use super::{Candidate, GroupRef, Input, Plan, SuppressionReason};
use crate::ids::{GroupId, IncidentId};
use crate::notification::NoticeKind;
use crate::subject::SubjectKind;
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// The incidents that are excluded from the first transaction of a paging round.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct LaterParts {
    /// The incident IDs for each subsequent transaction.
    pub parts: Vec<BTreeSet<IncidentId>>,
    /// The incidents in all batches, plus resolved incidents whose recovery notification isn't due
    /// yet.
    pub left_out: BTreeSet<IncidentId>,
}

impl LaterParts {
    /// Splits the plan into batches of at most `batch_size` incidents.
    ///
    /// If there are no more than `batch_size` incidents in total, they stay in the first
    /// transaction. A group that fits in one batch is kept together, so that it produces a single
    /// message.
    pub fn new(input: &Input, plan: &Plan, size: usize, now: Timestamp) -> Self {
        let parents = input.candidates.iter().flat_map(|it| &it.parents);
        let parents: BTreeSet<&str> = parents.map(|parent| parent.name.as_str()).collect();
        let is_independent = |it: &&Candidate| {
            it.subject == SubjectKind::Monitor
                && it.parents.is_empty()
                && !parents.contains(it.name.as_str())
                && !it.is_degraded()
        };
        let independent: BTreeMap<IncidentId, &Candidate> =
            input.candidates.iter().filter(is_independent).map(|it| (it.incident_id, it)).collect();

        let mut by_group = by_group(plan, &independent);
        if by_group.values().map(Vec::len).sum::<usize>() <= size {
            by_group.clear();
        }

        let mut parts: Vec<BTreeSet<IncidentId>> = Vec::new();
        for some in by_group.values().flat_map(|incidents| incidents.chunks(size)) {
            match parts.last_mut().filter(|part| part.len() + some.len() <= size) {
                Some(part) => part.extend(some),
                None => parts.push(some.iter().copied().collect()),
            }
        }

        let resting = independent.values().filter(|it| it.resolved && end_waits(it, now));
        let resting = resting.map(|it| it.incident_id);
        Self { left_out: parts.iter().flatten().copied().chain(resting).collect(), parts }
    }

    /// Returns the input and plan for the first transaction. A group stays open if any of its
    /// incidents is excluded.
    pub fn first(&self, mut input: Input, now: Timestamp) -> (Input, Plan) {
        let left_out =
            input.candidates.extract_if(.., |it| self.left_out.contains(&it.incident_id));
        let open: BTreeSet<GroupId> = left_out.filter_map(|it| it.group).collect();
        let mut plan = super::plan(&input, now);
        plan.closes.retain(|group| !open.contains(group));
        (input, plan)
    }
}

/// Returns the incidents whose decisions affect no other decision, keyed by the group that they are
/// in or are joining.
fn by_group(
    plan: &Plan,
    independent: &BTreeMap<IncidentId, &Candidate>,
) -> BTreeMap<Option<GroupId>, Vec<IncidentId>> {
    let mut groups = BTreeMap::new();
    let news = plan.sends.iter().filter(|it| it.kind != NoticeKind::Opened && !it.opening_included);
    for id in news.map(|it| it.incident_id).chain(plan.folds.iter().map(|it| it.incident_id)) {
        groups.extend(independent.get(&id).and_then(|it| Some((id, Some(it.group?)))));
    }

    for suppressed in plan.suppressions.iter().filter(|it| it.reason != SuppressionReason::Group) {
        let candidate = independent.get(&suppressed.incident_id);
        groups.extend(candidate.map(|it| (it.incident_id, it.group)));
    }

    for join in &plan.joins {
        if let GroupRef::Known(group) = join.group
            && independent.get(&join.incident_id).is_some_and(|it| !it.resolved)
        {
            groups.insert(join.incident_id, Some(group));
        }
    }

    let mut found: BTreeMap<Option<GroupId>, Vec<IncidentId>> = BTreeMap::new();
    for (incident_id, group) in groups {
        found.entry(group).or_default().push(incident_id);
    }
    found
}
