//! Measures the size of an outage, loading only the data that its size requires.

use super::{LoadedMonitor, confirm};
use hyperverge_control_core::evaluation::OutageSize;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::overload::OverloadLimits;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{StoreError, Tx, states};

/// Returns the size of the outage, given the monitors that are being evaluated together.
pub(super) async fn load_outage_size(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &[LoadedMonitor],
    now: Timestamp,
) -> Result<OutageSize, StoreError> {
    if !OverloadLimits::DEFAULT.is_large_outage(monitors.len()) {
        return Ok(OutageSize::Small);
    }
    if states::is_huge_outage(tx, organisation_id).await? {
        return Ok(OutageSize::Huge);
    }
    let budget = confirm::load_budget_with_reserves(tx, organisation_id, monitors, now).await?;
    Ok(OutageSize::Large(budget))
}
