//! Reconstructs sent alerts from data written by older versions, which only store deliveries.
//!
//! This also covers rolling upgrades, during which an older replica may open and resolve alerts.

use super::sent::SentAlerts;
use super::{AlertChanges, AlertKey, AlertLevel, AlertMembership, AlertSnapshot};
use crate::ids::IncidentId;
use crate::incident::{Announcement, Finding};
use crate::paging::RecipientResolver;

/// Returns the incidents that each open alert covers. Entries that had to be reconstructed, or that
/// have just ended, are also added to `changes`.
pub(super) fn reconstruct_sent_alerts(
    snapshot: &mut AlertSnapshot,
    recipients: &RecipientResolver,
    changes: &mut AlertChanges,
) -> SentAlerts {
    let mut sent_alerts = SentAlerts::default();
    for row in snapshot
        .sent_alerts
        .iter()
        .filter(|row| recipients.channels.contains_key(&row.key.channel_id))
    {
        let resolution_event = snapshot.outbox.get(&row.key).and_then(|outbox| outbox.end_event);
        let is_ended = row.is_ended
            || row.event_number.is_some_and(|first_event| resolution_event > Some(first_event));
        changes
            .sent_alerts
            .extend((is_ended != row.is_ended).then_some(AlertMembership { is_ended, ..*row }));
        sent_alerts.insert(AlertMembership { is_ended, ..*row });
    }

    let is_legacy = |id: &IncidentId| snapshot.legacy_announcements.contains_key(id);
    for incident in snapshot.paging.incidents.values().filter(|incident| is_legacy(&incident.id)) {
        for (channel_id, channel) in &recipients.channels {
            let group_lead = (!channel.is_per_incident).then(|| snapshot.lead_id(incident));
            let lead_ids = [Some(incident.id), group_lead].into_iter().flatten();
            let mut open_alerts = lead_ids.filter_map(|lead| {
                let key = AlertKey { lead, channel_id: *channel_id };
                Some((key, snapshot.outbox.get(&key).filter(|outbox| outbox.end_event.is_none())?))
            });
            let is_known = sent_alerts.contains(incident.id, *channel_id)
                || sent_alerts.has_ended(incident.id, *channel_id);
            if !is_known && let Some((key, outbox)) = open_alerts.next() {
                let mut level = AlertLevel::from_incident(incident);
                if incident.paged {
                    level.finding = Finding::Down;
                    level.severity = snapshot.paging.notification_severity(incident, true);
                } else {
                    level.finding = level.finding.min(Finding::Unconfirmed);
                }

                let event_number = Some(outbox.first_event);
                let row = AlertMembership {
                    incident_id: incident.id,
                    key,
                    level,
                    event_number,
                    is_ended: false,
                };
                sent_alerts.insert(row);
                changes.sent_alerts.push(row);
            }
        }
    }

    for (id, announced_at) in &snapshot.legacy_announcements {
        if let Some(incident) = snapshot.paging.incidents.get_mut(id) {
            let announcement =
                Announcement::new(!incident.paged, incident.finding(), *announced_at);
            incident.announcement = Some(announcement);
            // Don't migrate a resolved incident that has no alert. Its old-format flags are the
            // only remaining record that users were notified.
            if incident.resolved_at.is_none() || sent_alerts.for_incident(*id).next().is_some() {
                changes.migrated_announcements.insert(*id, announcement);
            }
        }
    }

    sent_alerts
}
