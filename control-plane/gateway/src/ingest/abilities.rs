//! Tracks whether agents are able to check the monitors assigned to them.
//!
//! An agent's first results for a monitor determine whether its region takes part in deciding if
//! the monitor is down. This module also detects when an agent starts or stops rejecting a monitor.

use hyperverge_control_core::correlation::{CheckReport, can_check_target};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::assignments::AgentAssignment;
use hyperverge_protocol::outcome::Outcome;
use std::collections::BTreeMap;

/// Changes in which monitors an agent is able to check, as observed in one result batch.
///
/// All maps are keyed by monitor ID and revision.
#[derive(Debug, Default)]
pub(super) struct EligibilityChanges {
    /// Assignments with no successful or failed check yet. The value is `true` if the agent has
    /// rejected a check.
    awaiting_first_check: BTreeMap<(MonitorId, i64), bool>,
    /// Start time of each assignment's first successful or failed check, or `None` if the agent
    /// rejected the check.
    pub(super) first_checks: BTreeMap<(MonitorId, i64), Option<Timestamp>>,
    /// Assignments with a stored rejection. The value is `true` if the rejection is still current.
    stored_rejections: BTreeMap<(MonitorId, i64), bool>,
    /// Assignments that the agent has started (`true`) or stopped (`false`) rejecting.
    pub(super) rejection_changes: BTreeMap<(MonitorId, i64), bool>,
}

impl EligibilityChanges {
    pub(super) fn new(assignments: &[AgentAssignment]) -> Self {
        let key = |assignment: &AgentAssignment| {
            (assignment.assigned_slots.monitor_id, assignment.assigned_slots.revision)
        };
        let awaiting_first_check = assignments
            .iter()
            .filter_map(|assignment| Some((key(assignment), assignment.has_rejected?)));
        let rejections = assignments
            .iter()
            .filter_map(|assignment| Some((key(assignment), assignment.is_rejection_current?)));
        Self {
            awaiting_first_check: awaiting_first_check.collect(),
            stored_rejections: rejections.collect(),
            ..Self::default()
        }
    }

    pub(super) fn record_check(&mut self, key: (MonitorId, i64), check: &CheckReport) {
        let can_run = can_check_target(check.outcome, check.reason.as_deref());
        let is_rejection = matches!(check.outcome, Outcome::Policy | Outcome::Unsupported);
        match (can_run, self.stored_rejections.get(&key)) {
            (Some(false), None | Some(false)) if is_rejection => {
                self.rejection_changes.insert(key, true);
            }
            (Some(true), Some(_)) => {
                self.rejection_changes.insert(key, false);
            }
            _ => {}
        }

        let Some(has_rejected) = self.awaiting_first_check.get(&key) else { return };
        match can_run {
            Some(true) => {
                let first_started_at = self.first_checks.entry(key).or_default();
                *first_started_at = Some(
                    first_started_at
                        .map_or(check.started_at, |earliest| earliest.min(check.started_at)),
                );
            }
            Some(false) if !has_rejected => {
                self.first_checks.entry(key).or_default();
            }
            _ => {}
        }
    }
}
