//! Finds the channels that should have an alert for an incident but don't have one yet.

use super::sent::SentAlerts;
use super::{AlertLevel, AlertMembership, AlertSnapshot, Reconciler, SeverityChange};
use crate::correlation::{Scope, Verdict};
use crate::ids::ChannelId;
use crate::incident::{Finding, Incident, IncidentState, Track, severity_with_cause};
use crate::notification::suppression::{ActiveSuppression, incident_suppression};
use crate::paging::waits::{RESULT_POLL_INTERVAL, UNSTABLE_RECHECK_DELAY};
use crate::time::Timestamp;
use std::collections::BTreeMap;

/// Whether an incident may currently trigger a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MuteState {
    Unmuted,
    /// Muted until the given time or, with `None`, until the next reconciliation request.
    Muted(Option<Timestamp>),
}

impl AlertSnapshot {
    /// Returns `true` if the incident became ready to notify users about since alerts were last
    /// updated. It then needs an alert, even if it has already resolved.
    fn is_newly_announced(&self, incident: &Incident) -> bool {
        incident
            .announcement
            .zip(self.announced_since)
            .is_some_and(|(announcement, since)| announcement.at >= since)
            && !self.legacy_announcements.contains_key(&incident.id)
    }

    /// Returns the longest silence or maintenance window that mutes the incident at `now`.
    pub fn active_suppression(
        &self,
        incident: &Incident,
        now: Timestamp,
    ) -> Option<ActiveSuppression> {
        let paging = &self.paging;
        let ids = [incident.id, self.lead_id(incident)];
        incident_suppression(
            paging.suppressions_for(incident),
            &paging.routing_attributes(incident),
            &ids,
            now,
        )
    }

    pub(super) fn mute_state(&self, incident: &Incident, now: Timestamp) -> MuteState {
        let is_open_and_idle =
            incident.resolved_at.is_none() && !self.pending_incidents.contains(&incident.id);
        let Some(announcement) = incident.announcement.filter(|_| is_open_and_idle) else {
            return MuteState::Muted(None);
        };
        if let Some(suppression) = self.active_suppression(incident, now) {
            return MuteState::Muted(Some(suppression.until));
        }

        let Some(monitor) = self.paging.monitor(incident) else { return MuteState::Unmuted };
        let recheck_at = (!self.is_frozen).then_some(now + UNSTABLE_RECHECK_DELAY);
        if incident.finding() != announcement.finding {
            return MuteState::Muted(if incident.paged { recheck_at } else { None });
        }

        let is_ongoing = self.is_newly_announced(incident)
            || incident.track == Track::Certificate
            || monitor.verdict == incident.verdict
            || (incident.verdict, monitor.verdict) == (Verdict::Down, Verdict::Unknown);
        if is_ongoing { MuteState::Unmuted } else { MuteState::Muted(recheck_at) }
    }
}

/// Recalculates the severity of open incidents from their monitors' current labels.
///
/// An acknowledgement only covers the severity that users were notified of, so a higher severity
/// must be acknowledged again.
pub(super) fn update_severities(
    snapshot: &mut AlertSnapshot,
    sent_alerts: &SentAlerts,
    now: Timestamp,
) -> Vec<SeverityChange> {
    let restarted_ids = snapshot.incidents_to_restart(now);
    let open_incidents =
        snapshot.paging.incidents.values().filter(|incident| incident.resolved_at.is_none());
    let changes = open_incidents.filter_map(|incident| {
        let severity = snapshot.paging.monitor(incident).map_or(incident.severity, |monitor| {
            let state = (incident.verdict, incident.scope);
            severity_with_cause(state, incident.cause.as_deref(), &monitor.spec.labels)
        });
        let notified_severity =
            sent_alerts.for_incident(incident.id).map(|row| row.level.severity).max();
        let is_raised = incident.state == IncidentState::Acknowledged
            && severity > notified_severity.unwrap_or(incident.severity)
            && snapshot.mute_state(incident, now) == MuteState::Unmuted;
        let is_realert = restarted_ids.contains(&incident.id);
        let needs_acknowledgement = is_raised || is_realert;
        let change = SeverityChange {
            incident_id: incident.id,
            severity,
            needs_acknowledgement,
            is_realert,
        };
        (severity != incident.severity || needs_acknowledgement).then_some(change)
    });
    let changes: Vec<SeverityChange> = changes.collect();

    for change in &changes {
        let Some(incident) = snapshot.paging.incidents.get_mut(&change.incident_id) else {
            continue;
        };
        incident.severity = change.severity;
        if change.needs_acknowledgement {
            incident.state = IncidentState::Open;
            // Escalation delays are measured from this time, so reset it to restart from the first
            // step.
            incident.announcement.iter_mut().for_each(|announcement| announcement.at = now);
        }
    }

    changes
}

