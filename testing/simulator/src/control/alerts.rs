//! Reconciles alerts and writes their messages. Mirrors
//! `control-plane/scheduler/src/correlator/alerts.rs`.

use super::apply::{alter, write};
use super::database::{Database, IncidentId};
use super::incidents::{id_of, number_of};
use super::note::{Note, SentNotice};
use super::paging;
use crate::world::cast::Cast;
use hyperverge_control_core::ids;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::{
    AlertKey, AlertMessage, AlertSnapshot, Outbox, RecipientResolver, reconcile_alerts,
};
use hyperverge_control_core::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// Reconciles the alerts for `incidents`. `delays` maps each newly announced incident to its
/// notification delay in milliseconds.
pub(super) fn settle(
    db: &mut Database,
    (cast, recipients): (&Cast, &RecipientResolver),
    (incidents, waits): (BTreeSet<IncidentId>, &BTreeMap<IncidentId, i64>),
    notes: &mut Vec<Note>,
    now: Timestamp,
) {
    if incidents.is_empty() {
        return;
    }

    let incidents = related(db, incidents);
    let snapshot = snapshot(db, cast, &incidents, now);
    let changes = reconcile_alerts(snapshot, recipients, "https://hyperverge.example.com", now);

    for row in changes.sent {
        db.held.put((number_of(row.incident_id), number_of(row.key.channel_id) as usize), row);
    }
    for id in changes.new_warnings {
        alter(db, number_of(id), |row| row.stays_warning = true);
    }
    changes.notes.iter().for_each(|note| write(db, note, now));
    changes.groups.into_iter().for_each(|group| db.groups.put(number_of(group.id), group));

    let answered: Vec<_> = incidents.iter().filter(|id| db.marks.contains(id)).collect();
    answered.into_iter().for_each(|id| db.marks.remove(id));
    changes.due.into_iter().for_each(|(id, at)| db.marks.put(number_of(id), at));

    let mut events: BTreeMap<_, Vec<AlertMessage>> = BTreeMap::new();
    for message in changes.messages {
        let notice = &message.notice;
        let key = AlertKey { lead: notice.incident_id, channel_id: message.channel_id };
        let first_event = db.outbox.get(&key).map_or(notice.event_number, |it| it.first_event);
        let end_event = (notice.kind == NoticeKind::Resolved).then_some(notice.event_number);
        db.outbox.put(key, Outbox { first_event, at: now, end_event, is_pending: false });
        events.entry((key.lead, notice.event_number)).or_default().push(message);
    }
    notes.extend(
        events.values().filter_map(|messages| sent(db, messages, waits)).map(Note::Notified),
    );
}

/// Extends `ids` with all incidents that are linked to them by a group or an alert.
fn related(db: &Database, mut found: BTreeSet<IncidentId>) -> BTreeSet<IncidentId> {
    let grouped = db
        .incidents
        .iter()
        .filter_map(|(id, row)| Some((*id, db.groups.get(&row.group?)?.lead_incident_id)));
    let held =
        db.held.iter().filter(|(_, row)| !row.is_ended).map(|((id, _), row)| (*id, row.key.lead));
    let links: Vec<_> = grouped.chain(held).map(|(id, lead)| [id, number_of(lead)]).collect();

    loop {
        let count = found.len();
        for link in &links {
            if link.iter().any(|id| found.contains(id)) {
                found.extend(link);
            }
        }
        if found.len() == count {
            return found;
        }
    }
}

fn snapshot(
    db: &Database,
    cast: &Cast,
    ids: &BTreeSet<IncidentId>,
    now: Timestamp,
) -> AlertSnapshot {
    let mut snapshot = AlertSnapshot { announced_since: Some(now), ..AlertSnapshot::default() };
    for (id, row) in ids.iter().filter_map(|id| Some((*id, db.incidents.get(id)?))) {
        snapshot.paging.incidents.insert(id_of(id), row.stored(cast, id));
        let facts = |monitor: usize| {
            (cast.monitors[monitor].id, paging::facts(db, cast, monitor, false, now))
        };
        snapshot.paging.monitors.extend(paging::monitor_of(row).map(facts));
        snapshot.sent.extend(db.held.range((id, 0)..=(id, usize::MAX)).map(|(_, row)| *row));
        snapshot.pending.extend(db.waiting(id).next().map(|_| id_of::<ids::IncidentId>(id)));
    }

    let is_loaded = |id| ids.contains(&number_of(id));
    let groups = db.groups.iter().filter(|(_, group)| is_loaded(group.lead_incident_id));
    snapshot.groups = groups.map(|(_, group)| (group.id, group.clone())).collect();
    snapshot.outbox = db
        .outbox
        .iter()
        .filter(|(key, _)| is_loaded(key.lead))
        .map(|(key, it)| (*key, *it))
        .collect();
    snapshot.paging.affected = paging::affected(db, cast, ids);
    snapshot.paging.suppressions.clone_from(&cast.suppressions);
    snapshot
}

/// Combines the messages for one incident event into a `SentNotice`.
fn sent(
    db: &Database,
    messages: &[AlertMessage],
    waits: &BTreeMap<IncidentId, i64>,
) -> Option<SentNotice> {
    let notice = &messages.first()?.notice;
    let incident = number_of(notice.incident_id);
    let channels: Vec<usize> =
        messages.iter().map(|it| number_of(it.channel_id) as usize).collect();
    let held = db.held.iter().filter(|((_, channel), row)| {
        channels.contains(channel) && row.key.lead == notice.incident_id
    });
    let members: BTreeSet<IncidentId> = held.map(|((id, _), _)| *id).collect();
    let begins: BTreeSet<IncidentId> =
        messages.iter().flat_map(|it| &it.new_incidents).map(|id| number_of(*id)).collect();

    Some(SentNotice {
        kind: notice.kind,
        incident,
        members: members.into_iter().collect(),
        begins: begins.into_iter().collect(),
        group: notice.group.as_ref().map(|group| number_of(group.id)),
        channels,
        summary: match (&notice.group, notice.kind) {
            (Some(group), NoticeKind::Resolved) => format!("{}: all of it is over", group.title),
            (Some(group), _) => group.summary.clone(),
            (None, _) => notice.summary.clone(),
        },
        waited: waits.get(&incident).copied().unwrap_or(0),
        opening_included: notice.opening_included,
        quiet: notice.is_low_priority,
        notice: Some(Box::new(notice.clone())),
    })
}
