//! Adds a pause after a slow correlator round.
//!
//! A round holds locks that ingest needs, and without a pause the next round would start
//! immediately.

use crate::limits::{CORRELATOR_PAUSE, CORRELATOR_PAUSE_BEHIND};
use crate::table::CORRELATOR;
use hyperverge_control_core::record::LATE_RESULT_THRESHOLD;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::leases::{self, Lease};
use hyperverge_control_store::{StoreError, Tx, states};
use std::time::Duration;

/// Returns how long to pause after a round that took `elapsed`.
///
/// The lease is extended to cover the pause, so that another replica doesn't start the next round
/// immediately.
pub async fn reserve(tx: &mut Tx, lease: &Lease, took: Duration) -> Result<Duration, StoreError> {
    let wanted = (2 * took).saturating_sub(CORRELATOR.period);
    if wanted.is_zero() {
        return Ok(wanted);
    }

    let now = tx.now().await?;
    let is_behind = states::max_result_lag(tx, Some(lease.organisation_id), now).await? > LATE_RESULT_THRESHOLD;
    let pause = wanted.min(if is_behind { CORRELATOR_PAUSE_BEHIND } else { CORRELATOR_PAUSE });
    let for_ms = CORRELATOR.lease_ms + TimeDelta::from_std(pause);
    leases::acquire(tx, lease.organisation_id, CORRELATOR.name, lease.holder, for_ms).await?;
    Ok(pause)
}
