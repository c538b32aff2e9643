//! Turns a plan into changes: announcements, groups, events and intents.

use super::changes::{
    PagingChanges, PostponedIntent, SettledIntent, Settlement, SuppressedNotice, TimelineNote,
};
use super::group::StoredGroup;
use super::{
    Candidate, EvidenceSelector, GroupEvidence, GroupRef, Input, PagingSnapshot, Plan, Reach,
    RecipientResolver, Send, SuppressionReason,
};
use crate::ids::{GroupId, IncidentId};
use crate::incident::Announcement;
use crate::notification::NoticeKind;
use crate::time::Timestamp;
use serde_json::Value;
use std::collections::BTreeMap;

/// Inputs needed to turn a plan into changes, in addition to the snapshot.
#[derive(Debug, Clone)]
pub struct Surroundings<'a> {
    pub recipients: &'a RecipientResolver,
    /// IDs of earlier groups, keyed by lead incident ID and whether the group was low-priority.
    pub former: BTreeMap<(IncidentId, bool), GroupId>,
    /// Whether to attach evidence to events. The simulator doesn't need evidence.
    pub with_evidence: bool,
}

/// Converts `plan`, which was computed from `input` at `now`, into the changes to store.
pub fn decide(
    snapshot: &PagingSnapshot,
    input: &Input,
    plan: Plan,
    surroundings: Surroundings<'_>,
    new_id: &mut dyn FnMut() -> GroupId,
    now: Timestamp,
) -> PagingChanges {
    let mut decision = Decision {
        snapshot,
        plan: &plan,
        selector: EvidenceSelector::new(input),
        candidates: input.candidates.iter().map(|one| (one.incident_id, one)).collect(),
        groups: snapshot.groups.iter().map(|(id, (group, _))| (*id, group.clone())).collect(),
        surroundings,
        now,
        company: BTreeMap::new(),
        waiting_candidates: 0,
        changes: PagingChanges::default(),
    };

    plan.forms.iter().for_each(|form| decision.form(form, new_id));
    decision.join();
    plan.sends.iter().for_each(|send| decision.send(send));
    decision.fold();
    decision.suppress();

    let mut changes = decision.changes;
    changes.plan = plan;
    changes
}

pub(super) struct Decision<'a> {
    pub(super) snapshot: &'a PagingSnapshot,
    pub(super) plan: &'a Plan,
    pub(super) selector: EvidenceSelector<'a>,
    pub(super) candidates: BTreeMap<IncidentId, &'a Candidate>,
    pub(super) surroundings: Surroundings<'a>,
    pub(super) now: Timestamp,
    /// Open groups by ID, including the groups that the plan creates.
    pub(super) groups: BTreeMap<GroupId, StoredGroup>,
    /// The incidents that failed together in each new group, keyed by lead incident ID.
    pub(super) company: BTreeMap<IncidentId, GroupEvidence>,
    /// Number of candidates visited so far while building evidence for incidents that are waiting
    /// to be grouped.
    pub(super) waiting_candidates: usize,
    pub(super) changes: PagingChanges,
}

