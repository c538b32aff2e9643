//! Plans which groups to create, which incidents to add to them, and the notifications for
//! ungrouped incidents.

use super::cause::{self, Cause, CauseKind};
use super::planner::{Planner, pending_event_numbers};
use crate::correlation::Verdict;
use crate::ids::IncidentId;
use crate::notification::NoticeKind;
use crate::paging::step::Step;
use crate::paging::{Candidate, GroupJoin, GroupRef, PendingNotification, PlannedGroup};
use std::collections::{BTreeMap, BTreeSet};

impl Planner<'_> {
    pub(super) fn create_group(&mut self, cause: &Cause, members: &[usize], low_priority: bool) {
        let candidates =
            || members.iter().map(|position| (*position, &self.input.candidates[*position]));
        // Choose the group's primary incident. Prefer one that users already know about, and
        // otherwise take the first that is still failing.
        let is_notified = |member: &Candidate| member.paged || member.is_sent_certificate_warning();
        let notified_member = candidates().find(|(_, member)| is_notified(member));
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
                Step::Announce(alert) => alert.event_number,
                _ => lead.pending.first().map_or(0, |notification| notification.event_number),
            };
            let kind = if all_resolved { NoticeKind::Resolved } else { NoticeKind::Opened };
            self.plan_notification(lead, event, kind, all_resolved, low_priority, Some(group));
        }

        // Skip incidents that have already had their own notification, because they keep their
        // separate alerts.
        let other_members = candidates()
            .filter(|(position, member)| *position != lead_position && !is_notified(member));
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
                    candidates().all(|(_, member)| member.has_no_data()),
                ),
                candidates().any(|(_, member)| !member.attributes.are_regions_unverified),
            ),
            suppressed: dependant_ids,
            similar_alerts: Vec::new(),
            is_low_priority: low_priority,
        });

        for member in other_members {
            self.add_to_group(member, group);
        }
    }

    pub(super) fn is_unannounced_failure(&self, position: usize) -> bool {
        match self.steps[position] {
            Step::Announce(alert) => alert.kind == NoticeKind::Opened,
            Step::OutagePending | Step::WarningPending => true,
            _ => false,
        }
    }

    pub(super) fn add_to_group(&mut self, candidate: &Candidate, group: GroupRef) {
        self.plan.joins.push(GroupJoin {
            incident_id: candidate.incident_id,
            group,
            events: pending_event_numbers(candidate),
            suppressed: false,
        });
    }

    /// Adds an incident to the same group as the failing dependency that suppresses its
    /// notifications.
    ///
    /// Does nothing if that group is low-priority. The parent will leave such a group once it fails
    /// in enough regions to count as down.
    pub(super) fn list_in_parent_group(&mut self, candidate: &Candidate) {
        let group_id = candidate.down_parent(self.now).and_then(|parent| parent.group);
        let group = group_id.and_then(|id| self.groups.get(&id));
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

    /// Plans a notification for an incident that shares no cause with others. The notification also
    /// lists any incidents that are suppressed because they depend on this one.
    pub(super) fn announce_individually(&mut self, position: usize, low_priority: bool) {
        let candidate = &self.input.candidates[position];
        let Step::Announce(PendingNotification { event_number, kind, .. }) = self.steps[position]
        else {
            return;
        };
        let resolved = kind == NoticeKind::Resolved;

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
                similar_alerts: Vec::new(),
                suppressed: dependant_ids,
                is_low_priority: low_priority,
            });
        }

        self.plan_notification(candidate, event_number, kind, resolved, low_priority, group);
    }

    /// Returns the incidents that are suppressed because they depend, directly or indirectly, on
    /// one of `members`. Incidents that already have a group are excluded.
    fn suppressed_dependants(&self, members: &[usize]) -> Vec<IncidentId> {
        let mut children: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (position, candidate) in self.input.candidates.iter().enumerate() {
            // If the monitor has only just failed, its own notification isn't due yet.
            let is_waiting = matches!(self.steps[position], Step::Wait(_))
                || (self.steps[position] == Step::Idle && candidate.verdict == Verdict::Down);
            if is_waiting
                && !candidate.resolved
                && candidate.group.is_none()
                && let Some(parent) = candidate.down_parent(self.now)
            {
                children.entry(&parent.name).or_default().push(position);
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
