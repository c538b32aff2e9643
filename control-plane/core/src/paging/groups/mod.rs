//! Decides how to group incidents and which of them to notify users about.

mod last_resort;
mod members;
mod opening;

use super::fresh_check::{SuppressionPhase, wait_for_related_checks};
use super::parents::DependencyGraph;
use super::stage::{NotificationStep, is_due, next_step};
use super::{
    Candidate, DismissedNotifications, Group, GroupRef, Input, Plan, PlannedAnnouncement,
    SuppressedNotifications, SuppressionReason,
};
use crate::ids::{GroupId, IncidentId};
use crate::notification::NoticeKind;
use crate::paging::stored_reason::StoredReason;
use crate::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct Planner<'a> {
    input: &'a Input,
    now: Timestamp,
    graph: DependencyGraph<'a>,
    steps: Vec<NotificationStep<'a>>,
    groups: BTreeMap<GroupId, &'a Group>,
    /// IDs of the groups that gain a still-failing incident in this plan.
    extended_groups: BTreeSet<GroupId>,
    /// The outages that aren't grouped by their error, because a failed dependency explains them.
    dependency_outages: BTreeSet<IncidentId>,
    plan: Plan,
}

impl<'a> Planner<'a> {
    pub(super) fn new(input: &'a Input, now: Timestamp) -> Self {
        let graph = DependencyGraph::new(&input.candidates);
        let candidates = &input.candidates;
        let phases: Vec<SuppressionPhase> = candidates
            .iter()
            .map(|candidate| SuppressionPhase::current(candidate, &graph, now))
            .collect();
        let mut steps: Vec<NotificationStep<'a>> = candidates
            .iter()
            .zip(&phases)
            .map(|(candidate, phase)| next_step(candidate, *phase, &graph, now))
            .collect();
        wait_for_related_checks(candidates, &phases, &mut steps, now);

        let groups = input.groups.iter().map(|group| (group.id, group)).collect();
        Self {
            input,
            now,
            graph,
            steps,
            groups,
            extended_groups: BTreeSet::new(),
            dependency_outages: last_resort::find_dependency_outages(candidates),
            plan: Plan::default(),
        }
    }

    pub(super) fn run(mut self) -> Plan {
        let mut outages = Vec::new();
        let mut warnings = Vec::new();
        for (position, candidate) in self.input.candidates.iter().enumerate() {
            match self.steps[position].clone() {
                NotificationStep::Idle
                | NotificationStep::OutagePending
                | NotificationStep::WarningPending => {}
                NotificationStep::Discard { explanation } => {
                    self.discard_notifications(candidate, explanation)
                }
                NotificationStep::BelowQuorum { explanation } => {
                    self.discard_outage_notifications(candidate, explanation)
                }
                NotificationStep::Suppressed { until, reason, explanation, down_parent } => {
                    self.suppress(candidate, until, reason, explanation);
                    self.list_in_parent_group(candidate, down_parent);
                }
                NotificationStep::Escalate { event_number: event, low_priority } => {
                    self.plan_notification(
                        candidate,
                        event,
                        NoticeKind::Widened,
                        false,
                        low_priority,
                        None,
                    );
                }
                NotificationStep::Resolve { event_number, low_priority } => {
                    self.plan_notification(
                        candidate,
                        event_number,
                        NoticeKind::Resolved,
                        false,
                        low_priority,
                        None,
                    );
                }
                NotificationStep::Announce { low_priority: true, .. } => warnings.push(position),
                NotificationStep::Announce { low_priority: false, .. } => outages.push(position),
            }
        }

        let outages = self.delay_past_outages(outages);
        let (late_outages, outages): (Vec<usize>, Vec<usize>) = outages
            .into_iter()
            .partition(|position| self.input.candidates[*position].detected_late);
        self.announce_by_severity(outages, false);
        self.announce_late_outages(&late_outages);
        let warnings = self.delay_groupable_warnings(warnings);
        self.announce_by_severity(warnings, true);

        self.close_resolved_groups();
        self.plan
    }

    fn discard_notifications(&mut self, candidate: &Candidate, explanation: StoredReason) {
        self.plan.dismissals.push(DismissedNotifications {
            incident_id: candidate.incident_id,
            events: pending_event_numbers(candidate),
            explanation,
        });
    }

    /// Discards the incident's pending outage notifications. Low-priority notifications remain
    /// pending.
    fn discard_outage_notifications(&mut self, candidate: &Candidate, explanation: StoredReason) {
        let outage_notifications =
            candidate.pending.iter().filter(|notification| !notification.is_low_priority);
        self.plan.dismissals.push(DismissedNotifications {
            incident_id: candidate.incident_id,
            events: outage_notifications.map(|notification| notification.event_number).collect(),
            explanation,
        });
    }

    fn suppress(
        &mut self,
        candidate: &'a Candidate,
        until: Timestamp,
        reason: SuppressionReason,
        explanation: StoredReason,
    ) {
        let phase = SuppressionPhase::current(candidate, &self.graph, self.now);
        let due_notifications = candidate
            .pending
            .iter()
            .filter(|notification| is_due(candidate, phase, notification, self.now));
        let events = due_notifications.map(|notification| notification.event_number).collect();
        self.plan.suppressions.push(SuppressedNotifications {
            incident_id: candidate.incident_id,
            events,
            until,
            reason,
            phase,
            explanation,
        });
    }

    /// Returns the open group that the candidate belongs to, if any.
    fn current_group(&self, candidate: &Candidate) -> Option<&'a Group> {
        candidate.group.and_then(|id| self.groups.get(&id).copied())
    }

    fn plan_notification(
        &mut self,
        candidate: &Candidate,
        event_number: i64,
        kind: NoticeKind,
        opening_included: bool,
        low_priority: bool,
        group: Option<GroupRef>,
    ) {
        let pending_events = candidate.pending.iter().map(|notification| notification.event_number);
        self.plan.announcements.push(PlannedAnnouncement {
            incident_id: candidate.incident_id,
            event_number,
            kind,
            opening_included,
            is_low_priority: low_priority,
            group,
            merged_events: pending_events.filter(|number| *number != event_number).collect(),
        });
    }

    /// Closes groups whose incidents are all resolved. A group stays open while any of its recovery
    /// notifications is waiting for the monitor's history to be recomputed.
    fn close_resolved_groups(&mut self) {
        let candidates = self.input.candidates.iter().zip(&self.steps);
        let awaiting_history = candidates
            .filter(|(candidate, stage)| candidate.resolved && **stage == NotificationStep::Idle);
        let mut groups_to_keep: BTreeSet<GroupId> =
            awaiting_history.filter_map(|(candidate, _)| candidate.group).collect();
        groups_to_keep.extend(&self.extended_groups);
        let groups = self.input.groups.iter();
        let resolved_groups = groups
            .filter(|group| group.unresolved_count == 0 && !groups_to_keep.contains(&group.id));
        self.plan.closed_groups.extend(resolved_groups.map(|group| group.id));
    }
}

fn pending_event_numbers(candidate: &Candidate) -> Vec<i64> {
    candidate.pending.iter().map(|notification| notification.event_number).collect()
}
