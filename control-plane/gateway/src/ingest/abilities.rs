//! Tracks whether agents are able to run their assignments.
//!
//! An assignment's first results determine whether its region gets a vote. This module also detects
//! when an agent starts or stops rejecting a monitor.

use hyperverge_control_core::correlation::{CheckReport, can_check_target};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::assignments::AgentAssignment;
use hyperverge_protocol::outcome::Outcome;
use std::collections::BTreeMap;

/// Changes that a batch reveals in an agent's ability to run its assignments.
///
/// All maps are keyed by monitor ID and revision.
#[derive(Debug, Default)]
pub(super) struct NewAbilities {
    /// Assignments with no successful or failed check yet. The value is `true` if the agent has
    /// rejected a check.
    unproven: BTreeMap<(MonitorId, i64), bool>,
    /// Start time of each assignment's first successful or failed check, or `None` if the agent
    /// rejected the check.
    pub(super) shown: BTreeMap<(MonitorId, i64), Option<Timestamp>>,
    /// Assignments with a stored rejection. The value is `true` if the rejection is still current.
    refused: BTreeMap<(MonitorId, i64), bool>,
    /// Assignments that the agent has started (`true`) or stopped (`false`) rejecting.
    pub(super) refusals: BTreeMap<(MonitorId, i64), bool>,
}

impl NewAbilities {
    pub(super) fn of(held: &[AgentAssignment]) -> Self {
        let key = |one: &AgentAssignment| (one.assigned.monitor_id, one.assigned.revision);
        let unproven = held.iter().filter_map(|one| Some((key(one), one.has_rejected?)));
        let refused = held.iter().filter_map(|one| Some((key(one), one.is_rejection_current?)));
        Self { unproven: unproven.collect(), refused: refused.collect(), ..Self::default() }
    }

    pub(super) fn add(&mut self, key: (MonitorId, i64), check: &CheckReport) {
        let is_able = can_check_target(check.outcome, check.reason.as_deref());
        let is_refusal = matches!(check.outcome, Outcome::Policy | Outcome::Unsupported);
        match (is_able, self.refused.get(&key)) {
            (Some(false), None | Some(false)) if is_refusal => {
                self.refusals.insert(key, true);
            }
            (Some(true), Some(_)) => {
                self.refusals.insert(key, false);
            }
            _ => {}
        }

        let Some(has_refused) = self.unproven.get(&key) else { return };
        match is_able {
            Some(true) => {
                let first = self.shown.entry(key).or_default();
                *first = Some(first.map_or(check.started_at, |at| at.min(check.started_at)));
            }
            Some(false) if !has_refused => {
                self.shown.entry(key).or_default();
            }
            _ => {}
        }
    }
}
