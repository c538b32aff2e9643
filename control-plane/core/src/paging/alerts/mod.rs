//! Reconciles each channel's desired alerts with the alerts already sent to it, producing a message
//! for each difference.
//!
//! | File | Responsibility |
//! |---|---|
//! | `sent.rs` | The alerts sent to a channel, with a row for each incident in an alert |
//! | `desired.rs` | The channels that should have an alert for an incident |
//! | `ownership.rs` | The members of a group that a channel may see and act on |
//! | `acknowledgement.rs` | Acknowledgements and silences that cover later members of an alert |
//! | `escalation.rs` | Escalation steps and reminders that are due |
//! | `difference.rs` | The message, if any, that an alert needs |
//! | `realert.rs` | Alerting again after a lasting relapse |
//! | `wording.rs` | The content of that message, based on the current state |
//! | `group_wording.rs` | The part of the message that describes a group |
//! | `forecast.rs` | Predicting the next step and reminder by reconciling at future times |
//! | `old_rows.rs` | Alerts sent by an older version |
//!
//! On each channel, an incident stays in the same alert until that alert resolves. An alert is
//! identified by the ID of its incident or its group's lead. Suppressions, acknowledgements and
//! route hours only prevent new messages.
//!
//! Reconciling again has no effect until the state changes or a time in [`AlertChanges::next_reconcile_at`] is
//! reached.

mod acknowledgement;
mod desired;
mod difference;
mod escalation;
mod forecast;
mod group_wording;
mod notice;
mod old_rows;
mod ownership;
mod realert;
mod recovery;
mod sent;
mod wording;

use super::{
    LastOutage, MonitorRouting, PagingSnapshot, RecipientResolver, StoredGroup, TimelineNote,
};
use crate::correlation::Verdict;
use crate::ids::{ActorId, ChannelId, GroupId, IncidentId, MonitorId};
use crate::incident::{Announcement, Details, Incident, Track};
use crate::notification::Notice;
use crate::notification::route::ActiveRoute;
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::format_utc;
use serde_json::{Value, json};
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use uuid::Uuid;

pub use acknowledgement::InheritedAcknowledgement;
pub use forecast::{FORECAST_HORIZON, FollowUp, Forecast, forecast};
pub use ownership::{LinkCoverage, link_coverage};
pub use sent::{AlertKey, AlertLevel, AlertMembership, Outbox, ReconcileRequest};

/// The state needed to reconcile a set of incidents, including all other incidents that share a
/// group or alert with them.
#[derive(Debug, Clone, Default)]
pub struct AlertSnapshot {
    /// The incidents, their monitors and SLOs, and the suppressions.
    pub paging: PagingSnapshot,
    /// The groups that the incidents belong to or are the primary incident of, keyed by group ID.
    pub groups: BTreeMap<GroupId, StoredGroup>,
    pub sent_alerts: Vec<AlertMembership>,
    pub outbox: BTreeMap<AlertKey, Outbox>,
    /// The recipients for whom each alert has a message that went, or will go, to the channel's
    /// current destination. Alerts without any stored message have no entry.
    pub reached_recipients: BTreeMap<AlertKey, BTreeSet<String>>,
    /// The monitors that are the cause of a group, keyed by name.
    pub parent_monitors: BTreeMap<String, MonitorRouting>,
    /// The number of enabled monitors on each host that is the cause of a group, keyed by group ID.
    pub host_sizes: BTreeMap<GroupId, usize>,
    /// The latest outages of the monitors in [`Self::recovered_monitors_without_data`].
    pub last_outages: BTreeMap<MonitorId, LastOutage>,
    /// The team editors who acknowledged an incident. Only needed if there are later members.
    pub team_editors: BTreeSet<ActorId>,
    /// Incidents with a change whose notification is still pending.
    pub pending_incidents: BTreeSet<IncidentId>,
    /// Incidents that were approved for notification at or after this time still need their alerts
    /// created.
    pub announced_since: Option<Timestamp>,
    /// When an older version of the server decided to notify users of each incident, keyed by
    /// incident ID.
    pub legacy_announcements: BTreeMap<IncidentId, Timestamp>,
    /// The periods covered by silences and maintenance windows, keyed by monitor ID or by the ID of
    /// a directly silenced incident.
    pub suppressed_periods: BTreeMap<Uuid, Vec<Range<Timestamp>>>,
    /// The data behind the decision to notify users of each incident (see
    /// [`PagingChanges::evidence`](super::PagingChanges)).
    pub evidence: BTreeMap<IncidentId, Value>,
    /// Whether to assume that every monitor keeps its current status. Forecasts set this to skip
    /// polling for status changes.
    pub is_frozen: bool,
}

