//! Reconciles each channel's desired alerts with the alerts already sent to it, producing a message
//! for each difference.
//!
//! | File | Responsibility |
//! |---|---|
//! | `sent.rs` | The alerts sent to a channel, with a row for each incident in an alert |
//! | `desired.rs` | The channels that should have an alert for an incident |
//! | `escalation.rs` | Escalation steps and reminders that are due |
//! | `difference.rs` | The message, if any, that an alert needs |
//! | `wording.rs` | The content of that message, based on the current state |
//! | `forecast.rs` | Predicting the next step and reminder by reconciling at future times |
//! | `old_rows.rs` | Alerts sent by an older version |
//!
//! On each channel, an incident stays in the same alert until that alert resolves. An alert is
//! identified by the ID of its incident or its group's lead. Suppressions, acknowledgements and
//! route hours only prevent new messages.
//!
//! Reconciling again has no effect until the state changes or a time in [`AlertChanges::due`] is
//! reached.

mod difference;
mod escalation;
mod forecast;
mod held;
mod old_rows;
mod wanted;
mod wording;

use super::{PagingSnapshot, RecipientResolver, StoredGroup, TimelineNote};
use crate::ids::{ChannelId, GroupId, IncidentId};
use crate::incident::{Announcement, Incident};
use crate::notification::Notice;
use crate::severity::Severity;
use crate::time::Timestamp;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use uuid::Uuid;

pub use escalation::RETURN_MS;
pub use forecast::{FORECAST_MS, FollowUp, Forecast, forecast};
pub use held::{AlertKey, HeldMember, Level, Mark, Outbox};

/// The state needed to reconcile a set of incidents, including all other incidents that share a
/// group or alert with them.
#[derive(Debug, Clone, Default)]
pub struct AlertSnapshot {
    /// The incidents, their monitors and SLOs, and the suppressions.
    pub paging: PagingSnapshot,
    /// The groups that the incidents belong to or lead, keyed by group ID.
    pub groups: BTreeMap<GroupId, StoredGroup>,
    pub held: Vec<HeldMember>,
    pub outbox: BTreeMap<AlertKey, Outbox>,
    /// Incidents with a change that hasn't been announced yet.
    pub waiting: BTreeSet<IncidentId>,
    /// Announcements made at or after this time haven't been reconciled yet.
    pub announced_since: Option<Timestamp>,
    /// Announcement times for incidents that an older version announced, keyed by incident ID.
    pub announced_before: BTreeMap<IncidentId, Timestamp>,
    /// The periods covered by silences and maintenance windows, keyed by monitor ID or by the ID of
    /// a directly silenced incident.
    pub paused: BTreeMap<Uuid, Vec<Range<Timestamp>>>,
    /// When the control plane resumed after downtime, if that was within the last
    /// [`RESUME_GRACE_PERIOD_MS`].
    pub returned_at: Option<Timestamp>,
    /// The evidence for each incident's announcement (see
    /// [`PagingChanges::evidence`](super::PagingChanges)).
    pub evidence: BTreeMap<IncidentId, Value>,
    /// Whether to assume that no verdict will change, and so skip polling for changes. Used for
    /// forecasts.
    pub is_frozen: bool,
}

/// The result of reconciling alerts, to be stored in one transaction.
#[derive(Debug, Default)]
pub struct AlertChanges {
    /// New and updated records of the alerts sent to each channel.
    pub held: Vec<HeldMember>,
    pub messages: Vec<AlertMessage>,
    /// The timeline events that the messages refer to. They are numbered on from each incident's
    /// latest event.
    pub notes: Vec<TimelineNote>,
    pub regrades: Vec<Regrade>,
    /// Announcements made by an older version, converted to the current format.
    pub announced: BTreeMap<IncidentId, Announcement>,
    /// Warning incidents that have been included in an alert for the first time.
    pub new_warnings: BTreeSet<IncidentId>,
    /// Groups whose summary changed or that sent their first alert.
    pub groups: Vec<StoredGroup>,
    /// When to reconcile again even if nothing changes, keyed by the ID of the incident or its
    /// group's lead.
    pub due: BTreeMap<IncidentId, Timestamp>,
}

/// A notification to add to the outbox.
#[derive(Debug, Clone, PartialEq)]
pub struct AlertMessage {
    pub channel_id: ChannelId,
    pub notice: Notice,
    /// The incidents that this message reports to the channel for the first time.
    pub begins: Vec<IncidentId>,
}

/// An open incident whose severity differs from the stored value, or exceeds the severity at which
/// it was acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Regrade {
    pub incident_id: IncidentId,
    pub severity: Severity,
    pub needs_acknowledgement: bool,
}

/// Computes the messages needed to bring every channel up to date at `now`. `public_url` is the
/// base URL for links.
pub fn compare(
    mut snapshot: AlertSnapshot,
    recipients: &RecipientResolver,
    public_url: &str,
    now: Timestamp,
) -> AlertChanges {
    let mut changes = AlertChanges::default();
    let mut held = old_rows::complete(&mut snapshot, recipients, &mut changes);
    changes.regrades = wanted::regrade(&mut snapshot, &held, now);

    let mut comparison = Comparison::new(&snapshot, recipients, public_url, now, changes);
    comparison.add_wanted(&mut held);
    let mut steps = comparison.add_escalated(&mut held);
    for (key, members) in held.into_alerts() {
        comparison.settle(key, members, steps.remove(&key));
    }
    comparison.finish()
}

