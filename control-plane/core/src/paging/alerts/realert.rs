//! Sends an alert again after a lasting relapse (see [`crate::incident::Realert`]).
//!
//! The channels that the incident is routed to are alerted at once. A channel that was only added
//! by an escalation is alerted when the restarted escalation reaches it.

use super::desired::MuteState;
use super::difference::{Alert, Member};
use super::{AlertLevel, AlertSnapshot, Reconciler};
use crate::ids::IncidentId;
use crate::incident::{Incident, IncidentState, Realert};
use crate::notification::NoticeRealert;
use crate::time::Timestamp;
use std::collections::BTreeSet;

/// What the members' re-alerts mean for one alert.
#[derive(Debug, Default)]
pub(super) struct RealertPlan {
    /// The members whose re-alert is dealt with now.
    handled: BTreeSet<IncidentId>,
    pub(super) needs_message: bool,
    pub(super) notice: NoticeRealert,
}

impl RealertPlan {
    /// Records the plan's outcome in the level to store for `member`.
    pub(super) fn apply_to(&self, member: &Member<'_>, level: AlertLevel) -> AlertLevel {
        let sent = member.sent.level;
        if !self.handled.contains(&member.incident.id) {
            return AlertLevel {
                realerted_at: sent.realerted_at,
                realerts: sent.realerts,
                ..level
            };
        }
        let realerted_at = member.incident.details.realert.map(|realert| realert.at);
        AlertLevel { realerted_at, realerts: self.notice.count, ..level }
    }
}

impl AlertSnapshot {
    /// Returns the incidents whose acknowledgement and escalation start over because of a re-alert.
    ///
    /// This includes the other members of a group that are down again too, so that one new
    /// acknowledgement covers them all.
    pub(super) fn incidents_to_restart(&self, now: Timestamp) -> BTreeSet<IncidentId> {
        let has_new_realert = |incident: &&Incident| {
            let Some((realert, announcement)) = incident.details.realert.zip(incident.announcement)
            else {
                return false;
            };
            announcement.at < realert.at
                && realert.at <= now
                && incident.acknowledged_at.is_none_or(|at| at <= realert.relapse_at)
        };
        let relapsed_incidents = || {
            self.paging.incidents.values().filter(|incident| {
                incident.details.relapse.is_some()
                    && self.mute_state(incident, now) == MuteState::Unmuted
            })
        };

        let leads: BTreeSet<IncidentId> = relapsed_incidents()
            .filter(has_new_realert)
            .map(|incident| self.lead_id(incident))
            .collect();
        let starts_over = |incident: &&Incident| {
            let relapse = incident.details.relapse;
            let is_outdated =
                relapse.is_some_and(|relapse| relapse.outdates(incident.acknowledged_at));
            has_new_realert(incident) || (is_outdated && leads.contains(&self.lead_id(incident)))
        };
        relapsed_incidents().filter(starts_over).map(|incident| incident.id).collect()
    }
}

impl Reconciler<'_> {
    /// Decides whether `alert` must be sent again. `has_step` is set if an escalation step is due on
    /// its channel.
    pub(super) fn plan_realert(&self, alert: &Alert<'_>, has_step: bool) -> RealertPlan {
        let sent_levels = || alert.members.iter().map(|member| member.sent.level);
        let last_realerted_at = sent_levels().filter_map(|level| level.realerted_at).max();
        let last_message_at = self.snapshot.outbox.get(&alert.key).map(|entry| entry.at);
        let mut plan = RealertPlan::default();
        plan.notice.count = sent_levels().map(|level| level.realerts).max().unwrap_or(0);

        let channel_id = alert.key.channel_id;
        let is_routed = |incident: &Incident| {
            self.recipients
                .channels_for_incident(&self.snapshot.paging, incident)
                .contains(&channel_id)
        };
        for member in &alert.members {
            let Some(realert) = unsent_realert(member) else { continue };
            if !has_step && !is_routed(member.incident) {
                continue;
            }

            plan.handled.insert(member.incident.id);
            // An acknowledged relapse only gets an update, unless a message has already shown it.
            let should_page = member.incident.state == IncidentState::Open;
            let is_known = !should_page && last_message_at > Some(realert.relapse_at);
            // Members that go down together need only the first member's re-alert.
            if last_realerted_at < Some(realert.relapse_at) && !is_known {
                plan.needs_message = true;
                plan.notice.is_new |= should_page;
            }
        }
        plan.notice.count += u32::from(plan.notice.is_new);
        plan
    }
}

fn unsent_realert(member: &Member<'_>) -> Option<Realert> {
    let realert = member.incident.details.realert.filter(|_| member.is_notifiable)?;
    (member.sent.level.realerted_at < Some(realert.at)).then_some(realert)
}
