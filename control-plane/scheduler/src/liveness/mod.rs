//! Finds what changes only because time passes: agents and regions go offline, and results become
//! too old.
//!
//! | file | handles |
//! |---|---|
//! | [`fleet`] | agents that go offline or return, with one incident for each offline region |
//! | [`stale`] | monitors whose results become too old |
//! | [`jobs`] | jobs that did not report |
//! | [`differences`] | monitors whose regions see different things |
//!
//! Only jobs are judged before some gateway has run for the grace period. After a start, a pause or
//! an outage of the database, the control plane itself missed the heartbeats. Each gateway stores
//! once a second that it is running, so it does not matter whether this process was.
//! While heartbeats wait for locks, no agent is marked lost, but old results still become unknown.

mod differences;
mod fleet;
mod jobs;
mod stale;

use crate::table::LIVENESS;
use crate::task::{Outcome, Process, Worker};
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
    async fn round(&mut self, process: &Process) -> Outcome {
        Ok(round(&process.shared, process.shared.run, self).await?.into())
    }
}

/// Runs one round for every organisation, if this process holds the lease.
pub async fn round(
    shared: &Shared,
    holder: ProcessId,
    cursor: &mut Cursor,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let lease = LIVENESS.lease(&mut tx, holder).await?;
    let everyone = organisations::ids(&mut tx).await?;
    tx.commit().await?;
    match lease {
        Some(lease) => everywhere(shared, lease, everyone, cursor).await,
        None => Ok(()),
    }
}

/// Goes through all organisations. Renews the lease on the way, so that a long round reaches the
/// last one.
pub async fn everywhere(
    shared: &Shared,
    mut lease: Lease,
    everyone: Vec<OrganisationId>,
    cursor: &mut Cursor,
) -> Result<(), StoreError> {
    let settings = settings(shared);
    // A failure in one organisation does not stop the others. The first failure is returned.
    let mut failed = Ok(());
    for organisation_id in everyone {
        let mut tx = shared.store.read().await?;
        let now = tx.now().await?;
        let since = listening_since(&presence::listeners(&mut tx, now).await?, now);
        let undelayed = presence::undelayed_since(&mut tx, since, now).await?;
        drop(tx);
        if lease.held_until - now < LIVENESS.lease_ms / 2 {
            match renewed(shared, &lease).await? {
                Some(longer) => lease = longer,
                None => return failed,
            }
        }
        failed =
            failed.and(fleet::round(shared, &lease, organisation_id, settings, undelayed).await);
        failed = failed.and(jobs::round(shared, &lease, organisation_id).await);
        if settings.may_judge(since, now) {
            failed = failed.and(stale::round(shared, &lease, organisation_id, cursor).await);
            failed = failed.and(differences::round(shared, &lease, organisation_id).await);
        }
    }
    failed
}

async fn renewed(shared: &Shared, lease: &Lease) -> Result<Option<Lease>, StoreError> {
    let mut tx = shared.store.begin().await?;
    let longer = LIVENESS.lease(&mut tx, lease.holder).await?;
    tx.commit().await?;
    Ok(longer)
}

fn settings(shared: &Shared) -> Settings {
    let grace = shared.settings().liveness.grace.0;
    Settings { grace_ms: TimeDelta::from_std(grace), ..Settings::default() }
}

/// Begins a transaction and checks the lease in it. Returns `None` if the lease is lost.
async fn guarded(
    shared: &Shared,
    lease: &Lease,
) -> Result<Option<hyperverge_control_store::Tx>, StoreError> {
    let mut tx = shared.store.begin().await?;
    Ok(leases::guard(&mut tx, lease).await?.then_some(tx))
}