impl Decision<'_> {
    pub(super) fn id_of(&self, group: GroupRef) -> Option<GroupId> {
        match group {
            GroupRef::Known(id) => Some(id),
            GroupRef::LedBy(lead) => self.changes.formed.get(&lead).map(|group| group.id),
        }
    }

    /// Announces that an incident has opened. If no channel will be notified, returns the reason.
    pub(super) fn announce(
        &mut self,
        id: IncidentId,
        quiet: bool,
        group: Option<GroupId>,
    ) -> Option<&'static str> {
        let incident = self.snapshot.incidents.get(&id)?;
        self.changes.announced.insert(id, Announcement::new(quiet, incident.finding(), self.now));
        self.changes.leaves.extend(incident.group_id.map(|_| id));

        let has_channel = !self.surroundings.recipients.now(self.snapshot, incident).is_empty();
        if has_channel || incident.stays_warning {
            self.compare(id, group);
            return None;
        }
        Some(RecipientResolver::nobody(self.snapshot, id))
    }

    pub(super) fn compare(&mut self, id: IncidentId, group: Option<GroupId>) {
        self.changes.compared.entry(group).or_default().insert(id);
    }

    /// Requests reconciliation, unless no channel can have an alert for the incident or its group.
    fn compare_known(&mut self, id: IncidentId) {
        let Some(incident) = self.snapshot.incidents.get(&id) else { return };
        if incident.is_announced() || incident.group_id.is_some() {
            self.compare(id, incident.group_id);
        }
    }

    fn send(&mut self, send: &Send) {
        let Send { incident_id, kind, .. } = *send;
        let (by, why) = match kind == NoticeKind::Opened || send.opening_included {
            true => self.send_beginning(send),
            false => self.send_news(incident_id),
        };
        self.settle(incident_id, &[send.event_number], why, by);

        let folded = match kind {
            NoticeKind::Resolved => "included in the notification that it is over",
            _ => "included in an earlier notification",
        };
        self.settle(incident_id, &send.folded, folded, Settlement::Folded);
    }

    fn send_beginning(&mut self, send: &Send) -> (Settlement, &'static str) {
        let Send { incident_id, kind, .. } = *send;
        let evidence = self.lead_evidence(incident_id);
        let Some(why) = self.announce(incident_id, send.quiet, None) else {
            self.changes.evidence.insert(incident_id, evidence);
            return (Settlement::Sent, "queued for delivery");
        };

        self.note(incident_id, "held", format!("Nobody was notified ({kind}): {why}"), evidence);
        let suppressed = SuppressedNotice { incident_id, kind, why: why.to_owned(), waits: None };
        self.changes.suppressed.push(suppressed);
        (Settlement::Nobody, why)
    }

    /// Handles an escalation in scope or a resolution. The effect on a group is determined later,
    /// during reconciliation.
    fn send_news(&mut self, id: IncidentId) -> (Settlement, &'static str) {
        self.compare_known(id);
        match self.snapshot.incidents.get(&id).filter(|it| it.paged || it.stays_warning) {
            Some(incident) if incident.group_id.is_some() => {
                (Settlement::Folded, "reported with its group")
            }
            Some(_) => {
                let evidence = self.evidence(id, Reach::Parents, &self.plan.about(id));
                self.changes.evidence.insert(id, evidence);
                (Settlement::Sent, "queued for the channels to which it is news")
            }
            None => (Settlement::Nobody, "no channel has its alert"),
        }
    }

    fn fold(&mut self) {
        for fold in &self.plan.folds {
            let why = fold.why.as_str();
            let waiting = self.candidates.get(&fold.incident_id).map(|one| &one.waiting);
            let notified = waiting.into_iter().flatten().find(|waiting| {
                fold.events.contains(&waiting.event_number) && waiting.kind != NoticeKind::Resolved
            });
            if let Some(kind) = notified.map(|waiting| waiting.kind) {
                let part = Plan { folds: vec![fold.clone()], ..Plan::default() };
                let evidence = self.evidence(fold.incident_id, Reach::Parents, &part);
                let summary = format!("Nobody was notified: {why}");
                self.note(fold.incident_id, "held", summary, evidence);
                let (incident_id, why) = (fold.incident_id, why.to_owned());
                self.changes.suppressed.push(SuppressedNotice {
                    incident_id,
                    kind,
                    why,
                    waits: None,
                });
            }

            self.compare_known(fold.incident_id);
            self.settle(fold.incident_id, &fold.events, why, Settlement::Folded);
        }
    }

    /// Postpones suppressed intents, and adds a timeline event whenever the reason changes.
    fn suppress(&mut self) {
        let before: BTreeMap<(IncidentId, i64), &str> = self
            .snapshot
            .intents
            .iter()
            .filter_map(|one| {
                let key = (one.incident_id, one.waiting.event_number);
                Some((key, one.suppression_reason.as_deref()?))
            })
            .collect();

        for suppression in &self.plan.suppressions {
            let incident_id = suppression.incident_id;
            self.changes.postponed.extend(suppression.events.iter().map(|event| PostponedIntent {
                incident_id,
                event_number: *event,
                due_at: suppression.until,
                reason: suppression.why.clone(),
            }));

            let known =
                |event: &i64| before.get(&(incident_id, *event)) == Some(&&*suppression.why);
            if suppression.events.iter().all(known) {
                continue;
            }

            let part = Plan { suppressions: vec![suppression.clone()], ..Plan::default() };
            let evidence = match suppression.reason {
                SuppressionReason::Group => self.waiting_evidence(incident_id, &part),
                _ => self.evidence(incident_id, Reach::Parents, &part),
            };
            self.note(
                incident_id,
                "held",
                format!("No notification yet: {}", suppression.why),
                evidence,
            );

            let waiting = self.candidates.get(&incident_id).map(|one| &one.waiting);
            let first = waiting.into_iter().flatten();
            let kind = first
                .filter(|one| suppression.events.contains(&one.event_number))
                .map(|it| it.kind);
            self.changes.suppressed.push(SuppressedNotice {
                incident_id,
                kind: kind.min().unwrap_or(NoticeKind::Opened),
                why: suppression.why.clone(),
                waits: Some((suppression.reason, suppression.events.len() as u64)),
            });
        }
    }

    pub(super) fn note(
        &mut self,
        incident_id: IncidentId,
        kind: &'static str,
        summary: String,
        evidence: Value,
    ) {
        self.changes.notes.push(TimelineNote::new(incident_id, kind, summary, evidence));
    }

    pub(super) fn settle(
        &mut self,
        incident_id: IncidentId,
        events: &[i64],
        why: &str,
        by: Settlement,
    ) {
        self.changes.settled.extend(events.iter().map(|event| SettledIntent {
            incident_id,
            event_number: *event,
            outcome: why.to_owned(),
            by,
        }));
    }
}
