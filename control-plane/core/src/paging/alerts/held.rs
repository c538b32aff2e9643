//! Tracks the alerts that have been sent to each channel, and the incidents that each alert covers.

use crate::correlation::{FAILURE_RATE, Scope};
use crate::ids::{ChannelId, IncidentId};
use crate::incident::{Finding, Incident};
use crate::severity::Severity;
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Identifies an alert on one channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct AlertKey {
    /// ID of the lead incident, which identifies the alert in every message.
    pub lead: IncidentId,
    pub channel_id: ChannelId,
}

/// An incident's membership of an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeldMember {
    pub incident_id: IncidentId,
    pub key: AlertKey,
    pub level: Level,
    /// The lead incident's event number for the first message that mentioned this member, or `None`
    /// if that message is still to be created.
    pub event_number: Option<i64>,
    pub is_ended: bool,
}

/// The properties of an incident that trigger a new notification when they get worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Level {
    pub finding: Finding,
    pub severity: Severity,
    pub stage: i64,
    pub relapses: u32,
    /// Number of regions that are down.
    pub regions: usize,
    /// Whether the outage affects every region that has data.
    pub is_global: bool,
}

impl Level {
    pub(super) fn of(incident: &Incident) -> Self {
        // Use a fixed finding for subjects other than monitors. An offline region is announced
        // again to reach more channels, which must not notify the original channels twice.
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

    /// Returns `true` if the incident has worsened enough since `previous` to notify users
    /// immediately.
    pub(super) fn is_above(self, known: Self) -> bool {
        self.finding > known.finding || self.severity > known.severity || self.stage > known.stage
    }

    /// Returns `true` if the outage became global because more regions are failing. A region that
    /// merely stopped reporting doesn't count as failing.
    pub(super) fn has_spread(self, known: Self) -> bool {
        self.is_global && !known.is_global && self.regions > known.regions
    }

    /// Returns `true` if a channel that was last notified at the `previous` level needs an update.
    pub fn exceeds(self, known: Self) -> bool {
        self.is_above(known) || self.has_spread(known) || self.relapses > known.relapses
    }

    /// Returns this level with its finding, severity and stage raised to at least those of
    /// `previous`.
    pub(super) fn at_least(self, known: Self) -> Self {
        Self {
            finding: self.finding.max(known.finding),
            severity: self.severity.max(known.severity),
            stage: self.stage.max(known.stage),
            ..self
        }
    }
}

/// Summary of the messages created for an alert so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outbox {
    pub first_event: i64,
    /// When the latest message was created.
    pub at: Timestamp,
    /// Event number of the latest message, if that message resolved the alert.
    pub end_event: Option<i64>,
    /// Whether any message is still awaiting delivery.
    pub is_pending: bool,
}

/// A request to reconcile an incident's desired and sent alerts at `due_at`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    pub incident_id: IncidentId,
    pub due_at: Timestamp,
    /// Incidents announced at or after this time count as newly announced. See
    /// [`AlertSnapshot::announced_since`](super::AlertSnapshot).
    pub announced_since: Option<Timestamp>,
}

/// Alert memberships, keyed by incident ID and channel ID.
#[derive(Debug, Default)]
pub(super) struct Held {
    open: BTreeMap<(IncidentId, ChannelId), HeldMember>,
    /// Incident and channel IDs of the memberships whose alert has been resolved.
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
