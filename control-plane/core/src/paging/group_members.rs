//! Adds incidents to groups, and notifies people of late members.

use super::changes::{Settlement, TimelineNote};
use super::decide::Decision;
use super::evidence::EVIDENCE_CANDIDATES;
use super::{Candidate, Form, Join, RecipientResolver, StoredGroup};
use crate::correlation::Verdict;
use crate::incident::Incident;
use crate::notification::{Notice, NoticeGroup, NoticeKind};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// How many new members a notification names, besides the list of all members.
const NEWS_NAMED: usize = 5;

impl Decision<'_> {
    /// Opens a group with its members, before anybody is notified of it.
    pub(super) fn form(&mut self, form: &Form, new_id: &mut dyn FnMut() -> Uuid) {
        let members: Vec<&Candidate> =
            form.all().filter_map(|id| self.candidates.get(&id)).copied().collect();
        let former = self.surroundings.former.get(&(form.lead, form.quiet)).copied();
        let group = StoredGroup {
            // If the lead had such a group before, that is opened again.
            id: former.unwrap_or_else(new_id),
            cause: form.cause.clone(),
            summary: form.summary.clone(),
            lead_incident_id: form.lead,
            opened_at: self.now,
            resolved_at: None,
            paged: self.is_heard(form),
            quiet: form.quiet,
            notified_global: self.candidates.get(&form.lead).is_some_and(|one| one.is_global()),
            newest_started_at: members.iter().map(|it| it.started_at).max().unwrap_or(self.now),
            interval_ms: members.iter().map(|one| one.interval_ms).max().unwrap_or(0),
        };
        self.changes.formed.insert(form.lead, group.clone());
        self.enter(&group, form.all().collect(), group.paged);
        if !form.suppressed.is_empty() {
            self.enter(&group, form.suppressed.clone(), false);
        }
        self.company.insert(form.lead, self.selector.company(form, self.now));
        self.groups.insert(group.id, group);
        let says = self.plan.sends.iter().any(|send| send.incident_id == form.lead);
        if !says && !self.plan.widens(form) {
            let summary = format!("Leads a group: {}", form.summary);
            let evidence = self.lead_evidence(form.lead);
            self.note(form.lead, "grouped", summary, evidence);
        }
        for listed in form.lists() {
            self.note_join(&listed);
        }
    }

    /// Whether anybody is notified of a new group, or was notified of its lead before.
    fn is_heard(&self, form: &Form) -> bool {
        let paged = self.candidates.get(&form.lead).is_some_and(|lead| lead.paged);
        let mut sends = self.plan.sends.iter();
        let send = sends.find(|send| send.incident_id == form.lead);
        paged || send.is_some_and(|send| !self.recipients(send).is_empty())
    }

    /// Adds incidents to existing and new groups.
    pub(super) fn join(&mut self) {
        let mut listed: BTreeMap<Uuid, Vec<Uuid>> = BTreeMap::new();
        for join in &self.plan.joins {
            let Some(group) = self.id_of(join.group) else { continue };
            let kind = if join.suppressed { &mut listed } else { &mut self.joined };
            kind.entry(group).or_default().push(join.incident_id);
            self.note_join(join);
        }
        for (id, members) in listed {
            let Some(group) = self.groups.get(&id).cloned() else { continue };
            self.enter(&group, members, false);
        }
        for (id, members) in self.joined.clone() {
            let Some(group) = self.groups.get_mut(&id) else { continue };
            for one in members.iter().filter_map(|id| self.candidates.get(id)) {
                group.newest_started_at = group.newest_started_at.max(one.started_at);
                group.interval_ms = group.interval_ms.max(one.interval_ms);
            }
            let group = group.clone();
            self.enter(&group, members, group.paged);
        }
    }

    fn note_join(&mut self, join: &Join) {
        let Some(id) = self.id_of(join.group) else { return };
        let evidence = self.join_evidence(join);
        let Some(known) = self.groups.get(&id) else { return };
        let (with, why, by) = match (join.suppressed, known.paged) {
            (true, _) => ("Listed without a notification in", "", Settlement::Joined),
            (false, true) => ("Notified with", "notified with its group", Settlement::Joined),
            (false, false) => {
                let why = RecipientResolver::nobody(self.snapshot, join.incident_id);
                ("Nobody was notified of", why, Settlement::Nobody)
            }
        };
        let summary = format!("{with} a group: {}", known.summary);
        self.note(join.incident_id, "grouped", summary, evidence);
        self.settle(join.incident_id, &join.events, why, by);
    }

    /// Sends a notification of a new group whose lead was notified alone before. It goes to the
    /// channels of all members, and names the other members first.
    pub(super) fn widen(&mut self, form: &Form) {
        let Some(id) = self.changes.formed.get(&form.lead).map(|group| group.id) else { return };
        let Some(lead) = self.snapshot.incidents.get(&form.lead) else { return };
        let channels = self.concerned(form.all());
        let names = self.surroundings.recipients.names(&channels);
        let summary = match names.is_empty() {
            true => format!("Leads a group: {}", form.summary),
            false => format!("Notified {} (widened): {}", names.join(", "), form.summary),
        };
        let mut evidence = self.lead_evidence(form.lead);
        evidence["channels"] = json!(names);
        let kind = if names.is_empty() { "grouped" } else { "paged" };
        // No intent asks for this notification, so the note is the event that it reports.
        let event = TimelineNote::new(form.lead, kind, summary, evidence);
        if channels.is_empty() {
            self.changes.notes.push(event);
            return;
        }
        let worst = form.all().filter_map(|id| self.snapshot.incidents.get(&id));
        let worst = worst.map(|one| one.severity).max().unwrap_or(lead.severity);
        let lead = Incident { severity: worst, ..self.speaks(lead, &form.members) };
        let notice = Notice {
            group: self.describe(id).map(|group| self.with_news(group, &form.members)),
            ..self.notice(&lead, NoticeKind::Widened, lead.last_event)
        };
        let begins = self.joined.get(&id).cloned().unwrap_or_default();
        self.notify(notice, &channels, form.quiet, begins, Some(event));
        if let Some(group) = self.groups.get_mut(&id) {
            group.paged = true;
            self.changes.groups.insert(id, group.clone());
        }
    }

    fn concerned(&self, incidents: impl Iterator<Item = Uuid>) -> BTreeSet<Uuid> {
        let resolver = &self.surroundings.recipients;
        incidents.flat_map(|one| resolver.concerned(self.snapshot, one)).collect()
    }

    /// See [`NewNotice::own_members`](super::NewNotice). `new`: the members that have just joined.
    pub(super) fn own_members(
        &self,
        notice: &Notice,
        channels: &BTreeSet<Uuid>,
        new: &[Uuid],
    ) -> BTreeMap<Uuid, Notice> {
        let (mut found, incidents) = (BTreeMap::new(), &self.snapshot.incidents);
        let Some(group) = &notice.group else { return found };
        let known = incidents.values().filter(|one| one.group_id == Some(group.id));
        let members = new.iter().filter_map(|id| incidents.get(id)).chain(known);
        let speaker =
            incidents.get(&notice.incident_id).filter(|it| it.subject_id == notice.subject.id);
        let mut left = channels.clone();
        for member in speaker.into_iter().chain(members) {
            for channel in self.surroundings.recipients.now(self.snapshot, member) {
                if left.remove(&channel) && member.subject_id != notice.subject.id {
                    found.insert(channel, self.notice(member, notice.kind, notice.event_number));
                }
            }
            if left.is_empty() {
                break;
            }
        }
        found
    }

    /// Names the new members of a group.
    fn with_news(&self, group: NoticeGroup, news: &[Uuid]) -> NoticeGroup {
        let members = news.iter().filter_map(|id| self.snapshot.incidents.get(id));
        let names = members.take(NEWS_NAMED).map(|one| one.subject_name.clone());
        NoticeGroup { news: names.collect(), news_count: news.len(), ..group }
    }

    /// Notifies the channels of new members, through the lead. Channels that know the group get its
    /// new members, the others get the whole group.
    pub(super) fn notify_new_members(&mut self, id: Uuid, members: &[Uuid]) {
        let Some(mut group) = self.groups.get(&id).cloned() else { return };
        let Some(lead) = self.snapshot.incidents.get(&group.lead_incident_id) else { return };
        let (quiet, is_old) = (group.quiet, self.snapshot.groups.contains_key(&id));
        // Members that are already over appear in the last notification of the group.
        let is_down = |id: &Uuid| {
            let incident = self.snapshot.incidents.get(id);
            incident.is_some_and(|incident| incident.resolved_at.is_none())
        };
        let down: Vec<Uuid> = members.iter().copied().filter(is_down).collect();
        let members = if is_old { down.as_slice() } else { members };
        let channels = self.concerned(members.iter().copied());
        let notified = self.surroundings.recipients.notified_of(lead.id, quiet);
        let (known, late): (BTreeSet<Uuid>, BTreeSet<Uuid>) =
            channels.into_iter().partition(|channel| notified.contains(channel));
        let described = self.describe(id);
        if let Some(described) = described.as_ref().filter(|_| is_old) {
            group.summary.clone_from(&described.summary);
        }
        let speaks = self.speaks(lead, members);
        let mut joins = self.plan.joins.iter();
        let join = joins.find(|join| members.first() == Some(&join.incident_id));
        let mut evidence = join.map_or_else(|| json!({}), |join| self.join_evidence(join));
        evidence["members"] = json!(members.get(..EVIDENCE_CANDIDATES).unwrap_or(members));
        if !late.is_empty() {
            let event = self.surroundings.openings.get(&(lead.id, quiet)).copied().unwrap_or(1);
            let group = described.clone();
            let notice = Notice { group, ..self.notice(&speaks, NoticeKind::Opened, event) };
            self.notify(notice, &late, quiet, members.to_vec(), None);
            let names = self.surroundings.recipients.names(&late);
            let summary = format!("Notified {} too (of new members)", names.join(", "));
            let evidence = with_channels(&evidence, &names);
            self.note(lead.id, "paged", summary, evidence);
        }
        // The first notification of a new group already names all members.
        if is_old && !known.is_empty() {
            let names = self.surroundings.recipients.names(&known);
            let summary = format!("Notified {} of new members (widened)", names.join(", "));
            let event =
                TimelineNote::new(lead.id, "paged", summary, with_channels(&evidence, &names));
            let group = described.map(|group| self.with_news(group, members));
            let notice =
                Notice { group, ..self.notice(&speaks, NoticeKind::Widened, lead.last_event) };
            self.notify(notice, &known, quiet, members.to_vec(), Some(event));
        }
        group.paged |= !late.is_empty();
        self.groups.insert(id, group.clone());
        self.changes.groups.insert(id, group);
    }

    /// The incident that a notification of late members describes: the lead, unless it is over or
    /// has narrowed. Then an open member takes its place, so that an outage keeps its severity.
    fn speaks(&self, lead: &Incident, members: &[Uuid]) -> Incident {
        let mut open = members.iter().filter_map(|id| self.snapshot.incidents.get(id));
        let is_worse = |one: &&Incident| {
            lead.resolved_at.is_some()
                || (one.verdict == Verdict::Down && lead.verdict != one.verdict)
        };
        match open.find(|one| one.resolved_at.is_none() && is_worse(one)) {
            Some(member) => Incident { id: lead.id, last_event: lead.last_event, ..member.clone() },
            None => lead.clone(),
        }
    }
}

fn with_channels(evidence: &Value, names: &[&str]) -> Value {
    let mut evidence = evidence.clone();
    evidence["channels"] = json!(names);
    evidence
}
