//! Extends an acknowledgement or a silence to incidents that join the alert later.
//!
//! The monitors on a dead host fail in the order in which they happen to be checked, and that order
//! must not decide whether somebody is paged again. A later member is therefore acknowledged as it
//! joins, unless it passed a check after the outage started, which makes its failure a new problem.
//!
//! | Acknowledged by | Covers a later member if |
//! |---|---|
//! | A link in one of the member's channels | That channel's alert is acknowledged |
//! | An editor, or a link in a channel that the member would escalate to | The alerts of all of the member's channels are acknowledged |
//! | A team editor | As for an editor, provided that both monitors belong to the same team |
//! | A link in any other channel | Never |
//!
//! A silence of the group's primary incident follows the rule for an editor.
//!
//! This is decided once, before the member is added to any alert, so that it can be undone.

use super::desired::MuteState;
use super::sent::SentAlerts;
use super::{AlertKey, AlertSnapshot};
use crate::ids::{ActorId, ChannelId, IncidentId};
use crate::incident::{Details, EventKind, Incident, IncidentState};
use crate::notification::suppression::Suppression;
use crate::paging::{RecipientResolver, TimelineNote};
use crate::people::teams::TEAM_LABEL;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::Kind;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// An acknowledgement that a new member of an alert takes over from an earlier member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InheritedAcknowledgement {
    pub incident_id: IncidentId,
    /// The name of the earlier member's monitor.
    pub source_name: String,
    pub acknowledged_by: ActorId,
    pub acknowledged_as: Option<String>,
}

/// An alert whose open members have all been acknowledged or silenced.
struct HandledAlert<'a> {
    /// When the alert's first member started failing.
    started_at: Timestamp,
    /// One open member for each user or channel that acknowledged part of the alert.
    sources: BTreeMap<ActorId, &'a Incident>,
}

impl InheritedAcknowledgement {
    pub(super) fn timeline_note(&self) -> TimelineNote {
        let summary = format!(
            "Acknowledged together with {}, which is part of the same alert",
            self.source_name
        );
        let evidence = json!({ "user_id": self.acknowledged_by });
        TimelineNote::new(self.incident_id, EventKind::Acknowledged.as_str(), summary, evidence)
    }
}

impl AlertSnapshot {
    /// Returns the incidents that may be about to join an acknowledged or silenced alert.
    /// Passed checks are only needed for their monitors.
    pub fn later_members(&self) -> Vec<&Incident> {
        let incidents = || self.paging.incidents.values();
        if incidents().all(|incident| incident.state != IncidentState::Acknowledged)
            && self.incident_silences().next().is_none()
        {
            return Vec::new();
        }

        let alerted_ids: BTreeSet<IncidentId> =
            self.sent_alerts.iter().map(|row| row.incident_id).collect();
        let is_later_member = |incident: &&Incident| {
            incident.state == IncidentState::Open
                && self.group_of(incident).is_some()
                && !alerted_ids.contains(&incident.id)
                && !self.legacy_announcements.contains_key(&incident.id)
        };
        incidents().filter(is_later_member).collect()
    }

    fn incident_silences(&self) -> impl Iterator<Item = &Suppression> {
        self.paging.suppressions.iter().filter(|silence| {
            silence.incident_id.is_some_and(|id| self.paging.incidents.contains_key(&id))
        })
    }

    pub(super) fn apply_exemptions(&mut self, exemptions: &BTreeMap<IncidentId, Details>) {
        for (id, details) in exemptions {
            if let Some(incident) = self.paging.incidents.get_mut(id) {
                incident.details.clone_from(details);
            }
        }
    }

    /// Returns `true` unless the checks show that the incident's monitor has been failing ever
    /// since `since`. Regions that still see the monitor as healthy are ignored.
    fn may_have_passed_since(&self, incident: &Incident, since: Timestamp) -> bool {
        let has_checks = self
            .paging
            .monitor(incident)
            .is_some_and(|monitor| monitor.spec.kind != Kind::Heartbeat);
        !has_checks || self.paging.pass_times(incident).any(|at| at > since)
    }
}

/// Marks the later members of acknowledged alerts as acknowledged in `snapshot`, and returns these
/// changes.
pub(super) fn cover_later_members(
    snapshot: &mut AlertSnapshot,
    sent_alerts: &SentAlerts,
    recipients: &RecipientResolver,
    now: Timestamp,
) -> Vec<InheritedAcknowledgement> {
    let mut later_members = snapshot.later_members();
    later_members.retain(|incident| snapshot.mute_state(incident, now) == MuteState::Unmuted);
    if later_members.is_empty() {
        return Vec::new();
    }

    let alerts = handled_alerts(snapshot, sent_alerts, |_| false);
    let acknowledgements: Vec<InheritedAcknowledgement> = later_members
        .into_iter()
        .filter_map(|incident| find_acknowledgement(snapshot, recipients, &alerts, incident))
        .collect();

    for acknowledgement in &acknowledgements {
        if let Some(incident) = snapshot.paging.incidents.get_mut(&acknowledgement.incident_id) {
            incident.state = IncidentState::Acknowledged;
        }
    }
    acknowledgements
}

