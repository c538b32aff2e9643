//! Reconciles alerts and writes their messages. Mirrors
//! `control-plane/scheduler/src/correlator/alerts.rs`.

use super::apply::{append_to_timeline, update_incident};
use super::database::{Database, IncidentId};
use super::incidents::{number_to_uuid, uuid_to_number};
use super::note::{ChannelMessage, ControlEvent, SentNotice};
use super::paging;
use crate::world::topology::Topology;
use hyperverge_control_core::ids;
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::{
    AlertKey, AlertMessage, AlertSnapshot, MonitorRouting, Outbox, RecipientResolver,
    has_just_ended, reconcile_alerts,
};
use hyperverge_control_core::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// Brings the alerts for `incidents` up to date. `delays` gives the notification delay, in
/// milliseconds, of each incident being reported to users for the first time.
pub(super) fn reconcile(
    db: &mut Database,
    topology: &Topology,
    recipients: &RecipientResolver,
    incidents: BTreeSet<IncidentId>,
    delays: &BTreeMap<IncidentId, i64>,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    if incidents.is_empty() {
        return;
    }

    let incidents = with_related_incidents(db, incidents);
    let mut snapshot = load_snapshot(db, topology, &incidents, now);
    let later_members = snapshot.later_members().into_iter().filter_map(Incident::monitor_id);
    snapshot.paging.passed_checks = paging::load_passed_checks(db, topology, later_members);
    let changes = reconcile_alerts(snapshot, recipients, "https://hyperverge.example.com", now);

    for row in changes.sent_alerts {
        db.sent_alerts.put(
            (uuid_to_number(row.incident_id), uuid_to_number(row.key.channel_id) as usize),
            row,
        );
    }
    for id in changes.new_warnings {
        update_incident(db, uuid_to_number(id), |row| row.alerted_as_warning = true);
    }
    for change in changes.severity_changes {
        update_incident(db, uuid_to_number(change.incident_id), |row| {
            row.severity = change.severity;
            if change.needs_acknowledgement {
                row.acknowledged_at = None;
                row.announcement.iter_mut().for_each(|announcement| announcement.at = now);
            }
        });
    }
    for inherited in changes.acknowledgements {
        update_incident(db, uuid_to_number(inherited.incident_id), |row| {
            row.acknowledged_at = Some(now);
            row.acknowledged_by = Some(inherited.acknowledged_by);
        });
    }
    for (id, details) in changes.silence_exemptions {
        update_incident(db, uuid_to_number(id), |row| row.details = details);
    }
    changes.notes.iter().for_each(|note| append_to_timeline(db, note, now));
    changes.groups.into_iter().for_each(|group| db.groups.put(uuid_to_number(group.id), group));

    let scheduled_ids: Vec<_> = incidents.iter().filter(|id| db.alert_marks.contains(id)).collect();
    scheduled_ids.into_iter().for_each(|id| db.alert_marks.remove(id));
    changes
        .next_reconcile_at
        .into_iter()
        .for_each(|(id, at)| db.alert_marks.put(uuid_to_number(id), at));

    let mut messages_by_event: BTreeMap<_, Vec<AlertMessage>> = BTreeMap::new();
    for message in changes.messages {
        let notice = &message.notice;
        let key = AlertKey { lead: notice.incident_id, channel_id: message.channel_id };
        let first_event =
            db.outbox.get(&key).map_or(notice.event_number, |entry| entry.first_event);
        let first_at = db.outbox.get(&key).map_or(now, |entry| entry.first_at);
        let end_event = (notice.kind == NoticeKind::Resolved).then_some(notice.event_number);
        db.outbox.put(key, Outbox { first_event, first_at, at: now, end_event, is_pending: false });
        events.push(ControlEvent::MessageSent(to_channel_message(db, &message)));
        messages_by_event.entry((key.lead, notice.event_number)).or_default().push(message);
    }
    events.extend(
        messages_by_event
            .values()
            .filter_map(|messages| combine_messages(db, messages, delays))
            .map(ControlEvent::Notified),
    );
}

fn to_channel_message(db: &Database, message: &AlertMessage) -> ChannelMessage {
    let key = AlertKey { lead: message.notice.incident_id, channel_id: message.channel_id };
    let members = db.sent_alerts.iter().filter(|(_, row)| row.key == key);
    ChannelMessage {
        channel: uuid_to_number(message.channel_id) as usize,
        incident: uuid_to_number(key.lead),
        members: members.map(|((id, _), _)| *id).collect(),
        newly_announced: message.new_incidents.iter().map(|id| uuid_to_number(*id)).collect(),
        notice: Box::new(message.notice.clone()),
    }
}

/// Extends `ids` with all incidents that are linked to them by a group or an alert.
pub(super) fn with_related_incidents(
    db: &Database,
    mut ids: BTreeSet<IncidentId>,
) -> BTreeSet<IncidentId> {
    let group_links = db
        .incidents
        .iter()
        .filter_map(|(id, row)| Some((*id, db.groups.get(&row.group?)?.lead_incident_id)));
    let alert_links = db
        .sent_alerts
        .iter()
        .filter(|(_, row)| !row.is_ended)
        .map(|((id, _), row)| (*id, row.key.lead));
    let links: Vec<_> = group_links
        .chain(alert_links)
        .map(|(id, leader_id)| [id, uuid_to_number(leader_id)])
        .collect();

    loop {
        let count = ids.len();
        for link in &links {
            if link.iter().any(|id| ids.contains(id)) {
                ids.extend(link);
            }
        }
        if ids.len() == count {
            return ids;
        }
    }
}

