//! Reconciles the alerts of incidents that were queued after a configuration change, or because a
//! reminder or escalation step is due.
//!
//! This task normally runs without a lease, so that escalations don't wait for a crashed process's
//! lease to expire. It plans without locks, and writes only if the incidents have no newer events.
//! A lease is taken only in a very large outage, where every replica would otherwise load all the
//! incidents.

use super::alerts::{self, ReconcileScope};
use super::large_groups;
use crate::limits::MAX_FOLLOW_UPS_PER_RUN;
use crate::table::FOLLOW_UPS;
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::alerts::marks;
use hyperverge_control_store::{StoreError, groups, states};
use std::collections::{BTreeMap, BTreeSet};

/// Updates the alerts of every incident that is due for an update. An error in one organisation
/// doesn't stop the others.
pub async fn run_once(shared: &Shared) -> Result<(), StoreError> {
    let mut due_incidents = load_due_incidents(shared).await?;
    let wildcard_requests =
        due_incidents.iter().filter(|(_, incidents)| incidents.contains(&IncidentId::nil()));
    let wildcard_organisations: Vec<OrganisationId> =
        wildcard_requests.map(|(organisation_id, _)| *organisation_id).collect();
    for organisation_id in &wildcard_organisations {
        let mut tx = shared.store.begin().await?;
        marks::expand_wildcards(&mut tx, *organisation_id).await?;
        tx.commit().await?;
    }
    if !wildcard_organisations.is_empty() {
        due_incidents = load_due_incidents(shared).await?;
    }

    let mut result = Ok(());
    for (organisation_id, mut incidents) in due_incidents {
        incidents.remove(&IncidentId::nil());
        if !acquire_lease_if_needed(shared, organisation_id).await? {
            continue;
        }
        let group_sizes = load_group_sizes(shared, organisation_id, &incidents).await?;
        while !incidents.is_empty() && acquire_lease_if_needed(shared, organisation_id).await? {
            let batch = large_groups::take_batch(&mut incidents, &group_sizes);
            match reconcile_batch(shared, organisation_id, batch).await {
                Ok(handled_ids) => incidents.retain(|id| !handled_ids.contains(id)),
                Err(error) => result = Err(error),
            }
        }
    }
    result
}

/// Returns the size of each incident's group, or an empty map if there are too few incidents to
/// split into batches.
async fn load_group_sizes(
    shared: &Shared,
    organisation_id: OrganisationId,
    incidents: &BTreeSet<IncidentId>,
) -> Result<BTreeMap<IncidentId, u32>, StoreError> {
    if incidents.len() < 2 {
        return Ok(BTreeMap::new());
    }
    let mut tx = shared.store.read().await?;
    groups::sizes_by_incident(&mut tx, organisation_id, incidents.iter().copied().collect()).await
}

async fn acquire_lease_if_needed(
    shared: &Shared,
    organisation_id: OrganisationId,
) -> Result<bool, StoreError> {
    let mut tx = shared.store.read().await?;
    if !states::is_huge_outage(&mut tx, organisation_id).await? {
        return Ok(true);
    }
    drop(tx);

    let mut tx = shared.store.begin().await?;
    let lease =
        FOLLOW_UPS.acquire_organisation_lease(&mut tx, organisation_id, shared.instance_id).await?;
    tx.commit().await?;
    Ok(lease.is_some())
}

async fn load_due_incidents(
    shared: &Shared,
) -> Result<BTreeMap<OrganisationId, BTreeSet<IncidentId>>, StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let mut due_incidents = BTreeMap::<_, BTreeSet<_>>::new();
    for (organisation_id, incident_id) in
        marks::list_due(&mut tx, now, MAX_FOLLOW_UPS_PER_RUN).await?
    {
        due_incidents.entry(organisation_id).or_default().insert(incident_id);
    }
    Ok(due_incidents)
}

/// Reconciles the alerts for a batch of incidents, and returns the incidents that were handled.
async fn reconcile_batch(
    shared: &Shared,
    organisation_id: OrganisationId,
    incidents: Vec<IncidentId>,
) -> Result<BTreeSet<IncidentId>, StoreError> {
    let settings = shared.settings();
    let request = ReconcileScope {
        incidents,
        public_url: &settings.server.public_url,
        ..ReconcileScope::default()
    };

    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let plan = alerts::plan_alerts(&mut tx, organisation_id, request.clone(), now).await?;
    drop(tx);

    let handled_ids = plan.handled_incidents();
    let mut tx = shared.store.begin().await?;
    plan.lock_monitors(&mut tx, organisation_id).await?;
    let enqueued_count = match plan.try_apply(&mut tx, organisation_id, now).await? {
        Some(enqueued) => enqueued,
        None => {
            let now = tx.now().await?;
            alerts::reconcile(&mut tx, organisation_id, request, now).await?
        }
    };
    tx.commit().await?;

    if enqueued_count > 0 {
        shared.wake_signals.delivery.notify_one();
    }
    Ok(handled_ids)
}