/// Exempts later members from their group's silences unless an acknowledgement would cover them.
/// Updates `snapshot`, and returns the new details of these members.
pub(super) fn exempt_later_members(
    snapshot: &mut AlertSnapshot,
    sent_alerts: &SentAlerts,
    recipients: &RecipientResolver,
    now: Timestamp,
) -> BTreeMap<IncidentId, Details> {
    let mut exemptions: BTreeMap<IncidentId, Details> = BTreeMap::new();
    for silence in snapshot.incident_silences().filter(|silence| now < silence.ends_at) {
        let is_silenced = |member: &Incident| {
            silence.incident_id == Some(snapshot.lead_id(member))
                && !member.details.exempt_silences.contains(&silence.id)
        };
        let alerts = handled_alerts(snapshot, sent_alerts, is_silenced);
        for member in snapshot.later_members().into_iter().filter(|member| is_silenced(member)) {
            let was_selected = silence.incident_id == Some(member.id)
                || silence.matchers.matches_incident(&snapshot.paging.routing_attributes(member))
                || member
                    .announcement
                    .is_none_or(|announcement| announcement.at < silence.starts_at);
            let channels = grouping_channels(snapshot, recipients, member);
            let is_covered = !channels.is_empty()
                && channels
                    .iter()
                    .all(|id| covering_alert(snapshot, recipients, &alerts, member, *id).is_some());
            if !was_selected && !is_covered {
                let details = exemptions.entry(member.id).or_insert_with(|| member.details.clone());
                details.exempt_silences.insert(silence.id);
            }
        }
    }
    snapshot.apply_exemptions(&exemptions);
    exemptions
}

pub(super) fn exemption_note(incident_id: IncidentId) -> TimelineNote {
    let summary = "Not covered by the group's silence, because this may be a new problem or concerns other channels";
    TimelineNote::new(incident_id, "changed", summary.to_owned(), json!({ "silence": "exempt" }))
}

/// Returns the incident's channels that receive one alert for the whole group.
fn grouping_channels(
    snapshot: &AlertSnapshot,
    recipients: &RecipientResolver,
    incident: &Incident,
) -> Vec<ChannelId> {
    let mut channels = recipients.channels_for_incident(&snapshot.paging, incident);
    channels.retain(|id| !recipients.is_per_incident(*id));
    channels
}

/// Returns the alert that the incident joins on the channel, if that alert is being handled and the
/// incident is part of the same problem.
fn covering_alert<'a>(
    snapshot: &AlertSnapshot,
    recipients: &RecipientResolver,
    alerts: &'a BTreeMap<AlertKey, HandledAlert<'a>>,
    incident: &Incident,
    channel_id: ChannelId,
) -> Option<&'a HandledAlert<'a>> {
    let alert = alerts.get(&snapshot.alert_key(recipients, incident, channel_id))?;
    (!snapshot.may_have_passed_since(incident, alert.started_at)).then_some(alert)
}

fn handled_alerts<'a>(
    snapshot: &'a AlertSnapshot,
    sent_alerts: &SentAlerts,
    is_silenced: impl Fn(&Incident) -> bool,
) -> BTreeMap<AlertKey, HandledAlert<'a>> {
    let mut members: BTreeMap<AlertKey, Vec<&Incident>> = BTreeMap::new();
    for incident in snapshot.paging.incidents.values() {
        for row in sent_alerts.for_incident(incident.id) {
            members.entry(row.key).or_default().push(incident);
        }
    }

    members.retain(|_, members| {
        members.iter().all(|member| member.state != IncidentState::Open || is_silenced(member))
    });
    let alerts = members.into_iter().filter_map(|(key, members)| {
        let started_at = members.iter().map(|member| member.started_at).min()?;
        let sources = members
            .into_iter()
            .filter(|member| member.state == IncidentState::Acknowledged)
            .filter_map(|member| Some((member.acknowledged_by?, member)));
        Some((key, HandledAlert { started_at, sources: sources.collect() }))
    });
    alerts.collect()
}

/// Returns the acknowledgement that covers `incident`, according to the table at the top of this
/// file.
fn find_acknowledgement(
    snapshot: &AlertSnapshot,
    recipients: &RecipientResolver,
    alerts: &BTreeMap<AlertKey, HandledAlert<'_>>,
    incident: &Incident,
) -> Option<InheritedAcknowledgement> {
    let team =
        |member: &Incident| snapshot.paging.routing_attributes(member).labels.remove(TEAM_LABEL);
    // A link's acknowledgement is attributed to the ID of the channel that received the link.
    let find_in_alert = |channel_id: ChannelId, is_accepted: &dyn Fn(ChannelId) -> bool| {
        let alert = covering_alert(snapshot, recipients, alerts, incident, channel_id)?;
        let (actor, source) = alert.sources.iter().find(|(actor, source)| {
            is_accepted(ChannelId::from_uuid(actor.as_uuid()))
                && source.severity >= incident.severity
                && (!snapshot.team_editors.contains(*actor) || team(source) == team(incident))
        })?;
        Some(InheritedAcknowledgement {
            incident_id: incident.id,
            source_name: source.subject_name.clone(),
            acknowledged_by: *actor,
            acknowledged_as: source.acknowledged_as.clone(),
        })
    };

    let channels = grouping_channels(snapshot, recipients, incident);
    let by_own_link = channels.iter().find_map(|id| find_in_alert(*id, &|actor| actor == *id));
    by_own_link.or_else(|| {
        let step_channels = recipients.escalation_channels(&snapshot.paging, incident);
        let is_accepted = |actor: ChannelId| {
            !recipients.channels.contains_key(&actor) || step_channels.contains(&actor)
        };
        let in_every_alert: Option<Vec<_>> =
            channels.iter().map(|id| find_in_alert(*id, &is_accepted)).collect();
        in_every_alert?.pop()
    })
}
