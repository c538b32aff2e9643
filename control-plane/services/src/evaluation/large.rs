//! Optimisations for evaluating many monitors at once. Monitors in a small outage are simply
//! re-evaluated every second.

use super::{LoadedMonitor, confirm};
use crate::limits::{HUGE_OUTAGE_THRESHOLD, LARGE_OUTAGE_THRESHOLD};
use hyperverge_control_core::evaluation::{
    ConfirmationBudget, RecheckAvailability, unchanged_until, wait_for_regions,
};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{StoreError, Tx, states};

pub(super) enum OutageSize {
    Small,
    /// A large outage. Rechecks are rate limited, based on how many confirmation checks were
    /// requested recently.
    Large(ConfirmationBudget),
    /// An outage so large that rechecks are disabled.
    Huge,
}

impl OutageSize {
    pub(super) async fn classify(
        tx: &mut Tx,
        organisation_id: OrganisationId,
        monitors: &[LoadedMonitor],
        now: Timestamp,
    ) -> Result<Self, StoreError> {
        if monitors.len() < LARGE_OUTAGE_THRESHOLD {
            return Ok(Self::Small);
        }
        if states::unhealthy_region_count_exceeds(tx, organisation_id, HUGE_OUTAGE_THRESHOLD)
            .await?
        {
            return Ok(Self::Huge);
        }
        Ok(Self::Large(confirm::load_budget(tx, organisation_id, now).await?))
    }

    pub(super) fn recheck_availability(&self, monitor: &LoadedMonitor) -> RecheckAvailability {
        match self {
            Self::Small => RecheckAvailability::Available,
            Self::Large(budget) => budget.recheck_availability(&monitor.snapshot.monitor),
            Self::Huge => RecheckAvailability::RateLimited,
        }
    }

    /// Calls [`wait_for_regions`] unless the outage is small.
    pub(super) fn wait_for_regions(
        &self,
        monitor: &mut LoadedMonitor,
        now: Timestamp,
    ) -> Option<Timestamp> {
        match self {
            Self::Small => None,
            _ => wait_for_regions(&monitor.snapshot.monitor, &mut monitor.changes, now),
        }
    }

    /// Returns the time until which the monitor can skip evaluation, or the Unix epoch if it can't
    /// be skipped.
    pub(super) fn unchanged_until(&self, monitor: &LoadedMonitor, now: Timestamp) -> Timestamp {
        match self {
            Self::Small => Timestamp::UNIX_EPOCH,
            _ => unchanged_until(
                &monitor.snapshot,
                &monitor.changes,
                self.recheck_availability(monitor),
                now,
            )
            .unwrap_or(Timestamp::UNIX_EPOCH),
        }
    }
}
