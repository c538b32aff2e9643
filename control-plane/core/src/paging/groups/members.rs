//! Plans new groups, their new members, and the announcements of incidents without a group.

use super::{Planner, pending_event_numbers};
use crate::correlation::Verdict;
use crate::ids::IncidentId;
use crate::notification::NoticeKind;
use crate::paging::cause::{self, Cause, CauseKind};
use crate::paging::stage::NotificationStep;
use crate::paging::{Candidate, GroupJoin, GroupRef, PlannedGroup};
use std::collections::{BTreeMap, BTreeSet};

impl Planner<'_> {
    pub(super) fn create_group(&mut self, cause: &Cause, members: &[usize], low_priority: bool) {
        let candidates =
            || members.iter().map(|position| (*position, &self.input.candidates[*position]));
        // Choose the group's primary incident: prefer an incident that was already announced, then
        // the first that is still failing.
        let notified_member = candidates().find(|(_, member)| member.paged);
        let failing_member =
            candidates().find(|(position, _)| self.is_unannounced_failure(*position));
        let Some((lead_position, lead)) =
            notified_member.or(failing_member).or_else(|| candidates().next())
        else {
            return;
        };

        let all_resolved = notified_member.is_none() && failing_member.is_none();
        let group = GroupRef::LedBy(lead.incident_id);
        if notified_member.is_none() {
            let event = match self.steps[lead_position] {
                NotificationStep::Announce { event_number, .. } => event_number,
                _ => lead.pending.first().map_or(0, |notification| notification.event_number),
            };
            let kind = if all_resolved { NoticeKind::Resolved } else { NoticeKind::Opened };
            self.plan_notification(lead, event, kind, all_resolved, low_priority, Some(group));
        }

        // Skip members that were announced individually, because they keep their own alerts.
        let other_members =
            candidates().filter(|(position, member)| *position != lead_position && !member.paged);
        let other_members: Vec<&Candidate> = other_members.map(|(_, member)| member).collect();
        let dependant_ids = self.suppressed_dependants(members);
        self.plan.new_groups.push(PlannedGroup {
            cause: cause.clone(),
            lead: lead.incident_id,
            members: other_members.iter().map(|member| member.incident_id).collect(),
            summary: cause.summary(
                members.len(),
                cause::group_verdict(
                    low_priority,
                    candidates().all(|(_, member)| member.is_degraded()),
                ),
            ),
            suppressed: dependant_ids,
            is_low_priority: low_priority,
        });

        for member in other_members {
            self.add_to_group(member, group);
        }
    }

    pub(super) fn is_unannounced_failure(&self, position: usize) -> bool {
        use NotificationStep::{Announce, OutagePending, WarningPending};
        matches!(
            self.steps[position],
            Announce { resolved: false, .. } | OutagePending | WarningPending
        )
    }

    pub(super) fn add_to_group(&mut self, candidate: &Candidate, group: GroupRef) {
        self.plan.joins.push(GroupJoin {
            incident_id: candidate.incident_id,
            group,
            events: pending_event_numbers(candidate),
            suppressed: false,
        });
    }

    /// Adds an incident to the group of `parent`, the monitor whose outage suppresses the
    /// incident's notifications.
    ///
    /// Low-priority groups are skipped, because the parent leaves such a group when its failure
    /// reaches the quorum.
    pub(super) fn list_in_parent_group(&mut self, candidate: &Candidate, parent: Option<&str>) {
        let parent = parent.and_then(|name| self.graph.get(name));
        let group = parent.and_then(|parent| self.current_group(parent));
        if let Some(group) =
            group.filter(|group| !group.is_low_priority && candidate.group.is_none())
        {
            self.plan.joins.push(GroupJoin {
                incident_id: candidate.incident_id,
                group: GroupRef::Existing(group.id),
                events: Vec::new(),
                suppressed: true,
            });
        }
    }

    /// Announces a candidate that has no common cause, listing any suppressed dependants with it.
    pub(super) fn announce_individually(&mut self, position: usize, low_priority: bool) {
        let candidate = &self.input.candidates[position];
        let NotificationStep::Announce { event_number, resolved, .. } = self.steps[position] else {
            return;
        };
        let kind = if resolved { NoticeKind::Resolved } else { NoticeKind::Opened };

        let dependant_ids =
            if resolved { Vec::new() } else { self.suppressed_dependants(&[position]) };
        let group = (!dependant_ids.is_empty()).then_some(GroupRef::LedBy(candidate.incident_id));
        if !dependant_ids.is_empty() {
            let cause = Cause::new(CauseKind::Parent, &candidate.name);
            self.plan.new_groups.push(PlannedGroup {
                summary: cause.describe_parent_outage(dependant_ids.len()),
                cause,
                lead: candidate.incident_id,
                members: Vec::new(),
                suppressed: dependant_ids,
                is_low_priority: low_priority,
            });
        }

        self.plan_notification(candidate, event_number, kind, resolved, low_priority, group);
    }

    /// Returns the ungrouped incidents that are suppressed, directly or transitively, because one
    /// of `members` is down.
    fn suppressed_dependants(&self, members: &[usize]) -> Vec<IncidentId> {
        let mut children: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (position, stage) in self.steps.iter().enumerate() {
            let candidate = &self.input.candidates[position];
            let parent = match stage {
                _ if candidate.group.is_some() => None,
                NotificationStep::Suppressed { down_parent, .. } => *down_parent,
                // The candidate has only just failed, so its own announcement isn't due yet.
                NotificationStep::Idle
                    if candidate.verdict == Verdict::Down && !candidate.paged =>
                {
                    let open_candidate = Some(candidate).filter(|candidate| !candidate.resolved);
                    open_candidate.and_then(|candidate| {
                        self.graph.find_suppression(candidate, self.now)?.down_parent
                    })
                }
                _ => None,
            };
            if let Some(parent) = parent {
                children.entry(parent).or_default().push(position);
            }
        }

        let mut stack = members.to_vec();
        let mut descendants = BTreeSet::new();
        while let Some(position) = stack.pop() {
            let name = self.input.candidates[position].name.as_str();
            let direct_children = children.remove(name).unwrap_or_default();
            descendants.extend(&direct_children);
            stack.extend(direct_children);
        }

        descendants
            .into_iter()
            .map(|position: usize| self.input.candidates[position].incident_id)
            .collect()
    }
}
