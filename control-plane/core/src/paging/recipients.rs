//! Resolves the channels to notify of an incident.

use super::{AffectedMonitors, PagingSnapshot};
use crate::ids::{ChannelId, IncidentId};
use crate::incident::Incident;
use crate::notification::route::{Facts, NO_ROUTE, Recipients, Route, matching, recipients};
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// Explanation recorded when an incident doesn't require a route, but there is no channel to
/// notify.
const NO_CHANNEL: &str = "there is no channel to notify";

/// A channel that can be notified.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ChannelTarget {
    pub name: String,
    /// Whether to notify this channel when neither the monitor nor a route specifies any channel.
    pub is_default: bool,
    /// Whether the messages are read by humans. Other channels feed automated systems and receive
    /// every change.
    pub is_read: bool,
    /// Whether to send each incident separately, because the receiver does its own grouping and
    /// routing.
    pub is_per_incident: bool,
    /// Whether the channel is disabled, in which case its messages become dead letters.
    pub is_disabled: bool,
    /// Interval between reminders about an unacknowledged outage.
    pub remind_every_ms: Option<TimeDelta>,
}

/// Maps incidents to channels using an organisation's routes.
#[derive(Debug, Clone, Default)]
pub struct RecipientResolver {
    pub channels: BTreeMap<ChannelId, ChannelTarget>,
    pub routes: Vec<Route>,
    /// The time at which the routes' active hours are evaluated.
    pub at: Timestamp,
}

impl RecipientResolver {
    /// Returns the channels that a notification about `incident` would currently be sent to.
    pub(super) fn now(&self, snapshot: &PagingSnapshot, incident: &Incident) -> Vec<ChannelId> {
        let facts = snapshot.facts(incident);
        let is_channel = incident.subject_kind == SubjectKind::Channel;
        if let Some(affected) = snapshot.affected.get(&incident.id).filter(|_| !is_channel) {
            return self.of_platform(&facts, affected);
        }
        let found = self.of(snapshot.own_channels(incident), &facts);
        if is_channel { self.in_place_of(&incident.subject_id, found) } else { found }
    }

    /// Returns the channels for a monitor or SLO, given the channel names in its `notify` list.
    pub fn of(&self, notify: &[String], facts: &Facts) -> Vec<ChannelId> {
        match recipients(notify, self.present_routes(), facts) {
            Recipients::Channels(names) => self.named(&names).collect(),
            Recipients::Defaults => self.defaults().collect(),
            Recipients::Nobody { .. } => Vec::new(),
        }
    }

    /// Removes a failing channel from `channels`, because it can't report its own failure. If none
    /// remain, returns every other channel.
    fn in_place_of(&self, failing: &str, mut found: Vec<ChannelId>) -> Vec<ChannelId> {
        let is_other = |id: &ChannelId| id.to_string() != failing;
        found.retain(is_other);
        match found.is_empty() {
            true => self.channels.keys().filter(|id| is_other(id)).copied().collect(),
            false => found,
        }
    }

    /// Returns the channels to notify of an offline agent or region.
    ///
    /// These are the default channels, the channels of matching routes and the channels of monitors
    /// that have no data. If there are none, falls back to the channels of every monitor checked
    /// from that agent or region.
    fn of_platform(&self, facts: &Facts, affected: &AffectedMonitors) -> Vec<ChannelId> {
        let routes = matching(self.present_routes(), facts).into_iter();
        let routed = routes.flat_map(|route| route.channels.iter());
        let names: Vec<String> = routed.chain(&affected.notify).cloned().collect();
        let found: BTreeSet<ChannelId> = self.named(&names).chain(self.defaults()).collect();
        if !found.is_empty() {
            return found.into_iter().collect();
        }
        let all: Vec<String> = affected.all_notify.iter().cloned().collect();
        self.named(&all).collect()
    }

    pub(super) fn present_routes(&self) -> impl Iterator<Item = &Route> {
        self.routes.iter().filter(|route| route.applies_since(self.at).is_some())
    }

    pub(super) fn is_per_incident(&self, channel: ChannelId) -> bool {
        self.channels.get(&channel).is_some_and(|channel| channel.is_per_incident)
    }

    pub(super) fn defaults(&self) -> impl Iterator<Item = ChannelId> + '_ {
        self.channels.iter().filter(|(_, channel)| channel.is_default).map(|(id, _)| *id)
    }

    pub(super) fn named<'a>(&'a self, names: &'a [String]) -> impl Iterator<Item = ChannelId> + 'a {
        let known = self.channels.iter();
        known.filter(|(_, channel)| names.contains(&channel.name)).map(|(id, _)| *id)
    }

    /// Explains why the incident has no channel to notify.
    pub(super) fn nobody(snapshot: &PagingSnapshot, incident_id: IncidentId) -> &'static str {
        let incident = snapshot.incidents.get(&incident_id);
        let only_routes = incident.is_some_and(|incident| incident.facts(None).quiet());
        if only_routes { NO_ROUTE } else { NO_CHANNEL }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::correlation::{Scope, Verdict};
    use crate::incident::{IncidentState, Track};
    use crate::severity::Severity;
    use crate::time::units::ts;

    fn nobody(verdict: Verdict, scope: Scope) -> &'static str {
        let id = IncidentId::from_u128(1);
        let incident = Incident {
            id,
            subject_kind: SubjectKind::Monitor,
            subject_id: id.to_string(),
            subject_name: "shop".to_owned(),
            track: Track::Verdict,
            state: IncidentState::Open,
            verdict,
            scope,
            severity: Severity::Warning,
            cause: None,
            summary: String::new(),
            regions: Vec::new(),
            group_id: None,
            started_at: ts(0),
            opened_at: ts(0),
            resolved_at: None,
            acknowledged_at: None,
            acknowledged_by: None,
            acknowledged_as: None,
            last_event: 1,
            paged: false,
            announcement: None,
            stays_warning: false,
            flaps: false,
            details: Default::default(),
            recovered_at: None,
        };
        let incidents = BTreeMap::from([(id, incident)]);
        RecipientResolver::nobody(&PagingSnapshot { incidents, ..PagingSnapshot::default() }, id)
    }

    #[test]
    fn only_a_failure_below_the_quorum_needs_a_route() {
        assert_eq!(nobody(Verdict::Up, Scope::Local), NO_ROUTE);
        for (verdict, scope) in [
            (Verdict::Down, Scope::Global),
            (Verdict::Degraded, Scope::Regional),
            (Verdict::Unknown, Scope::Global),
            (Verdict::Unknown, Scope::Local),
        ] {
            assert_eq!(nobody(verdict, scope), NO_CHANNEL, "{verdict} {scope}");
        }
    }
}
