//! Acknowledges and silences alerts. Mirrors `control-plane/store/src/incidents/acknowledge.rs`.

use super::apply::update_incident;
use super::database::{Database, IncidentId};
use super::incidents::{number_to_uuid, uuid_to_number};
use super::note::ControlEvent;
use super::{alerts, paging};
use crate::limits::MAX_DURATION_MS;
use crate::scenario::Acknowledgement;
use crate::world::topology::Topology;
use hyperverge_control_core::ids::{ActorId, SuppressionId};
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};
use hyperverge_control_core::paging::{AlertKey, link_coverage};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::collections::BTreeSet;

/// The number in the editor's user ID. It differs from the number of every channel.
const EDITOR: u64 = u64::MAX;

/// Acknowledges every alert that the acknowledgement's channel currently holds.
pub(super) fn acknowledge_alerts(
    db: &mut Database,
    topology: &Topology,
    acknowledgement: &Acknowledgement,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    let whole_group = acknowledgement.whole_group;
    for key in open_alerts(db, topology, &acknowledgement.channel) {
        let channel = uuid_to_number(key.channel_id) as usize;
        let actor: ActorId = number_to_uuid(if whole_group { EDITOR } else { channel as u64 });
        let incident = uuid_to_number(key.lead);
        let members = if whole_group {
            group_members(db, incident)
        } else {
            link_members(db, topology, key, now)
        };
        for member in members {
            update_incident(db, member, |row| {
                if row.resolved_at.is_none() && row.acknowledged_at.is_none() {
                    row.acknowledged_at = Some(now);
                    row.acknowledged_by = Some(actor);
                    row.last_event += 1;
                }
            });
        }
        events.push(ControlEvent::Acknowledged { incident, channel, whole_group });
    }
}

/// Returns the silences that the API would store for the incidents of the channel's open alerts.
pub(super) fn build_silences(
    db: &Database,
    topology: &Topology,
    channel: &str,
    now: Timestamp,
) -> Vec<Suppression> {
    let silences = open_alerts(db, topology, channel).into_iter().filter_map(|key| {
        let monitor = paging::incident_monitor(db.incidents.get(&uuid_to_number(key.lead))?)?;
        let monitors = vec![topology.monitors[monitor].name().to_owned()];
        Some(Suppression {
            id: SuppressionId::from_uuid(key.lead.as_uuid()),
            kind: SuppressionKind::Silence,
            text: format!("silenced by {channel}"),
            matchers: Matchers { monitors, ..Matchers::default() },
            incident_id: Some(key.lead),
            starts_at: now,
            ends_at: now + TimeDelta::from_millis(MAX_DURATION_MS),
        })
    });
    silences.collect()
}

fn open_alerts(db: &Database, topology: &Topology, channel: &str) -> BTreeSet<AlertKey> {
    let rows = db.sent_alerts.iter();
    rows.filter(|((_, index), row)| topology.channels[*index] == channel && !row.is_ended)
        .map(|(_, row)| row.key)
        .collect()
}

/// Returns `primary_incident` and the announced members of its group.
fn group_members(db: &Database, primary_incident: IncidentId) -> Vec<IncidentId> {
    let is_its_group = |id: u64| {
        db.groups.get(&id).is_some_and(|group| {
            uuid_to_number(group.lead_incident_id) == primary_incident
                && group.resolved_at.is_none()
        })
    };
    let members = db.incidents.iter().filter(|(id, row)| {
        **id == primary_incident
            || (row.announcement.is_some() && row.group.is_some_and(is_its_group))
    });
    members.map(|(id, _)| *id).collect()
}

/// Returns the incidents that the link in an alert's message covers.
fn link_members(
    db: &Database,
    topology: &Topology,
    key: AlertKey,
    now: Timestamp,
) -> Vec<IncidentId> {
    let incidents = alerts::with_related_incidents(db, [uuid_to_number(key.lead)].into());
    let snapshot = alerts::load_snapshot(db, topology, &incidents, now);
    let coverage = link_coverage(&snapshot, &paging::recipient_resolver(topology, now), key);
    coverage.incidents.iter().map(|incident| uuid_to_number(incident.id)).collect()
}
