//! Releases the rounds and test runs whose turn has come, so that they can be signed.

use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::pacing::{Endpoints, HostConditions, busy_hosts, release};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::pacing::{self, Queue};
use hyperverge_control_store::{StoreError, monitor_hosts};

/// Paces the held orders of every organisation.
pub(crate) async fn release_orders(shared: &Shared) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let organisation_ids = pacing::list_organisations(&mut tx, now).await?;
    drop(tx);

    for organisation_id in organisation_ids {
        release_for_organisation(shared, organisation_id).await?;
    }
    Ok(())
}

async fn release_for_organisation(
    shared: &Shared,
    organisation_id: OrganisationId,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let mut pacer = pacing::lock_pacer(&mut tx, organisation_id, Queue::Orders).await?;
    let now = tx.now().await?;
    let orders = pacing::lock_held_orders(&mut tx, organisation_id, now).await?;

    let mut conditions = HostConditions::default();
    for host in busy_hosts(&orders, &pacer, now) {
        let usual_checks = monitor_hosts::checks_per_minute(&mut tx, organisation_id, host).await?;
        conditions.usual_checks.insert(host.to_owned(), usual_checks);
    }
    if !conditions.usual_checks.is_empty() {
        let results = pacing::load_endpoint_results(&mut tx, organisation_id, now).await?;
        conditions.endpoints = Endpoints::new(results, now);
        conditions.first_checks =
            pacing::load_pacer(&mut tx, organisation_id, Queue::FirstChecks).await?;
    }

    let release = release(&orders, &conditions, &mut pacer, now);
    pacing::apply(&mut tx, organisation_id, &release, now).await?;
    pacing::save_pacer(&mut tx, organisation_id, Queue::Orders, &pacer).await?;
    tx.commit().await?;

    if orders.iter().any(|order| order.round.is_none() && release.started.contains(&order.id)) {
        shared.wake_signals.test_runs.notify_one();
    }
    Ok(())
}
