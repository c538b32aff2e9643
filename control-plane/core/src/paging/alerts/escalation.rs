//! Escalations and reminders for unacknowledged incidents.
//!
//! A step is complete once its channel has a message created at or after the step's due time. The
//! escalation timer is paused while a silence or maintenance window covers the incident.

use super::held::Held;
use super::wanted::{Audibility, UNSTEADY_MS};
use super::{AlertKey, Comparison};
use crate::ids::{ChannelId, IncidentId, MonitorId};
use crate::incident::{Incident, IncidentState};
use crate::notification::NoticeFollowUp;
use crate::notification::route::{Route, matching};
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::joined;
use std::collections::BTreeMap;
use std::ops::Range;

/// After control plane downtime, how long escalations and reminders wait for a new check to confirm
/// the failure.
pub const RETURN_MS: TimeDelta = TimeDelta::from_mins(1);
const RETURN_POLL_MS: TimeDelta = TimeDelta::from_secs(2);

/// The escalation step that is due but not yet sent for each alert.
type Steps = BTreeMap<AlertKey, NoticeFollowUp>;

impl<'a> Comparison<'a> {
    /// Adds incidents to the alerts of every channel whose escalation step is due.
    pub(super) fn add_escalated(&mut self, held: &mut Held) -> Steps {
        let (snapshot, mut steps) = (self.snapshot, Steps::new());
        for route in self.recipients.routes.iter().filter(|route| !route.escalate.is_empty()) {
            let Some(since) = route.applies_since(self.now) else { continue };
            let mut threads: BTreeMap<IncidentId, Vec<&Incident>> = BTreeMap::new();
            for incident in snapshot.paging.incidents.values().filter(|it| self.is_unattended(it)) {
                if route.matches.mismatches(&snapshot.paging.facts(incident)).is_empty() {
                    threads.entry(snapshot.lead_of(incident)).or_default().push(incident);
                }
            }
            for matched in threads.values() {
                self.take_steps(matched, (route, since), held, &mut steps);
            }
        }
        steps
    }

    fn take_steps(
        &mut self,
        matched: &[&Incident],
        (route, since): (&Route, Timestamp),
        held: &mut Held,
        steps: &mut Steps,
    ) {
        let (snapshot, recipients) = (self.snapshot, self.recipients);
        let Some(first) = matched.iter().min_by_key(|it| announced_at(it)) else { return };
        let incident_ids = [first.id, snapshot.lead_of(first)].map(IncidentId::as_uuid);
        let ids = first.monitor_id().map(MonitorId::as_uuid).into_iter().chain(incident_ids);
        let paused = ids.filter_map(|id| snapshot.paused.get(&id)).flatten();
        let (from, paused) = (announced_at(first).max(since), joined(paused.cloned().collect()));

        // If several steps became due during downtime, each channel only gets the last of them.
        for (index, step) in route.escalate.iter().enumerate() {
            let due_at = after_pauses(from, step.after_ms(), &paused);
            if due_at > self.now {
                self.compare_at(first, due_at);
                continue;
            }
            if self.awaits_results(matched) {
                return self.compare_at(first, self.now + RETURN_POLL_MS);
            }

            let follow_up = NoticeFollowUp {
                unacknowledged_ms: self.now - announced_at(first),
                route: Some(route.name.clone()),
                step: Some(index + 1),
            };
            for channel_id in recipients.named(&step.channels) {
                for incident in matched {
                    self.hold(held, incident, channel_id);
                    let Some(key) = held.key(incident.id, channel_id) else { continue };
                    let outbox = snapshot.outbox.get(&key);
                    if outbox.is_none_or(|it| it.at < due_at || it.end_event.is_some()) {
                        steps.insert(key, follow_up.clone());
                    }
                }
            }
        }
    }

    /// Returns the reminder that is due for an alert, if any. The tuple gives the time of the
    /// alert's latest message, and whether any message is still undelivered.
    pub(super) fn reminder(
        &mut self,
        channel_id: ChannelId,
        members: &[&'a Incident],
        (at, is_pending): (Timestamp, bool),
    ) -> Option<NoticeFollowUp> {
        let channel = self.recipients.channels.get(&channel_id).filter(|it| !it.is_disabled)?;
        let due_at = at + channel.remind_every_ms?;
        let is_due = |it: &&&Incident| {
            it.monitor_id().is_some()
                && it.finding().is_outage()
                && self.is_unattended(it)
                && self.is_on_duty(it, channel_id)
        };
        let first = members.iter().filter(is_due).min_by_key(|it| announced_at(it))?;

        if due_at > self.now || is_pending {
            self.compare_at(first, if due_at > self.now { due_at } else { self.now + UNSTEADY_MS });
            return None;
        }
        if self.awaits_results(members) {
            self.compare_at(first, self.now + RETURN_POLL_MS);
            return None;
        }

        let unacknowledged_ms = self.now - announced_at(first);
        Some(NoticeFollowUp { unacknowledged_ms, route: None, step: None })
    }

    /// Returns `true` if no check has confirmed the failure since the control plane resumed. The
    /// failure may have ended during the downtime.
    fn awaits_results(&self, incidents: &[&Incident]) -> bool {
        let failed_at = |it: &&Incident| self.snapshot.paging.monitor(it)?.failed_at;
        incidents.iter().filter_map(failed_at).max() < self.snapshot.returned_at
    }

    fn is_unattended(&self, incident: &Incident) -> bool {
        incident.state == IncidentState::Open
            && self.snapshot.audibility(incident, self.now) == Audibility::Audible
    }

    /// Returns `true` if the channel is responsible for the incident, either now or in a later
    /// escalation step.
    fn is_on_duty(&self, incident: &Incident, channel_id: ChannelId) -> bool {
        let (recipients, paging) = (self.recipients, &self.snapshot.paging);
        let routes = matching(recipients.present_routes(), &paging.facts(incident));
        let steps = routes.into_iter().flat_map(|route| &route.escalate);
        recipients.now(paging, incident).contains(&channel_id)
            || self.if_global(incident).contains(&channel_id)
            || steps.flat_map(|step| recipients.named(&step.channels)).any(|id| id == channel_id)
    }
}

fn announced_at(incident: &Incident) -> Timestamp {
    incident.announcement.map_or(incident.opened_at, |announcement| announcement.at)
}

/// Returns the time at which `delay` will have elapsed since `from`, not counting time in `pauses`.
fn after_pauses(from: Timestamp, ms: TimeDelta, pauses: &[Range<Timestamp>]) -> Timestamp {
    let (mut at, mut left) = (from, ms);
    for pause in pauses {
        if pause.start >= at + left {
            break;
        }
        left -= (pause.start - at).max(TimeDelta::ZERO);
        at = at.max(pause.end);
    }
    at + left
}
