//! Saves work when many monitors are evaluated together. Small outages are simply evaluated each second.

use super::{LoadedMonitor, confirm};
use crate::limits::LARGE_OUTAGE;
use hyperverge_control_core::evaluation::{
    ConfirmationBudget, Rechecks, unchanged_until, wait_for_regions,
};
use hyperverge_control_store::{StoreError, Tx};
use uuid::Uuid;

/// The recent confirmations, if the outage is large.
pub(super) struct OutageSize(Option<ConfirmationBudget>);

impl OutageSize {
    pub(super) async fn read(
        tx: &mut Tx,
        organisation_id: Uuid,
        monitors: &[LoadedMonitor],
        now: i64,
    ) -> Result<Self, StoreError> {
        if monitors.len() < LARGE_OUTAGE {
            return Ok(Self(None));
        }
        Ok(Self(Some(confirm::recent(tx, organisation_id, now).await?)))
    }

    pub(super) fn rechecks(&self, one: &LoadedMonitor) -> Rechecks {
        self.0.as_ref().map_or(Rechecks::Possible, |budget| budget.rechecks(&one.snapshot.monitor))
    }

    /// Calls [`wait_for_regions`] if the outage is large.
    pub(super) fn wait_for_regions(&self, one: &mut LoadedMonitor, now: i64) -> Option<i64> {
        self.0.as_ref().and_then(|_| wait_for_regions(&one.snapshot.monitor, &mut one.changes, now))
    }

    /// Until when an evaluated monitor needs no other evaluation, or 0.
    pub(super) fn unchanged_until(&self, one: &LoadedMonitor, now: i64) -> i64 {
        let until = |_| unchanged_until(&one.snapshot, &one.changes, self.rechecks(one), now);
        self.0.as_ref().and_then(until).unwrap_or(0)
    }
}
