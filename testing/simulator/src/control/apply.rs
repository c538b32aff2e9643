//! Applies notification decisions to the database, in the same order as production.

use super::database::{Database, IncidentId, IntentRow};
use super::incidents::number_of;
use super::note::{Joined, Note};
use hyperverge_control_core::ids;
use hyperverge_control_core::incident::Finding;
use hyperverge_control_core::paging::{Membership, PagingChanges, Plan, StoredGroup, TimelineNote};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// Applies `changes` and returns the notification delay, in milliseconds, of each incident in
/// [`Plan::announcements`].
pub(super) fn apply(
    db: &mut Database,
    changes: PagingChanges,
    notes: &mut Vec<Note>,
    now: Timestamp,
) -> BTreeMap<IncidentId, i64> {
    let sends =
        changes.plan.announcements.iter().map(|send| (number_of(send.incident_id), send.event_number));
    let waits = sends.filter_map(|key| Some((key.0, db.intents.get(&key)?.waits))).collect();

    for incident in &changes.removed_from_group {
        alter(db, number_of(*incident), |row| row.group = None);
    }
    for group in changes.new_groups.values() {
        let (id, quiet) = (number_of(group.id), group.quiet);
        db.groups.put(id, group.clone());
        let lead = number_of(group.lead_incident_id);
        notes.push(Note::GroupFormed { id, cause: group.cause.clone(), lead, quiet });
        notes.push(Note::GroupJoined { group: id, incident: lead, how: Joined::Leads });
    }
    joined(db, &changes.plan, &changes.new_groups, notes);
    for Membership { group, incidents } in &changes.memberships {
        for incident in incidents {
            alter(db, number_of(*incident), |row| row.group = Some(number_of(*group)));
        }
    }

    for (incident, announcement) in &changes.announced {
        alter(db, number_of(*incident), |row| {
            row.announcement = Some(*announcement);
            row.paged |= announcement.finding == Finding::Down;
        });
    }
    for (id, group) in changes.updated_groups {
        db.groups.put(number_of(id), group);
    }

    for suppressed in changes.suppressed {
        let (incident, kind, reason) =
            (number_of(suppressed.incident_id), suppressed.kind, suppressed.explanation);
        notes.push(Note::Suppressed { incident, kind, reason });
    }
    for postponed in changes.postponed {
        let key = (number_of(postponed.incident_id), postponed.event_number);
        let Some(intent) = db.intents.get(&key).cloned() else { continue };
        let (due_at, suppressed) = (postponed.due_at, Some(postponed.reason));
        db.intents.put(key, IntentRow { due_at, suppressed, ..intent });
    }

    for id in changes.plan.closed_groups.iter().map(|id| number_of(*id)) {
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
    waits
}

pub(super) fn alter(
    db: &mut Database,
    incident: IncidentId,
    change: impl FnOnce(&mut super::database::IncidentRow),
) {
    if let Some(mut row) = db.incidents.lock(&incident).cloned() {
        change(&mut row);
        db.incidents.put(incident, row);
    }
}

/// Emits an event for each incident that joins a group.
fn joined(
    db: &Database,
    plan: &Plan,
    formed: &BTreeMap<ids::IncidentId, StoredGroup>,
    notes: &mut Vec<Note>,
) {
    use hyperverge_control_core::paging::GroupRef;
    let listed: Vec<_> = plan.new_groups.iter().flat_map(|form| form.suppressed_joins()).collect();
    for join in listed.iter().chain(&plan.joins) {
        let group = match join.group {
            GroupRef::Existing(id) => Some(id),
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

/// Records a new entry in an incident's timeline.
pub(super) fn write(db: &mut Database, note: &TimelineNote, now: Timestamp) {
    alter(db, number_of(note.incident_id), |row| {
        row.last_event += 1;
        row.changed_at = now;
    });
}
