//! Predicts the next notifications for an incident, assuming that nothing changes and nobody
//! acknowledges it.
//!
//! Rather than duplicating any rules, this runs [`reconcile_alerts`] at each time that the previous
//! run schedules. It therefore follows route hours and silences exactly as real notifications do.

use super::{AlertChanges, AlertKey, AlertMessage, AlertSnapshot, Outbox, compare};
use crate::ids::{ChannelId, IncidentId};
use crate::incident::{Incident, IncidentState};
use crate::notification::suppression::ActiveSuppression;
use crate::paging::RecipientResolver;
use crate::time::{TimeDelta, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// How far ahead a forecast looks. This exceeds the longest escalation delay and reminder interval.
pub const FORECAST_MS: TimeDelta = TimeDelta::from_days(8);
/// Maximum number of reconciliations to simulate when searching for one follow-up.
const COMPARISONS: usize = 32;

/// The acknowledgement status and upcoming notifications of an incident and any group that it
/// leads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Forecast {
    /// Number of open incidents that haven't been acknowledged.
    pub unacknowledged: usize,
    pub acknowledged: usize,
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
/// and suppressed periods for the next [`FORECAST_HORIZON_MS`].
pub fn forecast(
    mut snapshot: AlertSnapshot,
    recipients: &RecipientResolver,
    incident_id: IncidentId,
    now: Timestamp,
) -> Forecast {
    (snapshot.is_frozen, snapshot.returned_at) = (true, None);
    snapshot.outbox.values_mut().for_each(|outbox| outbox.is_pending = false);

    let is_concerned = |it: &&Incident| {
        it.resolved_at.is_none() && [it.id, snapshot.lead_of(it)].contains(&incident_id)
    };
    let open: Vec<&Incident> = snapshot.paging.incidents.values().filter(is_concerned).collect();
    let unacknowledged = open.iter().filter(|it| it.state == IncidentState::Open);
    let ids: BTreeSet<IncidentId> = unacknowledged.map(|it| it.id).collect();

    // Disable reminders when searching for an escalation, because frequent reminders could exhaust
    // the iteration limit first.
    let mut steps = recipients.clone();
    steps.channels.values_mut().for_each(|channel| channel.remind_every_ms = None);
    let has_steps = recipients.routes.iter().any(|route| !route.escalate.is_empty());
    let has_reminders = recipients.channels.values().any(|it| it.remind_every_ms.is_some());
    let search = |recipients, is_step| next(snapshot.clone(), recipients, (&ids, is_step), now);

    Forecast {
        unacknowledged: ids.len(),
        acknowledged: open.len() - ids.len(),
        suppression: open.iter().map(|it| snapshot.suppression(it, now)).min().flatten(),
        escalation: (has_steps && !ids.is_empty()).then(|| search(steps, true)).flatten(),
        reminder: (has_reminders && !ids.is_empty())
            .then(|| search(recipients.clone(), false))
            .flatten(),
    }
}

/// Finds the next escalation step (if `is_escalation`) or reminder for any alert that contains an
/// incident in `ids`.
fn next(
    mut snapshot: AlertSnapshot,
    mut recipients: RecipientResolver,
    (ids, is_step): (&BTreeSet<IncidentId>, bool),
    now: Timestamp,
) -> Option<FollowUp> {
    let mut at = now;
    for _ in 0..COMPARISONS {
        recipients.at = at;
        let changes = compare(snapshot.clone(), &recipients, "", at);
        snapshot.take_over(&changes, at);

        let rows = snapshot.held.iter().filter(|row| ids.contains(&row.incident_id));
        let alerts: BTreeSet<AlertKey> = rows.map(|row| row.key).collect();
        let messages = changes.messages.iter().filter(|message| alerts.contains(&key(message)));
        let found = messages.filter_map(|it| Some((it.channel_id, it.notice.follow_up.as_ref()?)));
        let found: Vec<_> = found.filter(|(_, it)| it.step.is_some() == is_step).collect();
        if let Some((_, last)) = found.iter().max_by_key(|(_, it)| it.step) {
            let channels = found.iter().map(|(channel_id, _)| *channel_id).collect();
            return Some(FollowUp { at, channels, route: last.route.clone(), step: last.step });
        }

        at = changes.due.into_values().min().filter(|due| *due <= now + FORECAST_MS)?;
    }
    None
}

fn key(message: &AlertMessage) -> AlertKey {
    AlertKey { lead: message.notice.incident_id, channel_id: message.channel_id }
}

impl AlertSnapshot {
    /// Updates the snapshot as if `changes` had been stored and their messages delivered.
    fn take_over(&mut self, changes: &AlertChanges, at: Timestamp) {
        let rows = self.held.iter().chain(&changes.held);
        let rows: BTreeMap<_, _> =
            rows.map(|row| ((row.incident_id, row.key.channel_id), *row)).collect();
        (self.held, self.announced_since) = (rows.into_values().collect(), None);
        for message in &changes.messages {
            let first_event = message.notice.event_number;
            let sent = Outbox { first_event, at, end_event: None, is_pending: false };
            self.outbox.insert(key(message), sent);
        }
    }
}
