//! Writes what was decided about notifications, in the order of the product.

use super::database::{Database, IncidentId, IntentRow};
use super::incidents::number_of;
use super::note::{Joined, Note, SentNotice};
use hyperverge_control_core::notification::{Notice, NoticeKind};
use hyperverge_control_core::paging::{
    Membership, NewNotice, PagingChanges, Plan, StoredGroup, TimelineNote,
};
use std::collections::BTreeMap;
use uuid::Uuid;

/// Writes everything.
pub(super) fn apply(db: &mut Database, changes: PagingChanges, notes: &mut Vec<Note>, now: i64) {
    for incident in &changes.plan.leaves {
        alter(db, number_of(*incident), |row| row.group = None);
    }
    for group in changes.formed.values() {
        let (id, quiet) = (number_of(group.id), group.quiet);
        db.groups.put(id, group.clone());
        let lead = number_of(group.lead_incident_id);
        notes.push(Note::GroupFormed { id, cause: group.cause.clone(), lead, quiet });
        notes.push(Note::GroupJoined { group: id, incident: lead, how: Joined::Leads });
    }
    joined(db, &changes.plan, &changes.formed, notes);
    for Membership { group, incidents, notified } in &changes.memberships {
        for incident in incidents {
            alter(db, number_of(*incident), |row| {
                row.group = Some(number_of(*group));
                row.paged |= *notified == Some(false);
                row.notified_quietly |= *notified == Some(true);
            });
        }
    }
    for notice in &changes.notices {
        notify(db, notice, notes, now);
    }
    for (id, group) in changes.groups {
        db.groups.put(number_of(id), group);
    }
    for suppressed in changes.suppressed {
        let (incident, kind, reason) =
            (number_of(suppressed.incident_id), suppressed.kind, suppressed.why);
        notes.push(Note::Suppressed { incident, kind, reason });
    }
    for postponed in changes.postponed {
        let key = (number_of(postponed.incident_id), postponed.event_number);
        let Some(intent) = db.intents.get(&key).cloned() else { continue };
        let (due_at, suppressed) = (postponed.due_at, Some(postponed.reason));
        db.intents.put(key, IntentRow { due_at, suppressed, ..intent });
    }
    for id in changes.plan.closes.iter().map(|id| number_of(*id)) {
        if let Some(group) = db.groups.get(&id).cloned() {
            db.groups.put(id, StoredGroup { resolved_at: Some(now), ..group });
            notes.push(Note::GroupClosed(id));
        }
    }
    for note in &changes.notes {
        write(db, note, now);
    }
    for settled in changes.settled {
        let key = (number_of(settled.incident_id), settled.event_number);
        let Some(intent) = db.intents.get(&key).cloned() else { continue };
        let (incident, event, kind) = (key.0, key.1, intent.kind);
        let outcome = Some(settled.outcome);
        notes.push(Note::Intent { incident, event, kind, outcome: outcome.clone() });
        db.intents.put(key, IntentRow { outcome, ..intent });
        db.unsettled.remove(&key);
    }
}

fn alter(
    db: &mut Database,
    incident: IncidentId,
    change: impl FnOnce(&mut super::database::IncidentRow),
) {
    if let Some(mut row) = db.incidents.lock(&incident).cloned() {
        change(&mut row);
        db.incidents.put(incident, row);
    }
}

/// Notes how incidents came into groups.
fn joined(db: &Database, plan: &Plan, formed: &BTreeMap<Uuid, StoredGroup>, notes: &mut Vec<Note>) {
    use hyperverge_control_core::paging::GroupRef;
    let listed: Vec<_> = plan.forms.iter().flat_map(|form| form.lists()).collect();
    for join in listed.iter().chain(&plan.joins) {
        let group = match join.group {
            GroupRef::Known(id) => Some(id),
            GroupRef::LedBy(lead) => formed.get(&lead).map(|group| group.id),
        };
        let Some(group) = group.map(number_of) else { continue };
        let incident = number_of(join.incident_id);
        let how = match (join.suppressed, db.waiting(incident).any(|(_, intent)| !intent.quiet)) {
            (true, _) => Joined::Listed,
            (false, true) => Joined::Notified,
            (false, false) => Joined::Quietly,
        };
        notes.push(Note::GroupJoined { group, incident, how });
    }
}

fn notify(db: &mut Database, new: &NewNotice, notes: &mut Vec<Note>, now: i64) {
    let notice = &new.notice;
    let incident = number_of(notice.incident_id);
    let mut event = notice.event_number;
    if let Some(note) = &new.event {
        write(db, note, now);
        event = db.incidents.get(&incident).map_or(event, |row| row.last_event);
    }
    let channels: Vec<usize> =
        new.channels.iter().filter_map(|id| usize::try_from(number_of(*id)).ok()).collect();
    for channel in &channels {
        db.deliveries.put((incident, event, *channel), now);
    }
    let group = notice.group.as_ref().map(|group| number_of(group.id));
    let notified = |id: &u64| {
        let rows = db.incidents.iter();
        let notified =
            rows.filter(|(_, row)| row.group == Some(*id) && (row.paged || row.notified_quietly));
        notified.map(|(id, _)| *id).collect()
    };
    let summary = match (&notice.group, notice.kind) {
        (Some(group), NoticeKind::Resolved) => format!("{}: all of it is over", group.title),
        (Some(group), _) => group.summary.clone(),
        (None, _) => notice.summary.clone(),
    };
    let intent = db.intents.get(&(incident, event)).filter(|intent| intent.outcome.is_none());
    notes.push(Note::Notified(SentNotice {
        kind: notice.kind,
        incident,
        members: group.as_ref().map_or_else(|| vec![incident], notified),
        begins: new.begins.iter().map(|id| number_of(*id)).collect(),
        group,
        channels,
        summary,
        waited: intent.map_or(0, |intent| intent.waits),
        opening_included: notice.opening_included,
        quiet: new.quiet,
        notice: Some(Box::new(Notice { event_number: event, ..notice.clone() })),
    }));
}

/// Writes a line of an incident's timeline.
fn write(db: &mut Database, note: &TimelineNote, now: i64) {
    alter(db, number_of(note.incident_id), |row| {
        row.last_event += 1;
        row.changed_at = now;
        row.paged |= note.paged;
        row.notified_quietly |= note.notified_quietly;
        match note.kind {
            "paged" => row.notified_alone = row.notified_alone.max(Some(row.scope)),
            "grouped" => row.notified_grouped = row.notified_grouped.max(Some(row.scope)),
            _ => {}
        }
    });
}
