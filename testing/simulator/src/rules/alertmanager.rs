//! Models how Alertmanager groups firing alerts into notifications.
//!
//! Based on `docs/configuration.md` and `dispatch/dispatch.go` at 68fb2d5. A new group waits for
//! `group_wait` (30 seconds by default). It then notifies every `group_interval` (5 minutes by
//! default) if an alert was added or resolved. Alerts that resolve during the initial wait are
//! never sent, and an empty group is removed at its next flush.
//!
//! The documented example groups by cluster and alert name. The simulation has only one of each, so
//! there is a single group.

use crate::world::topology::{AgentIndex, MonitorIndex};
use std::collections::BTreeMap;

const GROUP_WAIT_MS: i64 = 30_000;
const GROUP_INTERVAL_MS: i64 = 300_000;

/// The labels that identify an alert.
pub(super) type Labels = (MonitorIndex, AgentIndex);

/// An Alertmanager aggregation group.
#[derive(Debug, Default)]
pub(super) struct AlertGroup {
    /// The firing alerts and the times at which they fired.
    firing: BTreeMap<Labels, i64>,
    notified_alerts: BTreeMap<Labels, i64>,
    next_flush: Option<i64>,
}

/// The changes reported when a group is flushed.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Flush {
    /// Alerts that have not been sent before, and the times at which they fired.
    pub(super) new_alerts: Vec<(Labels, i64)>,
    /// Whether all alerts in the group have resolved.
    pub(super) resolved: bool,
}

impl AlertGroup {
    /// Replaces the firing alerts and their start times, and flushes the group if it is due.
    pub(super) fn update(&mut self, firing: BTreeMap<Labels, i64>, now: i64) -> Option<Flush> {
        self.firing = firing;
        if self.next_flush.is_none() && !self.firing.is_empty() {
            self.next_flush = Some(now + GROUP_WAIT_MS);
        }

        self.next_flush.filter(|at| *at <= now)?;
        self.next_flush = Some(now + GROUP_INTERVAL_MS);
        let new_alerts: Vec<(Labels, i64)> = self
            .firing
            .iter()
            .filter(|(labels, since)| self.notified_alerts.get(labels) != Some(since))
            .map(|(labels, since)| (*labels, *since))
            .collect();
        let resolved = self.firing.is_empty() && !self.notified_alerts.is_empty();

        self.notified_alerts.clone_from(&self.firing);
        if self.firing.is_empty() {
            self.next_flush = None;
        }
        (resolved || !new_alerts.is_empty()).then_some(Flush { new_alerts, resolved })
    }
}
