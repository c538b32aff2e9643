//! Reconstructs sent alerts from data written by older versions, which only store deliveries.
//!
//! This also covers rolling upgrades, during which an older replica may open and resolve alerts.

use super::held::Held;
use super::{AlertChanges, AlertKey, AlertSnapshot, HeldMember, Level};
use crate::ids::IncidentId;
use crate::incident::{Announcement, Finding};
use crate::paging::RecipientResolver;

/// Returns the members of all open alerts, adding any reconstructed or newly ended memberships to
/// `changes`.
pub(super) fn complete(
    snapshot: &mut AlertSnapshot,
    recipients: &RecipientResolver,
    changes: &mut AlertChanges,
) -> Held {
    let mut held = Held::default();
    for row in
        snapshot.held.iter().filter(|row| recipients.channels.contains_key(&row.key.channel_id))
    {
        let end_event = snapshot.outbox.get(&row.key).and_then(|outbox| outbox.end_event);
        let is_ended =
            row.is_ended || row.event_number.is_some_and(|named| end_event > Some(named));
        changes.held.extend((is_ended != row.is_ended).then_some(HeldMember { is_ended, ..*row }));
        held.insert(HeldMember { is_ended, ..*row });
    }

    let is_old = |id: &IncidentId| snapshot.announced_before.contains_key(id);
    for incident in snapshot.paging.incidents.values().filter(|it| is_old(&it.id)) {
        for (channel_id, channel) in &recipients.channels {
            let group = (!channel.is_per_incident).then(|| snapshot.lead_of(incident));
            let keys = [Some(incident.id), group].into_iter().flatten();
            let mut open = keys.filter_map(|lead| {
                let key = AlertKey { lead, channel_id: *channel_id };
                Some((key, snapshot.outbox.get(&key).filter(|it| it.end_event.is_none())?))
            });
            let is_known =
                held.has(incident.id, *channel_id) || held.has_ended(incident.id, *channel_id);
            if !is_known && let Some((key, outbox)) = open.next() {
                let mut level = Level::of(incident);
                if incident.paged {
                    level.finding = Finding::Down;
                    level.severity = snapshot.paging.severity(incident, true);
                } else {
                    level.finding = level.finding.min(Finding::Unconfirmed);
                }

                let event_number = Some(outbox.first_event);
                let row = HeldMember {
                    incident_id: incident.id,
                    key,
                    level,
                    event_number,
                    is_ended: false,
                };
                held.insert(row);
                changes.held.push(row);
            }
        }
    }

    for (id, at) in &snapshot.announced_before {
        if let Some(incident) = snapshot.paging.incidents.get_mut(id) {
            let older = Announcement::new(!incident.paged, incident.finding(), *at);
            incident.announcement = Some(older);
            // Don't store the announcement of a resolved incident without a membership row, because
            // the legacy flags are then the only record that users were notified.
            if incident.resolved_at.is_none() || held.of(*id).next().is_some() {
                changes.announced.insert(*id, older);
            }
        }
    }

    held
}