/// The result of reconciling alerts, to be stored in one transaction.
#[derive(Debug, Default)]
pub struct AlertChanges {
    /// New and updated records of the alerts sent to each channel.
    pub sent_alerts: Vec<AlertMembership>,
    pub messages: Vec<AlertMessage>,
    /// The timeline events that the messages refer to. They are numbered on from each incident's
    /// latest event.
    pub notes: Vec<TimelineNote>,
    pub severity_changes: Vec<SeverityChange>,
    pub acknowledgements: Vec<InheritedAcknowledgement>,
    /// The updated details of later members that their group's silence doesn't cover.
    pub silence_exemptions: BTreeMap<IncidentId, Details>,
    /// Notification decisions that an older version stored, converted to the current format.
    pub migrated_announcements: BTreeMap<IncidentId, Announcement>,
    /// Warning incidents that have been included in an alert for the first time.
    pub new_warnings: BTreeSet<IncidentId>,
    /// Groups whose summary changed or that sent their first alert.
    pub groups: Vec<StoredGroup>,
    /// When to reconcile the alerts again even if nothing changes, keyed by incident ID. A group
    /// uses the ID of its primary incident.
    pub next_reconcile_at: BTreeMap<IncidentId, Timestamp>,
}

/// A notification to add to the outbox.
#[derive(Debug, Clone, PartialEq)]
pub struct AlertMessage {
    pub channel_id: ChannelId,
    /// The recipients that get the message, or `None` for all of the channel's recipients.
    pub only_recipients: Option<BTreeSet<String>>,
    pub notice: Notice,
    /// The incident whose subject and regions the notice shows.
    pub subject_incident_id: IncidentId,
    /// The incidents that this message reports to the channel for the first time.
    pub new_incidents: Vec<IncidentId>,
    /// The incidents whose shared cause the message states.
    pub failures: Vec<IncidentId>,
}

/// A change in an open incident's severity. The new severity either differs from the stored value,
/// or is higher than when a user acknowledged the incident. A re-alert also needs a new
/// acknowledgement, at the same severity.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SeverityChange {
    pub incident_id: IncidentId,
    pub severity: Severity,
    /// Whether to clear any acknowledgement and restart the escalation.
    pub needs_acknowledgement: bool,
    pub is_realert: bool,
}

/// Computes the messages needed to bring every channel up to date at `now`. `public_url` is the
/// base URL for links.
pub fn reconcile_alerts(
    mut snapshot: AlertSnapshot,
    recipients: &RecipientResolver,
    public_url: &str,
    now: Timestamp,
) -> AlertChanges {
    let mut changes = AlertChanges::default();
    let mut sent_alerts =
        old_rows::reconstruct_sent_alerts(&mut snapshot, recipients, &mut changes);
    changes.silence_exemptions =
        acknowledgement::exempt_later_members(&mut snapshot, &sent_alerts, recipients, now);
    changes.severity_changes = desired::update_severities(&mut snapshot, &sent_alerts, now);
    changes.acknowledgements =
        acknowledgement::cover_later_members(&mut snapshot, &sent_alerts, recipients, now);

    let mut reconciler = Reconciler::new(&snapshot, recipients, public_url, now, changes);
    reconciler.add_desired_alerts(&mut sent_alerts);
    let mut steps = reconciler.apply_escalations(&mut sent_alerts);
    for (key, members) in sent_alerts.into_alerts() {
        reconciler.reconcile_alert(key, members, steps.remove(&key));
    }
    reconciler.finish()
}

struct Reconciler<'a> {
    snapshot: &'a AlertSnapshot,
    recipients: &'a RecipientResolver,
    public_url: &'a str,
    now: Timestamp,
    /// The incidents in each group, including those only listed as dependants.
    incidents_by_group: BTreeMap<GroupId, Vec<&'a Incident>>,
    /// The channels that own each grouped incident. Only computed if a message needs it.
    owners: OnceCell<BTreeSet<(IncidentId, ChannelId)>>,
    /// New timeline events by incident ID. Each is the reason for a message and the channels that
    /// receive it.
    events: BTreeMap<IncidentId, Vec<(String, Vec<ChannelId>)>>,
    /// The groups that have been reported in a message.
    notified_groups: BTreeSet<GroupId>,
    /// When the channel on call took over each alert, keyed by the index of the active route and the
    /// ID of the alert's primary incident.
    handovers: BTreeMap<(usize, IncidentId), Timestamp>,
    changes: AlertChanges,
}

