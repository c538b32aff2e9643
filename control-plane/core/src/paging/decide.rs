//! Turns a plan into changes: groups, members, notifications, events and intents.

use super::changes::{
    Membership, NewNotice, PagingChanges, PostponedIntent, SettledIntent, Settlement,
    SuppressedNotice, TimelineNote,
};
use super::group::{GroupMembers, StoredGroup};
use super::{
    Candidate, EvidenceSelector, GroupEvidence, GroupRef, Input, PagingSnapshot, Plan, Reach,
    RecipientResolver, Send, SuppressionReason,
};
use crate::incident::Incident;
use crate::notification::{Notice, NoticeGroup, NoticeKind};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// What the changes depend on, besides the snapshot and the plan.
#[derive(Debug, Clone, Default)]
pub struct Surroundings<'a> {
    pub recipients: RecipientResolver,
    /// Members of the groups that the plan touches.
    pub members: GroupMembers,
    /// Groups that an incident led before, by the lead and whether they had low priority.
    pub former: BTreeMap<(Uuid, bool), Uuid>,
    /// The events of opening notifications, by incident and whether they had low priority.
    pub openings: BTreeMap<(Uuid, bool), i64>,
    /// Whether events have their evidence. The simulator does not need it.
    pub with_evidence: bool,
    /// Links in notifications begin with this address.
    pub public_url: &'a str,
}

/// Turns `plan`, which was made from `input` at `now`, into changes.
pub fn decide(
    snapshot: &PagingSnapshot,
    input: &Input,
    plan: Plan,
    surroundings: Surroundings<'_>,
    new_id: &mut dyn FnMut() -> Uuid,
    now: i64,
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
        joined: BTreeMap::new(),
        waiting_candidates: 0,
        changes: PagingChanges::default(),
    };
    decision.carry_out(new_id);
    let mut changes = decision.changes;
    changes.plan = plan;
    changes
}

pub(super) struct Decision<'a> {
    pub(super) snapshot: &'a PagingSnapshot,
    pub(super) plan: &'a Plan,
    pub(super) selector: EvidenceSelector<'a>,
    pub(super) candidates: BTreeMap<Uuid, &'a Candidate>,
    pub(super) surroundings: Surroundings<'a>,
    pub(super) now: i64,
    /// Open groups, including those that the plan forms.
    pub(super) groups: BTreeMap<Uuid, StoredGroup>,
    /// The incidents that failed together, by the lead of the new group.
    pub(super) company: BTreeMap<Uuid, GroupEvidence>,
    /// Incidents whose beginning is reported with a group, by group.
    pub(super) joined: BTreeMap<Uuid, Vec<Uuid>>,
    /// How many candidates the evidence of waiting incidents has reached so far.
    pub(super) waiting_candidates: usize,
    pub(super) changes: PagingChanges,
}