struct Comparison<'a> {
    snapshot: &'a AlertSnapshot,
    recipients: &'a RecipientResolver,
    public_url: &'a str,
    now: Timestamp,
    /// The incidents in each group, including those only listed as dependants.
    by_group: BTreeMap<GroupId, Vec<&'a Incident>>,
    /// New timeline events by incident ID. Each is the reason for a message and the channels that
    /// receive it.
    events: BTreeMap<IncidentId, Vec<(String, Vec<ChannelId>)>>,
    /// The groups that have been reported in a message.
    described: BTreeSet<GroupId>,
    changes: AlertChanges,
}

impl<'a> Comparison<'a> {
    fn new(
        snapshot: &'a AlertSnapshot,
        recipients: &'a RecipientResolver,
        public_url: &'a str,
        now: Timestamp,
        changes: AlertChanges,
    ) -> Self {
        let mut by_group: BTreeMap<GroupId, Vec<&Incident>> = BTreeMap::new();
        for incident in snapshot.paging.incidents.values() {
            if let Some(group) = incident.group_id {
                by_group.entry(group).or_default().push(incident);
            }
        }
        let (events, described) = Default::default();
        Self { snapshot, recipients, public_url, now, by_group, events, described, changes }
    }

    /// Schedules another reconciliation of the incident and its group, no later than `at`.
    fn compare_at(&mut self, incident: &Incident, at: Timestamp) {
        let due = self.changes.due.entry(self.snapshot.lead_of(incident)).or_insert(at);
        *due = (*due).min(at);
    }

    /// Returns the timeline event number for a message. Channels that are notified for the same
    /// reason share an event.
    fn event(&mut self, lead: &Incident, channel_id: ChannelId, why: String) -> i64 {
        let events = self.events.entry(lead.id).or_default();
        let index = events.iter().position(|(known, _)| *known == why).unwrap_or(events.len());
        if index == events.len() {
            events.push((why, Vec::new()));
        }
        events[index].1.push(channel_id);
        lead.last_event + 1 + index as i64
    }

    fn finish(mut self) -> AlertChanges {
        for (id, events) in std::mem::take(&mut self.events) {
            for (why, channels) in events {
                self.changes.notes.push(self.note(id, &why, &channels));
            }
        }

        for (id, members) in &self.by_group {
            let Some(group) = self.snapshot.groups.get(id) else { continue };
            let summary = self.summary(group, members);
            let paged = group.paged || self.described.contains(id);
            if (&summary, paged) != (&group.summary, group.paged) {
                self.changes.groups.push(StoredGroup { summary, paged, ..group.clone() });
            }
        }

        for regrade in self.changes.regrades.iter().filter(|it| it.needs_acknowledgement) {
            let summary =
                format!("It is {} now, so it needs a new acknowledgement", regrade.severity);
            self.changes.notes.push(TimelineNote::new(
                regrade.incident_id,
                "changed",
                summary,
                json!({ "acknowledgement": "outdated" }),
            ));
        }

        // If a row was updated more than once, keep only the last update.
        let rows =
            self.changes.held.into_iter().map(|row| ((row.incident_id, row.key.channel_id), row));
        self.changes.held = rows.collect::<BTreeMap<_, _>>().into_values().collect();
        self.changes
    }

    /// Builds the timeline event for a message. It says "queued" rather than "notified", because
    /// only the receiver's response confirms delivery.
    fn note(&self, incident_id: IncidentId, why: &str, channels: &[ChannelId]) -> TimelineNote {
        let mut channels: Vec<_> =
            channels.iter().filter_map(|id| self.recipients.channels.get(id)).collect();
        channels.sort_by_key(|channel| &channel.name);
        let names = |is_disabled: bool| {
            let some = channels.iter().filter(|channel| channel.is_disabled == is_disabled);
            some.map(|channel| channel.name.as_str()).collect::<Vec<_>>()
        };

        let (working, disabled) = (names(false), names(true));
        let is = if disabled.len() == 1 { "is" } else { "are" };
        let disabled =
            (!disabled.is_empty()).then(|| format!("{} {is} disabled", disabled.join(", ")));
        let (kind, summary) = match (working.join(", "), disabled) {
            (names, None) => ("paged", format!("Queued for {names} ({why})")),
            (names, Some(off)) if names.is_empty() => {
                ("held", format!("Nobody was notified ({why}): {off}"))
            }
            (names, Some(off)) => ("paged", format!("Queued for {names} ({why}); {off}")),
        };

        let mut evidence =
            self.snapshot.evidence.get(&incident_id).cloned().unwrap_or_else(|| json!({}));
        evidence["channels"] = json!(working);
        TimelineNote::new(incident_id, kind, summary, evidence)
    }
}

impl AlertSnapshot {
    /// Returns the group with which `incident` was announced, if any.
    fn group_of(&self, incident: &Incident) -> Option<&StoredGroup> {
        self.groups.get(&incident.group_id?).filter(|group| group.has_member(incident))
    }

    /// Returns the ID of the lead of the incident's group, or the incident's own ID if it has no
    /// group.
    fn lead_of(&self, incident: &Incident) -> IncidentId {
        self.group_of(incident).map_or(incident.id, |group| group.lead_incident_id)
    }

    /// Returns `true` if the incident is resolved and its resolution has been announced.
    fn is_over(&self, incident: &Incident) -> bool {
        incident.resolved_at.is_some() && !self.waiting.contains(&incident.id)
    }
}