impl<'a> Reconciler<'a> {
    fn new(
        snapshot: &'a AlertSnapshot,
        recipients: &'a RecipientResolver,
        public_url: &'a str,
        now: Timestamp,
        changes: AlertChanges,
    ) -> Self {
        let mut incidents_by_group: BTreeMap<GroupId, Vec<&Incident>> = BTreeMap::new();
        for incident in snapshot.paging.incidents.values() {
            if let Some(group) = incident.group_id {
                incidents_by_group.entry(group).or_default().push(incident);
            }
        }
        let (events, notified_groups) = Default::default();
        Self {
            snapshot,
            recipients,
            public_url,
            now,
            incidents_by_group,
            owners: OnceCell::new(),
            events,
            notified_groups,
            handovers: BTreeMap::new(),
            changes,
        }
    }

    /// Schedules another reconciliation of the incident and its group, no later than `at`.
    fn schedule_at(&mut self, incident: &Incident, at: Timestamp) {
        let due_at =
            self.changes.next_reconcile_at.entry(self.snapshot.lead_id(incident)).or_insert(at);
        *due_at = (*due_at).min(at);
    }

    /// Returns the timeline event number for a message. Channels that are notified for the same
    /// reason share an event.
    fn assign_event_number(
        &mut self,
        lead_incident: &Incident,
        channel_id: ChannelId,
        reason: String,
    ) -> i64 {
        let events = self.events.entry(lead_incident.id).or_default();
        let index =
            events.iter().position(|(existing, _)| *existing == reason).unwrap_or(events.len());
        if index == events.len() {
            events.push((reason, Vec::new()));
        }
        events[index].1.push(channel_id);
        lead_incident.last_event + 1 + index as i64
    }

    fn finish(mut self) -> AlertChanges {
        for (id, events) in std::mem::take(&mut self.events) {
            for (reason, channels) in events {
                self.changes.notes.push(self.timeline_note(id, &reason, &channels));
            }
        }

        for (id, members) in &self.incidents_by_group {
            let Some(group) = self.snapshot.groups.get(id) else { continue };
            let summary = self.group_summary(group, members);
            let paged = group.paged || self.notified_groups.contains(id);
            if (&summary, paged) != (&group.summary, group.paged) {
                self.changes.groups.push(StoredGroup { summary, paged, ..group.clone() });
            }
        }

        for change in
            self.changes.severity_changes.iter().filter(|change| change.needs_acknowledgement)
        {
            let summary = if change.is_realert {
                "Down again: the acknowledgement was cleared and escalation restarted".to_owned()
            } else {
                format!(
                    "Severity raised to {}, so the incident must be acknowledged again",
                    change.severity
                )
            };
            self.changes.notes.push(TimelineNote::new(
                change.incident_id,
                "changed",
                summary,
                json!({ "acknowledgement": "outdated" }),
            ));
        }

        let acknowledgements = self.changes.acknowledgements.iter();
        self.changes.notes.extend(acknowledgements.map(InheritedAcknowledgement::timeline_note));
        let exempt_ids = self.changes.silence_exemptions.keys().copied();
        self.changes.notes.extend(exempt_ids.map(acknowledgement::exemption_note));

        // If a row was updated more than once, keep only the last update.
        let rows = self
            .changes
            .sent_alerts
            .into_iter()
            .map(|row| ((row.incident_id, row.key.channel_id), row));
        self.changes.sent_alerts = rows.collect::<BTreeMap<_, _>>().into_values().collect();
        self.changes
    }