impl Reconciler<'_> {
    pub(super) fn add_desired_alerts(&mut self, sent_alerts: &mut SentAlerts) {
        let snapshot = self.snapshot;
        let routes = &self.recipients.routes;
        let next_route_change = routes.iter().filter_map(|route| route.next_change(self.now)).min();

        // Whether each alert is waiting for results, keyed by the ID of its primary incident.
        let mut waits = BTreeMap::new();
        for incident in snapshot.paging.incidents.values() {
            let mute_state = snapshot.mute_state(incident, self.now);
            let due_at = match mute_state {
                MuteState::Unmuted => next_route_change,
                MuteState::Muted(until) => until,
            };
            if let Some(at) = due_at {
                self.schedule_at(incident, at);
            }

            let is_newly_announced = snapshot.is_newly_announced(incident);
            let is_handover = !is_newly_announced
                && incident.state != IncidentState::Open
                && sent_alerts.for_incident(incident.id).next().is_some();
            let channels = if is_newly_announced {
                self.recipients.channels_for_incident(
                    &snapshot.paging,
                    &self.incident_at_announcement(incident),
                )
            } else if mute_state == MuteState::Unmuted {
                let mut channels = self.channels_to_notify(incident, sent_alerts);
                channels.retain(|id| {
                    !sent_alerts.covers(incident, *id)
                        && (!is_handover
                            || self.recipients.accepts_handover(&snapshot.paging, incident, *id))
                });
                // A channel that comes on call must not be paged for an outage that may have ended.
                let is_outage = incident.monitor_id().is_some() && incident.finding().is_outage();
                let is_awaiting_results = || self.is_alert_awaiting_results(incident);
                if is_outage
                    && !channels.is_empty()
                    && *waits.entry(snapshot.lead_id(incident)).or_insert_with(is_awaiting_results)
                {
                    self.schedule_at(incident, self.now + RESULT_POLL_INTERVAL);
                    continue;
                }
                channels
            } else {
                continue;
            };
            for channel_id in channels {
                self.add_to_alert(sent_alerts, incident, channel_id, is_handover);
            }
        }
    }

    /// Decides for the incident's whole group, so that one message reports all of its members.
    fn is_alert_awaiting_results(&self, incident: &Incident) -> bool {
        let group = self.snapshot.group_of(incident);
        match group.and_then(|group| self.incidents_by_group.get(&group.id)) {
            Some(members) => self.is_awaiting_results(members),
            None => self.is_awaiting_results(&[incident]),
        }
    }

    /// Returns the incident as it was when its alert was triggered. In a large group of incidents,
    /// some regions may recover before the alert is processed.
    fn incident_at_announcement(&self, incident: &Incident) -> Incident {
        if incident.paged && incident.monitor_id().is_some() && incident.finding() != Finding::Down
        {
            return self.as_outage(incident);
        }
        incident.clone()
    }

    /// Returns the incident as it was before some of its regions recovered.
    pub(super) fn as_outage(&self, incident: &Incident) -> Incident {
        let severity = self.snapshot.paging.notification_severity(incident, true);
        Incident { verdict: Verdict::Down, scope: Scope::Regional, severity, ..incident.clone() }
    }

    /// Returns the channels to notify of `incident`.
    ///
    /// A global outage affects fewer and fewer regions as it recovers. This doesn't notify routes
    /// that only match such smaller outages.
    fn channels_to_notify(&self, incident: &Incident, sent_alerts: &SentAlerts) -> Vec<ChannelId> {
        let mut channels = self.recipients.channels_for_incident(&self.snapshot.paging, incident);
        if incident.scope != Scope::Global
            && sent_alerts.for_incident(incident.id).any(|row| row.level.is_global)
        {
            let global_channels = self.channels_if_global(incident);
            channels.retain(|channel| global_channels.contains(channel));
        }
        channels
    }

    /// Returns the channels that the incident would be routed to if its scope were global.
    pub(super) fn channels_if_global(&self, incident: &Incident) -> Vec<ChannelId> {
        let global_incident = Incident { scope: Scope::Global, ..incident.clone() };
        self.recipients.channels_for_incident(&self.snapshot.paging, &global_incident)
    }

    /// Adds the incident to an alert on the channel, unless it already belongs to one.
    pub(super) fn add_to_alert(
        &mut self,
        sent_alerts: &mut SentAlerts,
        incident: &Incident,
        channel_id: ChannelId,
        is_handover: bool,
    ) {
        if sent_alerts.covers(incident, channel_id)
            || incident.details.exempt_channels.contains(&channel_id)
            || (incident.resolved_at.is_some() && sent_alerts.has_ended(incident.id, channel_id))
        {
            return;
        }

        let key = sent_alerts.alert_key(incident.id, channel_id);
        let row = AlertMembership {
            incident_id: incident.id,
            key: key
                .unwrap_or_else(|| self.snapshot.alert_key(self.recipients, incident, channel_id)),
            level: AlertLevel { is_handover, ..AlertLevel::from_incident(incident) },
            event_number: None,
            is_ended: false,
        };

        sent_alerts.insert(row);
        self.changes.sent_alerts.push(row);
        if !incident.paged && !incident.stays_warning {
            self.changes.new_warnings.extend([incident.id]);
        }
    }
}
