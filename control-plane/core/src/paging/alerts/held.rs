//! What the channels hold.

use crate::correlation::{FAILURE_RATE, Scope};
use crate::ids::{ChannelId, IncidentId};
use crate::incident::{Finding, Incident};
use crate::severity::Severity;
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// An alert of one channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct AlertKey {
    /// The incident whose id its messages have.
    pub lead: IncidentId,
    pub channel_id: ChannelId,
}

/// An incident in an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeldMember {
    pub incident_id: IncidentId,
    pub key: AlertKey,
    pub level: Level,
    /// The lead's event of the first message that named it. `None`: it waits for that message.
    pub event_number: Option<i64>,
    pub is_ended: bool,
}

/// How bad an incident is, as far as that can be news.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Level {
    pub finding: Finding,
    pub severity: Severity,
    pub stage: i64,
    pub relapses: u32,
    /// How many regions are down.
    pub regions: usize,
    /// It is an outage of every region with data.
    pub is_global: bool,
}

impl Level {
    pub(super) fn of(incident: &Incident) -> Self {
        // An offline region is announced again for more channels. That is no news for the first ones.
        let finding = incident.monitor_id().map_or(Finding::Local, |_| incident.finding());
        let is_total = finding == Finding::Down && incident.cause.as_deref() != Some(FAILURE_RATE);
        Self {
            finding,
            severity: incident.severity,
            stage: incident.details.stage,
            relapses: incident.details.relapses,
            regions: incident.regions.iter().filter(|region| region.state == "down").count(),
            is_global: is_total && incident.scope == Scope::Global,
        }
    }

    /// Whether it is worse in a way that people must know at once.
    pub(super) fn is_above(self, known: Self) -> bool {
        self.finding > known.finding || self.severity > known.severity || self.stage > known.stage
    }

    /// Whether more regions fail, and now all of them. A region that only lost its data does not fail.
    pub(super) fn has_spread(self, known: Self) -> bool {
        self.is_global && !known.is_global && self.regions > known.regions
    }

    /// Whether it is news for a channel that holds `known`.
    pub fn exceeds(self, known: Self) -> bool {
        self.is_above(known) || self.has_spread(known) || self.relapses > known.relapses
    }

    /// This level, but no lower than an alert has been.
    pub(super) fn at_least(self, known: Self) -> Self {
        Self {
            finding: self.finding.max(known.finding),
            severity: self.severity.max(known.severity),
            stage: self.stage.max(known.stage),
            ..self
        }
    }
}

/// The messages of an alert so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outbox {
    pub first_event: i64,
    /// When the newest was made.
    pub at: Timestamp,
    /// The event of the newest, if that is an end.
    pub end_event: Option<i64>,
    /// One is not delivered yet.
    pub is_pending: bool,
}

/// Asks for a comparison of an incident's alerts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    pub incident_id: IncidentId,
    pub due_at: Timestamp,
    /// See [`AlertSnapshot::announced_since`](super::AlertSnapshot).
    pub announced_since: Option<Timestamp>,
}

/// The members of open alerts, by incident and channel.
#[derive(Debug, Default)]
pub(super) struct Held {
    open: BTreeMap<(IncidentId, ChannelId), HeldMember>,
    /// Those of alerts that have ended.
    ended: BTreeSet<(IncidentId, ChannelId)>,
}

impl Held {
    pub(super) fn has_ended(&self, incident_id: IncidentId, channel_id: ChannelId) -> bool {
        self.ended.contains(&(incident_id, channel_id))
    }

    pub(super) fn has(&self, incident_id: IncidentId, channel_id: ChannelId) -> bool {
        self.open.contains_key(&(incident_id, channel_id))
    }

    pub(super) fn of(&self, incident_id: IncidentId) -> impl Iterator<Item = &HeldMember> {
        self.open
            .range((incident_id, ChannelId::nil())..=(incident_id, ChannelId::max()))
            .map(|(_, row)| row)
    }

    pub(super) fn key(&self, incident_id: IncidentId, channel_id: ChannelId) -> Option<AlertKey> {
        self.open.get(&(incident_id, channel_id)).map(|row| row.key)
    }

    pub(super) fn insert(&mut self, row: HeldMember) {
        let place = (row.incident_id, row.key.channel_id);
        if row.is_ended {
            self.ended.insert(place);
        } else {
            self.open.insert(place, row);
        }
    }

    pub(super) fn into_alerts(self) -> BTreeMap<AlertKey, Vec<HeldMember>> {
        let mut alerts: BTreeMap<AlertKey, Vec<HeldMember>> = BTreeMap::new();
        for row in self.open.into_values() {
            alerts.entry(row.key).or_default().push(row);
        }
        alerts
    }
}