    /// Builds the timeline event for a message. It says "queued" rather than "notified", because
    /// only the receiver's response confirms delivery.
    fn timeline_note(
        &self,
        incident_id: IncidentId,
        reason: &str,
        channels: &[ChannelId],
    ) -> TimelineNote {
        let mut channels: Vec<_> =
            channels.iter().filter_map(|id| self.recipients.channels.get(id)).collect();
        channels.sort_by_key(|channel| &channel.name);
        let names = |is_disabled: bool| {
            let matching_channels =
                channels.iter().filter(|channel| channel.is_disabled == is_disabled);
            matching_channels.map(|channel| channel.name.as_str()).collect::<Vec<_>>()
        };

        let enabled_names = names(false);
        let disabled_names = names(true);
        let verb = if disabled_names.len() == 1 { "is" } else { "are" };
        let disabled_text = (!disabled_names.is_empty())
            .then(|| format!("{} {verb} disabled", disabled_names.join(", ")));
        let (kind, mut summary) = match (enabled_names.join(", "), disabled_text) {
            (names, None) => ("paged", format!("{reason} queued for {names}")),
            (names, Some(disabled_note)) if names.is_empty() => {
                ("held", format!("{reason} not sent: {disabled_note}"))
            }
            (names, Some(disabled_note)) => {
                ("paged", format!("{reason} queued for {names}; {disabled_note}"))
            }
        };

        summary.extend(self.describe_shifts(incident_id, &enabled_names));

        let mut evidence =
            self.snapshot.evidence.get(&incident_id).cloned().unwrap_or_else(|| json!({}));
        evidence["channels"] = json!(enabled_names);
        TimelineNote::new(incident_id, kind, summary, evidence)
    }

    /// Says which of the channels are on call for an alert. The timeline stores this, because the
    /// rotation may be edited later. It omits the shift's start, which an earlier edit may have moved.
    fn describe_shifts(
        &self,
        lead_id: IncidentId,
        channels: &[&str],
    ) -> impl Iterator<Item = String> {
        let paging = &self.snapshot.paging;
        self.recipients.active.iter().filter_map(move |ActiveRoute { route, shift, .. }| {
            let shift =
                shift.as_ref().filter(|shift| channels.contains(&shift.channel.as_str()))?;
            let is_match = paging.incidents.values().any(|incident| {
                [incident.id, self.snapshot.lead_id(incident)].contains(&lead_id)
                    && route.matcher.mismatches(&paging.routing_attributes(incident)).is_empty()
            });
            let until =
                shift.until.map(|at| format!(" until {}", format_utc(at))).unwrap_or_default();
            is_match.then(|| format!("; {} is on call for {}{until}", shift.channel, route.name))
        })
    }
}

impl AlertSnapshot {
    /// Returns the group that `incident` was part of when users were notified of it, if any.
    fn group_of(&self, incident: &Incident) -> Option<&StoredGroup> {
        self.groups.get(&incident.group_id?).filter(|group| group.has_member(incident))
    }

    /// Returns the ID of the primary incident in this incident's group, or the incident's own ID if
    /// it has no group.
    fn lead_id(&self, incident: &Incident) -> IncidentId {
        self.group_of(incident).map_or(incident.id, |group| group.lead_incident_id)
    }

    /// Returns the alert that the incident joins when it is first reported to the channel.
    fn alert_key(
        &self,
        recipients: &RecipientResolver,
        incident: &Incident,
        channel_id: ChannelId,
    ) -> AlertKey {
        let is_per_incident = recipients.is_per_incident(channel_id);
        let lead = if is_per_incident { incident.id } else { self.lead_id(incident) };
        AlertKey { lead, channel_id }
    }

    /// Returns when the incident's failure ended, or `None` if it is ongoing. An incident can stay
    /// open after its monitor has recovered, for example until a flapping monitor has settled.
    fn failure_ended_at(&self, incident: &Incident) -> Option<Timestamp> {
        if incident.resolved_at.is_some() || incident.track == Track::Certificate {
            return incident.ended_at();
        }

        let monitor =
            self.paging.monitor(incident).filter(|monitor| monitor.verdict != Verdict::Down)?;
        let outage_ended_at =
            monitor.recovered_at.filter(|_| incident.paged || !incident.stays_warning);
        let settle = TimeDelta::from_std(monitor.spec.policy.flap.settle.0);
        let settling_since = monitor.settle_until.filter(|_| incident.flaps).map(|at| at - settle);
        outage_ended_at.or(settling_since)
    }

    /// Returns `true` if the incident is resolved and its recovery notification is no longer
    /// pending.
    fn is_resolution_announced(&self, incident: &Incident) -> bool {
        incident.resolved_at.is_some() && !self.pending_incidents.contains(&incident.id)
    }
}