pub(super) fn load_snapshot(
    db: &Database,
    topology: &Topology,
    ids: &BTreeSet<IncidentId>,
    now: Timestamp,
) -> AlertSnapshot {
    let mut snapshot = AlertSnapshot { announced_since: Some(now), ..AlertSnapshot::default() };
    snapshot.paging.resumed_at = paging::resumed_at(db, now);
    let needs_latest_results = snapshot.paging.resumed_at.is_some()
        || topology.suppressions.iter().any(|suppression| has_just_ended(suppression, now));
    for (id, row) in ids.iter().filter_map(|id| Some((*id, db.incidents.get(id)?))) {
        let should_reevaluate = needs_latest_results && row.resolved_at.is_none();
        snapshot.paging.incidents.insert(number_to_uuid(id), row.to_incident(topology, id));
        let load_facts = |monitor: usize| {
            (
                topology.monitors[monitor].id,
                paging::load_monitor_facts(db, topology, monitor, should_reevaluate, now),
            )
        };
        snapshot.paging.monitors.extend(paging::incident_monitor(row).map(load_facts));
        snapshot
            .sent_alerts
            .extend(db.sent_alerts.range((id, 0)..=(id, usize::MAX)).map(|(_, row)| *row));
        snapshot.pending_incidents.extend(
            db.pending_notifications_for(id).next().map(|_| number_to_uuid::<ids::IncidentId>(id)),
        );
    }

    for id in snapshot.monitors_awaiting_recovery() {
        let facts =
            paging::load_monitor_facts(db, topology, topology.monitor_by_id[&id], true, now);
        snapshot.paging.monitors.insert(id, facts);
    }
    for id in snapshot.recovered_monitors_without_data() {
        let outage = paging::last_outage(db, topology.monitor_by_id[&id]);
        snapshot.last_outages.extend(outage.map(|outage| (id, outage)));
    }

    let is_loaded = |id| ids.contains(&uuid_to_number(id));
    let groups = db.groups.iter().filter(|(_, group)| is_loaded(group.lead_incident_id));
    snapshot.groups = groups.map(|(_, group)| (group.id, group.clone())).collect();
    for group in snapshot.groups.values() {
        let specs = topology.monitors.iter().map(|monitor| &*monitor.spec);
        let parents = specs.filter(|spec| spec.name == group.cause.value);
        snapshot
            .parent_monitors
            .extend(parents.map(|spec| (spec.name.clone(), MonitorRouting::from_spec(spec))));
    }
    snapshot.outbox = db
        .outbox
        .iter()
        .filter(|(key, _)| is_loaded(key.lead))
        .map(|(key, entry)| (*key, *entry))
        .collect();
    snapshot.paging.affected_monitors = paging::affected_monitors(db, topology, ids);
    snapshot.paging.suppressions.clone_from(&topology.suppressions);
    snapshot.paging.uncertain_starts = paging::uncertain_starts(db, topology);
    let uncertain = snapshot
        .paging
        .incidents
        .values()
        .filter(|incident| super::record::is_duration_uncertain(db, topology, incident, now));
    snapshot.paging.uncertain_durations = uncertain.map(|incident| incident.id).collect();
    for id in snapshot.paging.monitors.keys() {
        let periods = paging::suppressed_periods(topology, topology.monitor_by_id[id], now);
        snapshot.suppressed_periods.insert(id.as_uuid(), periods);
    }
    snapshot
}

/// Combines the messages for one incident event into a `SentNotice`.
fn combine_messages(
    db: &Database,
    messages: &[AlertMessage],
    delays: &BTreeMap<IncidentId, i64>,
) -> Option<SentNotice> {
    let notice = &messages.first()?.notice;
    let incident = uuid_to_number(notice.incident_id);
    let channels: Vec<usize> =
        messages.iter().map(|message| uuid_to_number(message.channel_id) as usize).collect();
    let sent_alerts = db.sent_alerts.iter().filter(|((_, channel), row)| {
        channels.contains(channel) && row.key.lead == notice.incident_id
    });
    let members: BTreeSet<IncidentId> = sent_alerts.map(|((id, _), _)| *id).collect();
    let new_incidents: BTreeSet<IncidentId> = messages
        .iter()
        .flat_map(|message| &message.new_incidents)
        .map(|id| uuid_to_number(*id))
        .collect();

    Some(SentNotice {
        kind: notice.kind,
        incident,
        members: members.into_iter().collect(),
        newly_announced: new_incidents.into_iter().collect(),
        group: notice.group.as_ref().map(|group| uuid_to_number(group.id)),
        channels,
        summary: match (&notice.group, notice.kind) {
            (Some(group), NoticeKind::Resolved) => format!("{}: all of it is over", group.title),
            (Some(group), _) => group.summary.clone(),
            (None, _) => notice.summary.clone(),
        },
        group_wait_ms: delays.get(&incident).copied().unwrap_or(0),
        opening_included: notice.opening_included,
        is_low_priority: notice.is_low_priority,
        notice: Some(Box::new(notice.clone())),
    })
}
