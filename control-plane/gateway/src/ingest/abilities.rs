//! Finds the first results of assignments, which decide whether their region has a vote. Also
//! finds agents that begin or cease to refuse a monitor.

use hyperverge_control_core::correlation::{CheckReport, shows_ability};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::assignments::HeldAssignment;
use hyperverge_protocol::outcome::Outcome;
use std::collections::BTreeMap;

/// What the checks of a batch show that is not stored yet.
#[derive(Debug, Default)]
pub(super) struct NewAbilities {
    /// Assignments without a check that succeeded or failed, and whether they have refused one.
    unproven: BTreeMap<(MonitorId, i64), bool>,
    /// By monitor and revision: when the first such check started, or `None` for a refusal.
    pub(super) shown: BTreeMap<(MonitorId, i64), Option<Timestamp>>,
    /// Assignments with a stored refusal, and whether it is current.
    refused: BTreeMap<(MonitorId, i64), bool>,
    /// By monitor and revision: whether the agent refuses it, where that is new.
    pub(super) refusals: BTreeMap<(MonitorId, i64), bool>,
}

impl NewAbilities {
    pub(super) fn of(held: &[HeldAssignment]) -> Self {
        let key = |one: &HeldAssignment| (one.assigned.monitor_id, one.assigned.revision);
        let unproven = held.iter().filter_map(|one| Some((key(one), one.has_refused?)));
        let refused = held.iter().filter_map(|one| Some((key(one), one.is_refusal_current?)));
        Self { unproven: unproven.collect(), refused: refused.collect(), ..Self::default() }
    }

    pub(super) fn add(&mut self, key: (MonitorId, i64), check: &CheckReport) {
        let is_able = shows_ability(check.outcome, check.reason.as_deref());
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
