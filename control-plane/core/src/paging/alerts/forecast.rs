//! Says what is sent next about an incident if nothing changes and nobody acknowledges it.
//!
//! It has no rules of its own. It runs [`compare`] at each time that the comparison asks for, so it
//! follows the hours of routes and the end of a silence as the messages do.

use super::{AlertChanges, AlertKey, AlertMessage, AlertSnapshot, Outbox, compare};
use crate::ids::{ChannelId, IncidentId};
use crate::incident::{Incident, IncidentState};
use crate::notification::suppression::ActiveSuppression;
use crate::paging::RecipientResolver;
use crate::time::{TimeDelta, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// How far a forecast looks ahead, ms. It exceeds the latest step and the rarest reminder.
pub const FORECAST_MS: TimeDelta = TimeDelta::from_days(8);
/// How many comparisons a search for one follow-up takes at most.
const COMPARISONS: usize = 32;

/// What holds for an incident, and for the group that it leads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Forecast {
    /// How many of these incidents are open, and not acknowledged.
    pub unacknowledged: usize,
    pub acknowledged: usize,
    /// Set if all of them are suppressed. Of several suppressions, the one that ends first.
    pub suppression: Option<ActiveSuppression>,
    pub escalation: Option<FollowUp>,
    pub reminder: Option<FollowUp>,
}

/// The messages of one time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FollowUp {
    pub at: Timestamp,
    pub channels: BTreeSet<ChannelId>,
    /// The route and the number of its step. A reminder has neither.
    pub route: Option<String>,
    pub step: Option<usize>,
}

/// `snapshot` has the suppressions and pauses of the next [`FORECAST_MS`] too.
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
    // Frequent reminders would use up the comparisons before the next step.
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

/// The first step, or the first reminder, in an alert that has one of the incidents `ids`.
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
    /// The snapshot after `changes` are stored, and their messages delivered.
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
