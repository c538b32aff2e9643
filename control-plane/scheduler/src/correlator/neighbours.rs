//! Counts the monitors that share a potential root cause.

use super::fleet::{LazyFleet, SampledFleet};
use super::load::RESULTS_MS;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{
    Cause, CauseKind, Input, MonitorPopulation, PagingSnapshot, causes_to_count, count_population,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{StoreError, Tx, sightings};
use std::collections::BTreeMap;

/// Counts the monitors exposed to each cause that the candidate incidents have in common.
pub(super) async fn count_neighbours(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &PagingSnapshot,
    input: &Input,
    seen: &mut LazyFleet,
    now: Timestamp,
) -> Result<BTreeMap<Cause, u32>, StoreError> {
    let wanted = causes_to_count(input);
    if wanted.is_empty() {
        return Ok(BTreeMap::new());
    }

    let SampledFleet { sample, fleet } = seen.get(tx, organisation_id, now).await?;
    let all = fleet.last_healthy_by_monitor(now);
    let healthy = sample.ids.iter().filter_map(|id| Some((*id, *all.get(id)?))).collect();
    let mut neighbours =
        MonitorPopulation { last_healthy_at: healthy, sample_weight: Some(sample.weight), ..MonitorPopulation::default() };

    if wanted.keys().any(|cause| cause.kind != CauseKind::Region) {
        let since_us = (now - RESULTS_MS).to_micros();
        let ids = neighbours.last_healthy_at.keys().copied().collect();
        neighbours.addresses = sightings::latest_addresses(tx, organisation_id, ids, since_us).await?;
    }
    if wanted.keys().any(|cause| cause.kind == CauseKind::Region) {
        neighbours.regions = fleet.regions_by_monitor();
    }

    let failing = snapshot.incidents.values().filter_map(Incident::monitor_id).collect();
    Ok(count_population(&wanted, &neighbours, &failing))
}
