//! Predicts the next notifications for an incident, assuming that nothing changes and nobody
//! acknowledges it.
//!
//! Rather than duplicating any rules, this runs [`reconcile_alerts`] at each time that the previous
//! run schedules. It therefore follows route hours and silences exactly as real notifications do.

use super::{AlertChanges, AlertKey, AlertMessage, AlertSnapshot, Outbox, reconcile_alerts};
use crate::ids::{ChannelId, IncidentId};
use crate::incident::{Incident, IncidentState};
use crate::notification::suppression::ActiveSuppression;
use crate::paging::RecipientResolver;
use crate::time::{TimeDelta, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// How far ahead a forecast looks. This exceeds the longest escalation delay and reminder interval.
pub const FORECAST_HORIZON: TimeDelta = TimeDelta::from_days(8);
/// Maximum number of reconciliations to simulate when searching for the next reminder or escalation
/// step.
const MAX_ITERATIONS: usize = 32;

/// The acknowledgement status and upcoming notifications of an incident. For a group's primary
/// incident, this covers the whole group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Forecast {
    /// Number of open incidents that haven't been acknowledged.
    pub unacknowledged_count: usize,
    pub acknowledged_count: usize,
    /// The names of the open incidents' subjects, in alphabetical order.
    pub subjects: BTreeSet<String>,
    /// The channels that have an alert for any of the open incidents.
    pub alerted_channels: BTreeSet<ChannelId>,
    /// The suppression that ends first, if all of the open incidents are suppressed.
    pub suppression: Option<ActiveSuppression>,
    pub escalation: Option<FollowUp>,
    pub reminder: Option<FollowUp>,
}

/// An upcoming escalation step or reminder, and the channels that will receive it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FollowUp {
    pub at: Timestamp,
    pub channels: BTreeSet<ChannelId>,
    /// The name of the escalating route. Like `step`, this is `None` for a reminder.
    pub route: Option<String>,
    pub step: Option<usize>,
}

/// Predicts an incident's next escalation and reminder. `snapshot` must include the suppressions
/// and suppressed periods for the next [`FORECAST_HORIZON`]. The group members in `excluded_ids` are
/// left out.
pub fn forecast(
    mut snapshot: AlertSnapshot,
    recipients: &RecipientResolver,
    incident_id: IncidentId,
    excluded_ids: &BTreeSet<IncidentId>,
    now: Timestamp,
) -> Forecast {
    (snapshot.is_frozen, snapshot.paging.resumed_at) = (true, None);
    snapshot.outbox.values_mut().for_each(|outbox| outbox.is_pending = false);

    let is_relevant = |incident: &&Incident| {
        incident.resolved_at.is_none()
            && [incident.id, snapshot.lead_id(incident)].contains(&incident_id)
            && !excluded_ids.contains(&incident.id)
    };
    let open_incidents: Vec<&Incident> =
        snapshot.paging.incidents.values().filter(is_relevant).collect();
    let unacknowledged_incidents =
        open_incidents.iter().filter(|incident| incident.state == IncidentState::Open);
    let ids: BTreeSet<IncidentId> = unacknowledged_incidents.map(|incident| incident.id).collect();

    let open_ids: BTreeSet<IncidentId> =
        open_incidents.iter().map(|incident| incident.id).collect();
    let open_rows = snapshot.sent_alerts.iter().filter(|row| open_ids.contains(&row.incident_id));

    // Disable reminders when searching for an escalation, because frequent reminders could exhaust
    // the iteration limit first.
    let mut escalation_recipients = recipients.clone();
    escalation_recipients.channels.values_mut().for_each(|channel| channel.remind_every = None);
    let has_steps = recipients.has_escalations();
    let has_reminders = recipients.channels.values().any(|channel| channel.remind_every.is_some());
    let search = |recipients, is_escalation| {
        find_next_follow_up(snapshot.clone(), recipients, &ids, is_escalation, now)
    };

    Forecast {
        unacknowledged_count: ids.len(),
        acknowledged_count: open_incidents.len() - ids.len(),
        subjects: open_incidents.iter().map(|incident| incident.subject_name.clone()).collect(),
        alerted_channels: open_rows.map(|row| row.key.channel_id).collect(),
        suppression: open_incidents
            .iter()
            .map(|incident| snapshot.active_suppression(incident, now))
            .min()
            .flatten(),
        escalation: (has_steps && !ids.is_empty())
            .then(|| search(escalation_recipients, true))
            .flatten(),
        reminder: (has_reminders && !ids.is_empty())
            .then(|| search(recipients.clone(), false))
            .flatten(),
    }
}

/// Finds the next escalation step (if `is_escalation`) or reminder for any alert that contains an
/// incident in `ids`.
fn find_next_follow_up(
    mut snapshot: AlertSnapshot,
    mut recipients: RecipientResolver,
    ids: &BTreeSet<IncidentId>,
    is_escalation: bool,
    now: Timestamp,
) -> Option<FollowUp> {
    let mut at = now;
    for _ in 0..MAX_ITERATIONS {
        recipients.advance_to(at);
        let changes = reconcile_alerts(snapshot.clone(), &recipients, "", at);
        snapshot.apply_changes(&changes, at);

        let rows = snapshot.sent_alerts.iter().filter(|row| ids.contains(&row.incident_id));
        let alerts: BTreeSet<AlertKey> = rows.map(|row| row.key).collect();
        let messages =
            changes.messages.iter().filter(|message| alerts.contains(&alert_key(message)));
        let follow_ups = messages
            .filter_map(|message| Some((message.channel_id, message.notice.follow_up.as_ref()?)));
        let follow_ups: Vec<_> =
            follow_ups.filter(|(_, follow_up)| follow_up.step.is_some() == is_escalation).collect();
        if let Some((_, last_follow_up)) =
            follow_ups.iter().max_by_key(|(_, follow_up)| follow_up.step)
        {
            let channels = follow_ups.iter().map(|(channel_id, _)| *channel_id).collect();
            return Some(FollowUp {
                at,
                channels,
                route: last_follow_up.route.clone(),
                step: last_follow_up.step,
            });
        }

        at = changes
            .next_reconcile_at
            .into_values()
            .min()
            .filter(|due_at| *due_at <= now + FORECAST_HORIZON)?;
    }
    None
}

fn alert_key(message: &AlertMessage) -> AlertKey {
    AlertKey { lead: message.notice.incident_id, channel_id: message.channel_id }
}

impl AlertSnapshot {
    /// Updates the snapshot as if `changes` had been stored and their messages delivered.
    fn apply_changes(&mut self, changes: &AlertChanges, at: Timestamp) {
        let rows = self.sent_alerts.iter().chain(&changes.sent_alerts);
        let rows: BTreeMap<_, _> =
            rows.map(|row| ((row.incident_id, row.key.channel_id), *row)).collect();
        (self.sent_alerts, self.announced_since) = (rows.into_values().collect(), None);
        self.apply_exemptions(&changes.silence_exemptions);
        for message in &changes.messages {
            let first_event = message.notice.event_number;
            let first_at = self.outbox.get(&alert_key(message)).map_or(at, |entry| entry.first_at);
            let outbox_entry =
                Outbox { first_event, first_at, at, end_event: None, is_pending: false };
            self.outbox.insert(alert_key(message), outbox_entry);
            self.reached_recipients.remove(&alert_key(message));
        }
    }
}
