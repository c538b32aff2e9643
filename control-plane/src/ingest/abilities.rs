//! Finds the first results of assignments, which decide whether their region has a vote.

use crate::store::assignments::Assignment;
use hyperverge_control_core::correlation::{CheckReport, shows_ability};
use std::collections::BTreeMap;
use uuid::Uuid;

/// What the checks of a batch show that is not stored yet.
#[derive(Debug, Default)]
pub(super) struct NewAbilities {
    /// Assignments without a check that succeeded or failed, and whether they have refused one.
    unproven: BTreeMap<(Uuid, i64), bool>,
    /// By monitor and revision: when the first such check started, or `None` for a refusal.
    pub(super) shown: BTreeMap<(Uuid, i64), Option<i64>>,
}

impl NewAbilities {
    pub(super) fn of(assigned: &[Assignment]) -> Self {
        let unproven = assigned.iter().filter(|one| one.able_at.is_none());
        let unproven = unproven.map(|one| ((one.monitor_id, one.revision), one.has_refused));
        Self { unproven: unproven.collect(), shown: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, key: (Uuid, i64), check: &CheckReport) {
        let Some(has_refused) = self.unproven.get(&key) else { return };
        match shows_ability(check.outcome, check.reason.as_deref()) {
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
