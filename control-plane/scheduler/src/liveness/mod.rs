//! Detects changes caused by the passage of time, such as offline agents and regions, and stale
//! results.
//!
//! | Module | Detects |
//! |---|---|
//! | [`fleet`] | Agents that go offline or return, with one incident per offline region |
//! | [`stale`] | Monitors whose results have gone stale |
//! | [`jobs`] | Heartbeat monitors that missed a ping |
//! | [`differences`] | Monitors whose regions disagree |
//!
//! After a restart, a pause or a database outage, missed agent heartbeats are the control plane's
//! fault. Therefore only heartbeat monitors are evaluated until some gateway has been running for
//! the grace period. Every gateway records its presence periodically, so this doesn't depend on
//! the uptime of the current process.
//!
//! While heartbeat writes are blocked by locks, no agent is marked offline, but monitors with stale
//! results still become unknown.

mod differences;
mod fleet;
mod jobs;
mod stale;

use crate::table::LIVENESS;
use crate::task::{TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use hyperverge_control_core::ids::{OrganisationId, ProcessId};
use hyperverge_control_core::liveness::{Settings, listening_since};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::leases::{self, Lease};
use hyperverge_control_store::{StoreError, organisations, presence};

pub use stale::Cursor;

#[async_trait]
impl Worker for Cursor {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        Ok(run_once(&context.shared, context.shared.instance_id, self).await?.into())
    }
}

/// Runs the liveness checks for every organisation, if this process holds the lease.
pub async fn run_once(
    shared: &Shared,
    process_id: ProcessId,
    cursor: &mut Cursor,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin_unsynced().await?;
    let lease = LIVENESS.acquire_lease(&mut tx, process_id).await?;
    let organisation_ids = organisations::list_ids(&mut tx).await?;
    tx.commit().await?;
    match lease {
        Some(lease) => check_organisations(shared, lease, organisation_ids, cursor).await,
        None => Ok(()),
    }
}

/// Runs the liveness checks for each organisation, renewing the lease as needed so that a long run
/// can finish.
pub async fn check_organisations(
    shared: &Shared,
    mut lease: Lease,
    organisation_ids: Vec<OrganisationId>,
    cursor: &mut Cursor,
) -> Result<(), StoreError> {
    let settings = liveness_settings(shared);
    // Continue with the other organisations after an error, and return the first error.
    let mut result = Ok(());
    for organisation_id in organisation_ids {
        let mut tx = shared.store.read().await?;
        let now = tx.now().await?;
        let gateway_up_since =
            listening_since(&presence::recent_gateway_periods(&mut tx, now).await?, now);
        let heartbeats_reliable_since =
            presence::heartbeats_reliable_since(&mut tx, gateway_up_since, now).await?;
        drop(tx);

        if lease.held_until - now < LIVENESS.lease / 2 {
            match renew_lease(shared, &lease).await? {
                Some(renewed_lease) => lease = renewed_lease,
                None => return result,
            }
        }

        result = result.and(
            fleet::run_once(shared, &lease, organisation_id, settings, heartbeats_reliable_since)
                .await,
        );
        result = result.and(jobs::run_once(shared, &lease, organisation_id).await);
        if settings.grace_period_elapsed(gateway_up_since, now) {
            result = result.and(stale::run_once(shared, &lease, organisation_id, cursor).await);
            result = result.and(differences::run_once(shared, &lease, organisation_id).await);
        }
    }
    result
}

async fn renew_lease(shared: &Shared, lease: &Lease) -> Result<Option<Lease>, StoreError> {
    let mut tx = shared.store.begin().await?;
    let renewed_lease = LIVENESS.acquire_lease(&mut tx, lease.holder).await?;
    tx.commit().await?;
    Ok(renewed_lease)
}

fn liveness_settings(shared: &Shared) -> Settings {
    let grace = shared.settings().liveness.grace.0;
    Settings { grace: TimeDelta::from_std(grace), ..Settings::default() }
}

/// Starts a transaction and verifies the lease within it. Returns `None` if the lease has been
/// lost.
async fn begin_with_lease(
    shared: &Shared,
    lease: &Lease,
) -> Result<Option<hyperverge_control_store::Tx>, StoreError> {
    let mut tx = shared.store.begin().await?;
    Ok(leases::lock_if_held(&mut tx, lease).await?.then_some(tx))
}
