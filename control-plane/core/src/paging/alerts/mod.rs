//! Compares what each channel should hold with what it holds. A message is the difference.
//!
//! | file | has |
//! |---|---|
//! | `held.rs` | what a channel holds: alerts, each with a row for every incident in it |
//! | `wanted.rs` | the channels that should hold an incident |
//! | `escalation.rs` | the steps of routes and the reminders that are due |
//! | `difference.rs` | the message that one alert needs, if any |
//! | `wording.rs` | that message, from the present facts |
//! | `forecast.rs` | the next step and the next reminder, from comparisons at later times |
//! | `old_rows.rs` | what a channel holds from an older version |
//!
//! A channel holds an incident in one alert until that ends. The alert has the id of the incident, or of its
//! group's lead. Suppressions, acknowledgements and a route's hours only stop new messages.
//!
//! Comparing again changes nothing until something else changes, or a time of [`AlertChanges::due`] comes.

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

/// Some incidents, with all others that share a group or an alert with them.
#[derive(Debug, Clone, Default)]
pub struct AlertSnapshot {
    /// The incidents with their monitors and objectives, and the suppressions.
    pub paging: PagingSnapshot,
    /// The groups of the incidents, and those that they lead.
    pub groups: BTreeMap<GroupId, StoredGroup>,
    pub held: Vec<HeldMember>,
    pub outbox: BTreeMap<AlertKey, Outbox>,
    /// Incidents with a change that is not announced yet.
    pub waiting: BTreeSet<IncidentId>,
    /// What was announced at this time or later has not been compared yet.
    pub announced_since: Option<Timestamp>,
    /// When an older version announced these incidents.
    pub announced_before: BTreeMap<IncidentId, Timestamp>,
    /// When silences and maintenance windows covered each monitor, or an incident that they name.
    pub paused: BTreeMap<Uuid, Vec<Range<Timestamp>>>,
    /// When the control plane returned from an absence, within the last [`RETURN_MS`].
    pub returned_at: Option<Timestamp>,
    /// See [`PagingChanges::evidence`](super::PagingChanges).
    pub evidence: BTreeMap<IncidentId, Value>,
    /// No verdict will change, so no comparison is due to look for that. A forecast assumes this.
    pub is_frozen: bool,
}

/// The changes to write in one transaction.
#[derive(Debug, Default)]
pub struct AlertChanges {
    /// Rows that are new or have changed.
    pub held: Vec<HeldMember>,
    pub messages: Vec<AlertMessage>,
    /// The events whose numbers the messages have. They follow the newest event of each incident.
    pub notes: Vec<TimelineNote>,
    pub regrades: Vec<Regrade>,
    /// The announcements of an older version, in the present form.
    pub announced: BTreeMap<IncidentId, Announcement>,
    /// The warnings that are in an alert for the first time.
    pub new_warnings: BTreeSet<IncidentId>,
    /// Groups with another summary, or with their first alert.
    pub groups: Vec<StoredGroup>,
    /// When time alone may make a difference, by an incident or the lead of its group.
    pub due: BTreeMap<IncidentId, Timestamp>,
}

/// A notification for the outbox.
#[derive(Debug, Clone, PartialEq)]
pub struct AlertMessage {
    pub channel_id: ChannelId,
    pub notice: Notice,
    /// The incidents of which it is the channel's first message.
    pub begins: Vec<IncidentId>,
}

/// An open incident whose severity is not the stored one, or is above its acknowledgement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Regrade {
    pub incident_id: IncidentId,
    pub severity: Severity,
    pub needs_acknowledgement: bool,
}

/// Compares at `now`. Links in messages begin with `public_url`.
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
    /// The incidents in each group, also the listed ones.
    by_group: BTreeMap<GroupId, Vec<&'a Incident>>,
    /// For each incident, why messages are made, each with its channels. These are its new events.
    events: BTreeMap<IncidentId, Vec<(String, Vec<ChannelId>)>>,
    /// The groups that a message describes.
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

    /// Asks for another comparison of the incident and its group.
    fn compare_at(&mut self, incident: &Incident, at: Timestamp) {
        let due = self.changes.due.entry(self.snapshot.lead_of(incident)).or_insert(at);
        *due = (*due).min(at);
    }

    /// The number of the event for a message. Channels that get one for the same reason share it.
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
        // The last change of a row counts.
        let rows =
            self.changes.held.into_iter().map(|row| ((row.incident_id, row.key.channel_id), row));
        self.changes.held = rows.collect::<BTreeMap<_, _>>().into_values().collect();
        self.changes
    }

    /// Only a receiver's answer shows that people were notified, so the timeline does not claim it.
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
    /// The group with which the incident was announced.
    fn group_of(&self, incident: &Incident) -> Option<&StoredGroup> {
        self.groups.get(&incident.group_id?).filter(|group| group.has_member(incident))
    }

    /// The lead of its group, or the incident itself.
    fn lead_of(&self, incident: &Incident) -> IncidentId {
        self.group_of(incident).map_or(incident.id, |group| group.lead_incident_id)
    }

    /// Whether it has ended, and that is announced.
    fn is_over(&self, incident: &Incident) -> bool {
        incident.resolved_at.is_some() && !self.waiting.contains(&incident.id)
    }
}
