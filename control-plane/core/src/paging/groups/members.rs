//! Plans new groups, their new members, and the announcements of incidents without a group.

use super::{Planner, events};
use crate::correlation::Verdict;
use crate::ids::IncidentId;
use crate::notification::NoticeKind;
use crate::paging::cause::{self, Cause, CauseKind};
use crate::paging::stage::Stage;
use crate::paging::{Candidate, Form, GroupRef, Join};
use std::collections::{BTreeMap, BTreeSet};

impl Planner<'_> {
    pub(super) fn form(&mut self, cause: &Cause, members: &[usize], quiet: bool) {
        let all = || members.iter().map(|position| (*position, &self.input.candidates[*position]));
        // Choose the lead: prefer a member that was already announced, then the first member that
        // is still failing.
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
            self.send(lead, event, kind, (over, quiet), Some(group));
        }

        // Skip members that were announced individually, because they keep their own alerts.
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

    pub(super) fn opens_unresolved(&self, position: usize) -> bool {
        use Stage::{Opens, OpensSoon, WarnsSoon};
        matches!(self.stages[position], Opens { over: false, .. } | OpensSoon | WarnsSoon)
    }

    pub(super) fn join(&mut self, candidate: &Candidate, group: GroupRef) {
        self.plan.joins.push(Join {
            incident_id: candidate.incident_id,
            group,
            events: events(candidate),
            suppressed: false,
        });
    }

    /// Lists a candidate that is suppressed by `parent` in the parent's group.
    ///
    /// Low-priority groups are skipped, because the parent leaves such a group when its failure
    /// reaches the quorum.
    pub(super) fn list(&mut self, candidate: &Candidate, parent: Option<&str>) {
        let parent = parent.and_then(|name| self.graph.get(name));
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

    /// Announces a candidate that has no common cause, listing any suppressed dependants with it.
    pub(super) fn alone(&mut self, position: usize, quiet: bool) {
        let candidate = &self.input.candidates[position];
        let Stage::Opens { event, over, .. } = self.stages[position] else { return };
        let kind = if over { NoticeKind::Resolved } else { NoticeKind::Opened };

        let suppressed = if over { Vec::new() } else { self.suppressed_by(&[position]) };
        let group = (!suppressed.is_empty()).then_some(GroupRef::LedBy(candidate.incident_id));
        if !suppressed.is_empty() {
            let cause = Cause::new(CauseKind::Parent, &candidate.name);
            self.plan.forms.push(Form {
                summary: cause.with_dependants(suppressed.len()),
                cause,
                lead: candidate.incident_id,
                members: Vec::new(),
                suppressed,
                quiet,
            });
        }

        self.send(candidate, event, kind, (over, quiet), group);
    }

    /// Returns the ungrouped incidents that are suppressed, directly or transitively, because one
    /// of `members` is down.
    fn suppressed_by(&self, members: &[usize]) -> Vec<IncidentId> {
        let mut children: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (position, stage) in self.stages.iter().enumerate() {
            let candidate = &self.input.candidates[position];
            let parent = match stage {
                _ if candidate.group.is_some() => None,
                Stage::Suppressed { down, .. } => *down,
                // The candidate has only just failed, so its own announcement isn't due yet.
                Stage::Rests if candidate.verdict == Verdict::Down && !candidate.paged => {
                    let open = Some(candidate).filter(|it| !it.resolved);
                    open.and_then(|it| self.graph.suppression_of(it, self.now)?.down)
                }
                _ => None,
            };
            if let Some(parent) = parent {
                children.entry(parent).or_default().push(position);
            }
        }

        let (mut next, mut found) = (members.to_vec(), BTreeSet::new());
        while let Some(position) = next.pop() {
            let name = self.input.candidates[position].name.as_str();
            let own = children.remove(name).unwrap_or_default();
            found.extend(&own);
            next.extend(own);
        }

        found
            .into_iter()
            .map(|position: usize| self.input.candidates[position].incident_id)
            .collect()
    }
}