impl Decision<'_> {
    fn carry_out(&mut self, new_id: &mut dyn FnMut() -> Uuid) {
        let plan = self.plan;
        for incident in &plan.leaves {
            self.surroundings.members.leave(*incident);
        }
        for form in &plan.forms {
            self.form(form, new_id);
        }
        self.join();
        for send in &plan.sends {
            self.send(send);
        }
        for form in plan.forms.iter().filter(|form| plan.widens(form)) {
            self.widen(form);
        }
        for (group, members) in self.joined.clone() {
            self.notify_new_members(group, &members);
        }
        self.fold();
        self.suppress();
    }

    pub(super) fn id_of(&self, group: GroupRef) -> Option<Uuid> {
        match group {
            GroupRef::Known(id) => Some(id),
            GroupRef::LedBy(lead) => self.changes.formed.get(&lead).map(|group| group.id),
        }
    }

    fn send(&mut self, send: &Send) {
        let Some(incident) = self.snapshot.incidents.get(&send.incident_id) else { return };
        let channels = self.recipients(send);
        let group = send.group.and_then(|group| self.id_of(group));
        let mut begins = vec![send.incident_id];
        begins.extend(group.and_then(|id| self.joined.get(&id)).into_iter().flatten());
        let notice = Notice {
            opening_included: send.opening_included,
            group: group.and_then(|id| self.describe(id)),
            ..self.notice(incident, send.kind, send.event_number)
        };
        self.notify(notice, &channels, send.quiet, begins, None);
        self.note_send(send, &channels);
        let (by, why) = match channels.is_empty() {
            true => (Settlement::Nobody, self.nobody(send)),
            false => (Settlement::Sent, "queued for delivery"),
        };
        self.settle(send.incident_id, &[send.event_number], why, by);
        let folded = match send.kind {
            NoticeKind::Resolved => "included in the notification that it is over",
            _ => "included in an earlier notification",
        };
        self.settle(send.incident_id, &send.folded, folded, Settlement::Folded);
        let is_global = self.candidates.get(&send.incident_id).is_some_and(|one| one.is_global());
        if let Some(group) = group.and_then(|id| self.groups.get_mut(&id)) {
            group.paged |= !channels.is_empty();
            group.notified_global |= is_global;
            self.changes.groups.insert(group.id, group.clone());
        }
    }

    /// The channels of a notification. The end goes to exactly the channels that were notified of
    /// the beginning.
    pub(super) fn recipients(&self, send: &Send) -> BTreeSet<Uuid> {
        let (snapshot, resolver) = (self.snapshot, &self.surroundings.recipients);
        let heard = resolver.heard(snapshot, send.incident_id);
        if send.kind == NoticeKind::Resolved && !send.opening_included {
            return heard;
        }
        let mut found = resolver.concerned(snapshot, send.incident_id);
        if let Some(GroupRef::LedBy(lead)) = send.group {
            let form = self.plan.forms.iter().find(|form| form.lead == lead);
            for member in form.iter().flat_map(|form| &form.members) {
                found.extend(resolver.concerned(snapshot, *member));
            }
        }
        match send.kind {
            // People who were notified of an offline agent or region are not notified again.
            NoticeKind::Opened if snapshot.affected.contains_key(&send.incident_id) => {
                found.retain(|channel| !heard.contains(channel));
            }
            NoticeKind::Widened => found.retain(|channel| {
                !resolver.was_notified_lately(*channel, send.incident_id, self.now)
            }),
            _ => {}
        }
        found
    }

    /// Why a notification has no recipients.
    fn nobody(&self, send: &Send) -> &'static str {
        let heard = self.surroundings.recipients.heard(self.snapshot, send.incident_id);
        match heard.is_empty() {
            true => RecipientResolver::nobody(self.snapshot, send.incident_id),
            false => "its channels were notified before",
        }
    }

    fn note_send(&mut self, send: &Send, channels: &BTreeSet<Uuid>) {
        let (incident_id, kind) = (send.incident_id, send.kind);
        let names = self.surroundings.recipients.names(channels);
        let mut evidence = self.lead_evidence(incident_id);
        evidence["notice"] = json!(send);
        evidence["channels"] = json!(names);
        let notified = kind == NoticeKind::Opened && !names.is_empty();
        let (word, summary) = match names.is_empty() {
            false => ("paged", format!("Notified {} ({kind})", names.join(", "))),
            true => {
                let why = self.nobody(send);
                let suppressed =
                    SuppressedNotice { incident_id, kind, why: why.to_owned(), waits: None };
                self.changes.suppressed.push(suppressed);
                ("held", format!("Nobody was notified ({kind}): {why}"))
            }
        };
        self.changes.notes.push(TimelineNote {
            incident_id,
            kind: word,
            summary,
            evidence: evidence.to_string(),
            paged: notified && !send.quiet,
            notified_quietly: notified && send.quiet,
        });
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
            self.settle(fold.incident_id, &fold.events, why, Settlement::Folded);
        }
    }

    /// Lets suppressed intents wait. The timeline has one event for each new reason.
    fn suppress(&mut self) {
        let before: BTreeMap<(Uuid, i64), &str> = self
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

    pub(super) fn notice(&self, incident: &Incident, kind: NoticeKind, event: i64) -> Notice {
        self.snapshot.notice(incident, kind, event, self.surroundings.public_url)
    }

    /// How a notification describes the present state of a group.
    pub(super) fn describe(&self, id: Uuid) -> Option<NoticeGroup> {
        let group = self.groups.get(&id)?;
        let lead = self.snapshot.incidents.get(&group.lead_incident_id);
        self.surroundings.members.describe(group, lead.map(|lead| lead.subject_name.as_str()))
    }

    pub(super) fn notify(
        &mut self,
        notice: Notice,
        channels: &BTreeSet<Uuid>,
        quiet: bool,
        begins: Vec<Uuid>,
        event: Option<TimelineNote>,
    ) {
        if channels.is_empty() {
            return;
        }
        self.surroundings.recipients.note(notice.incident_id, channels, quiet, self.now);
        // The follow-up sends them each member alone.
        let takes = |id: &&Uuid| {
            notice.group.is_none() || !self.surroundings.recipients.is_per_incident(**id)
        };
        let channels = channels.iter().filter(takes).copied().collect();
        let own_members = self.own_members(&notice, &channels, &begins);
        let new = NewNotice { notice, channels, quiet, begins, event, own_members };
        self.changes.notices.push(new);
    }

    pub(super) fn enter(&mut self, group: &StoredGroup, incidents: Vec<Uuid>, notified: bool) {
        for incident in incidents.iter().filter_map(|id| self.snapshot.incidents.get(id)) {
            self.surroundings.members.enter(group.id, incident, notified);
        }
        let notified = notified.then_some(group.quiet);
        self.changes.memberships.push(Membership { group: group.id, incidents, notified });
    }

    pub(super) fn note(
        &mut self,
        incident_id: Uuid,
        kind: &'static str,
        summary: String,
        evidence: Value,
    ) {
        self.changes.notes.push(TimelineNote::new(incident_id, kind, summary, evidence));
    }

    pub(super) fn settle(&mut self, incident_id: Uuid, events: &[i64], why: &str, by: Settlement) {
        self.changes.settled.extend(events.iter().map(|event| SettledIntent {
            incident_id,
            event_number: *event,
            outcome: why.to_owned(),
            by,
        }));
    }
}
