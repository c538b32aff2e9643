//! Adds a pause after a slow correlator run.
//!
//! The correlator holds locks that ingest needs, and without a pause it would run again
//! immediately.

use crate::limits::{MAX_CORRELATOR_PAUSE, MAX_CORRELATOR_PAUSE_WHILE_LAGGING};
use crate::table::CORRELATOR;
use hyperverge_control_core::overload::LATE_RESULT_THRESHOLD;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::leases::{self, Lease};
use hyperverge_control_store::{StoreError, Tx, states};
use std::time::Duration;

/// Returns how long to pause after a correlator run that took `elapsed`.
///
/// The lease is extended to cover the pause, so that another replica doesn't start the next run
/// immediately.
pub async fn extend_lease_for_pause(
    tx: &mut Tx,
    lease: &Lease,
    elapsed: Duration,
) -> Result<Duration, StoreError> {
    let desired_pause = (2 * elapsed).saturating_sub(CORRELATOR.period);
    if desired_pause.is_zero() {
        return Ok(desired_pause);
    }

    let now = tx.now().await?;
    let is_behind =
        states::max_result_lag(tx, Some(lease.organisation_id), now).await? > LATE_RESULT_THRESHOLD;
    let pause = desired_pause.min(if is_behind {
        MAX_CORRELATOR_PAUSE_WHILE_LAGGING
    } else {
        MAX_CORRELATOR_PAUSE
    });
    let lease_duration = CORRELATOR.lease + TimeDelta::from_std(pause);
    leases::acquire(tx, lease.organisation_id, CORRELATOR.name, lease.holder, lease_duration)
        .await?;
    Ok(pause)
}
