//! Reconciles the alerts of incidents that were marked after an edit, or because a reminder or
//! escalation step is due.
//!
//! This task normally runs without a lease, so that escalations don't wait for a crashed process's
//! lease to expire. It plans without locks, and writes only if the incidents have no newer events.
//! A lease is taken only in a very large outage, where every replica would otherwise load all the
//! incidents.

use super::alerts::{self, Request};
use super::large_groups;
use crate::limits::{HUGE_OUTAGE_THRESHOLD, MARKS_IN_ROUND};
use crate::table::FOLLOW_UPS;
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::alerts::marks;
use hyperverge_control_store::{StoreError, groups, states};
use std::collections::{BTreeMap, BTreeSet};

/// Processes the due marks of every organisation, continuing if reconciliation fails for one of
/// them.
pub async fn round(shared: &Shared) -> Result<(), StoreError> {
    let mut due = marked(shared).await?;
    let all = due.iter().filter(|(_, incidents)| incidents.contains(&IncidentId::nil()));
    let all: Vec<OrganisationId> = all.map(|(organisation_id, _)| *organisation_id).collect();
    for organisation_id in &all {
        let mut tx = shared.store.begin().await?;
        marks::expand_wildcards(&mut tx, *organisation_id).await?;
        tx.commit().await?;
    }
    if !all.is_empty() {
        due = marked(shared).await?;
    }

    let mut failed = Ok(());
    for (organisation_id, mut incidents) in due {
        incidents.remove(&IncidentId::nil());
        let members = members(shared, organisation_id, &incidents).await?;
        while !incidents.is_empty() && has_turn(shared, organisation_id).await? {
            let some = large_groups::take_some(&mut incidents, &members);
            match settle(shared, organisation_id, some).await {
                Ok(read) => incidents.retain(|id| !read.contains(id)),
                Err(error) => failed = Err(error),
            }
        }
    }
    failed
}

/// Returns the size of each incident's group, or an empty map if there are too few incidents to
/// split into batches.
async fn members(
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

async fn has_turn(shared: &Shared, organisation_id: OrganisationId) -> Result<bool, StoreError> {
    let mut tx = shared.store.read().await?;
    if !states::has_more_streaks_than(&mut tx, organisation_id, HUGE_OUTAGE_THRESHOLD).await? {
        return Ok(true);
    }
    drop(tx);

    let mut tx = shared.store.begin().await?;
    let lease = FOLLOW_UPS.lease_of(&mut tx, organisation_id, shared.instance_id).await?;
    tx.commit().await?;
    Ok(lease.is_some())
}

async fn marked(
    shared: &Shared,
) -> Result<BTreeMap<OrganisationId, BTreeSet<IncidentId>>, StoreError> {
    let mut tx = shared.store.read().await?;
    let (now, mut due) = (tx.now().await?, BTreeMap::<_, BTreeSet<_>>::new());
    for (organisation_id, incident_id) in marks::list_due(&mut tx, now, MARKS_IN_ROUND).await? {
        due.entry(organisation_id).or_default().insert(incident_id);
    }
    Ok(due)
}

/// Reconciles the alerts for a batch of incidents, and returns the incidents that were handled.
async fn settle(
    shared: &Shared,
    organisation_id: OrganisationId,
    incidents: Vec<IncidentId>,
) -> Result<BTreeSet<IncidentId>, StoreError> {
    let settings = shared.settings();
    let request =
        Request { incidents, public_url: &settings.server.public_url, ..Request::default() };

    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let compared = alerts::read(&mut tx, organisation_id, request.clone(), now).await?;
    drop(tx);

    let (answered, mut tx) = (compared.answered(), shared.store.begin().await?);
    compared.lock_monitors(&mut tx, organisation_id).await?;
    let delivered = match compared.write(&mut tx, organisation_id, now).await? {
        Some(delivered) => delivered,
        None => {
            let now = tx.now().await?;
            alerts::settle(&mut tx, organisation_id, request, now).await?
        }
    };
    tx.commit().await?;

    if delivered > 0 {
        shared.wake.delivery.notify_one();
    }
    Ok(answered)
}
