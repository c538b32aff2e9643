//! Counts the monitors that share a potential root cause.

use super::fleet::{LazyFleet, SampledFleet};
use super::load::MAX_RESULT_AGE;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{
    Cause, CauseKind, Input, MonitorPopulation, PagingSnapshot, causes_to_count, count_population,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{StoreError, Tx, target_observations};
use std::collections::BTreeMap;

/// For each possible root cause that the incidents share, counts the monitors that it could affect.
pub(super) async fn count_monitors_by_cause(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &PagingSnapshot,
    input: &Input,
    lazy_fleet: &mut LazyFleet,
    now: Timestamp,
) -> Result<BTreeMap<Cause, u32>, StoreError> {
    let causes = causes_to_count(input);
    if causes.is_empty() {
        return Ok(BTreeMap::new());
    }

    let SampledFleet { sample, fleet } = lazy_fleet.get_or_load(tx, organisation_id, now).await?;
    let all_healthy = fleet.last_healthy_by_monitor(now);
    let last_healthy_at =
        sample.ids.iter().filter_map(|id| Some((*id, *all_healthy.get(id)?))).collect();
    let mut neighbours = MonitorPopulation {
        last_healthy_at,
        sample_weight: Some(sample.weight),
        ..MonitorPopulation::default()
    };

    if causes.keys().any(|cause| cause.kind != CauseKind::Region) {
        let since_us = (now - MAX_RESULT_AGE).to_micros();
        let ids = neighbours.last_healthy_at.keys().copied().collect();
        neighbours.addresses =
            target_observations::latest_addresses(tx, organisation_id, ids, since_us).await?;
    }
    if causes.keys().any(|cause| cause.kind == CauseKind::Region) {
        neighbours.regions = fleet.regions_by_monitor();
    }

    let failing = snapshot.incidents.values().filter_map(Incident::monitor_id).collect();
    Ok(count_population(&causes, &neighbours, &failing))
}
