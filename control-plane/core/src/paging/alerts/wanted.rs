//! Finds the channels that should have an alert for an incident but don't have one yet.

use super::held::Held;
use super::{AlertKey, AlertSnapshot, Comparison, HeldMember, Level, Regrade};
use crate::correlation::{Scope, Verdict};
use crate::ids::ChannelId;
use crate::incident::{Finding, Incident, IncidentState, Track, with_cause};
use crate::notification::suppression::{ActiveSuppression, incident_suppression};
use crate::time::{TimeDelta, Timestamp};

/// Delay before reconciling an incident again while it flaps or narrows in scope, because no intent
/// will trigger that reconciliation.
pub(super) const UNSTEADY_MS: TimeDelta = TimeDelta::from_secs(15);

/// Whether an incident may currently trigger a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Audibility {
    Audible,
    /// Muted until the given time or, with `None`, until the next reconciliation request.
    Quiet(Option<Timestamp>),
}

impl AlertSnapshot {
    /// Returns `true` if the incident was announced since the last reconciliation. Such an incident
    /// needs an alert even if it is already resolved.
    fn is_new(&self, incident: &Incident) -> bool {
        incident.announcement.zip(self.announced_since).is_some_and(|(it, since)| it.at >= since)
            && !self.announced_before.contains_key(&incident.id)
    }

    pub(super) fn suppression(
        &self,
        incident: &Incident,
        now: Timestamp,
    ) -> Option<ActiveSuppression> {
        let (paging, ids) = (&self.paging, [incident.id, self.lead_of(incident)]);
        incident_suppression(&paging.suppressions, &paging.facts(incident), &ids, now)
    }

    pub(super) fn audibility(&self, incident: &Incident, now: Timestamp) -> Audibility {
        let is_settled = incident.resolved_at.is_none() && !self.waiting.contains(&incident.id);
        let Some(announcement) = incident.announcement.filter(|_| is_settled) else {
            return Audibility::Quiet(None);
        };
        if let Some(found) = self.suppression(incident, now) {
            return Audibility::Quiet(Some(found.until));
        }

        let Some(monitor) = self.paging.monitor(incident) else { return Audibility::Audible };
        let again_at = (!self.is_frozen).then_some(now + UNSTEADY_MS);
        if incident.finding() != announcement.finding {
            return Audibility::Quiet(if incident.paged { again_at } else { None });
        }

        let goes_on = self.is_new(incident)
            || incident.track == Track::Certificate
            || monitor.verdict == incident.verdict
            || (incident.verdict, monitor.verdict) == (Verdict::Down, Verdict::Unknown);
        if goes_on { Audibility::Audible } else { Audibility::Quiet(again_at) }
    }
}

/// Recalculates the severity of open incidents from their monitors' current labels.
///
/// An acknowledgement only covers the severity that users were notified of, so a higher severity
/// must be acknowledged again.
pub(super) fn regrade(snapshot: &mut AlertSnapshot, held: &Held, now: Timestamp) -> Vec<Regrade> {
    let open = snapshot.paging.incidents.values().filter(|it| it.resolved_at.is_none());
    let regrades = open.filter_map(|incident| {
        let severity = snapshot.paging.monitor(incident).map_or(incident.severity, |monitor| {
            let state = (incident.verdict, incident.scope);
            with_cause(state, incident.cause.as_deref(), &monitor.spec.labels)
        });
        let known = held.of(incident.id).map(|row| row.level.severity).max();
        let needs_acknowledgement = incident.state == IncidentState::Acknowledged
            && severity > known.unwrap_or(incident.severity)
            && snapshot.audibility(incident, now) == Audibility::Audible;
        let regrade = Regrade { incident_id: incident.id, severity, needs_acknowledgement };
        (severity != incident.severity || needs_acknowledgement).then_some(regrade)
    });
    let regrades: Vec<Regrade> = regrades.collect();

    for regrade in &regrades {
        let Some(incident) = snapshot.paging.incidents.get_mut(&regrade.incident_id) else {
            continue;
        };
        incident.severity = regrade.severity;
        if regrade.needs_acknowledgement {
            incident.state = IncidentState::Open;
            // Reset the announcement time, so that escalation restarts from its first step.
            incident.announcement.iter_mut().for_each(|announcement| announcement.at = now);
        }
    }

    regrades
}

impl Comparison<'_> {
    pub(super) fn add_wanted(&mut self, held: &mut Held) {
        let (snapshot, routes) = (self.snapshot, &self.recipients.routes);
        let hours_change_at = routes.iter().filter_map(|route| route.next_change(self.now)).min();

        for incident in snapshot.paging.incidents.values() {
            let audibility = snapshot.audibility(incident, self.now);
            let due_at = match audibility {
                Audibility::Audible => hours_change_at,
                Audibility::Quiet(until) => until,
            };
            if let Some(at) = due_at {
                self.compare_at(incident, at);
            }

            let is_taken =
                incident.state != IncidentState::Open && held.of(incident.id).next().is_some();
            let channels = if snapshot.is_new(incident) {
                self.recipients.now(&snapshot.paging, &self.as_announced(incident))
            } else if audibility == Audibility::Audible && !is_taken {
                self.responsible(incident, held)
            } else {
                continue;
            };
            for channel_id in channels {
                self.hold(held, incident, channel_id);
            }
        }
    }

    /// Returns the incident as it was when announced. In a large group, an outage may narrow in
    /// scope before its alerts are reconciled.
    fn as_announced(&self, incident: &Incident) -> Incident {
        let mut announced = incident.clone();
        if incident.paged && incident.finding() != Finding::Down {
            (announced.verdict, announced.scope) = (Verdict::Down, Scope::Regional);
            announced.severity = self.snapshot.paging.severity(incident, true);
        }
        announced
    }

    /// Returns the channels to notify of `incident`.
    ///
    /// A global outage narrows in scope as regions recover. Routes that only match the narrower
    /// scope are not notified.
    fn responsible(&self, incident: &Incident, held: &Held) -> Vec<ChannelId> {
        let mut found = self.recipients.now(&self.snapshot.paging, incident);
        if incident.scope != Scope::Global && held.of(incident.id).any(|row| row.level.is_global) {
            let everywhere = self.if_global(incident);
            found.retain(|channel| everywhere.contains(channel));
        }
        found
    }

    /// Returns the channels that the incident would be routed to if its scope were global.
    pub(super) fn if_global(&self, incident: &Incident) -> Vec<ChannelId> {
        let everywhere = Incident { scope: Scope::Global, ..incident.clone() };
        self.recipients.now(&self.snapshot.paging, &everywhere)
    }

    /// Adds the incident to an alert on the channel, unless it already belongs to one.
    pub(super) fn hold(&mut self, held: &mut Held, incident: &Incident, channel_id: ChannelId) {
        if held.has(incident.id, channel_id)
            || incident.details.spared.contains(&channel_id)
            || (incident.resolved_at.is_some() && held.has_ended(incident.id, channel_id))
        {
            return;
        }

        let is_alone = self.recipients.is_per_incident(channel_id);
        let lead = if is_alone { incident.id } else { self.snapshot.lead_of(incident) };
        let row = HeldMember {
            incident_id: incident.id,
            key: AlertKey { lead, channel_id },
            level: Level::of(incident),
            event_number: None,
            is_ended: false,
        };

        held.insert(row);
        self.changes.held.push(row);
        if !incident.paged && !incident.stays_warning {
            self.changes.new_warnings.extend([incident.id]);
        }
    }
}
