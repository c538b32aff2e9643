//! Loads a snapshot of what an organisation's agents observe, once per correlator run.
//!
//! For large organisations, only a sample of the monitors is loaded. The sample is enough to
//! estimate how many monitors are healthy, and to decide whether a full scan for unreliable agents
//! is worthwhile.

use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::vantage::FleetSnapshot;
use hyperverge_control_store::samples::{self, Sample};
use hyperverge_control_store::{StoreError, Tx, assignments, monitors, target_observations};

/// A sample of monitors, with a fleet snapshot that covers at least those monitors.
pub(super) struct SampledFleet {
    pub(super) sample: Sample,
    pub(super) fleet: FleetSnapshot,
}

/// A fleet snapshot that is loaded on first use.
#[derive(Default)]
pub(super) struct LazyFleet(Option<SampledFleet>);

impl LazyFleet {
    /// Returns `true` if the loaded snapshot covers only a sample of the monitors.
    pub(super) fn is_sample(&self) -> bool {
        self.0.as_ref().is_some_and(|sampled| sampled.sample.weight > 1)
    }

    pub(super) async fn get_or_load(
        &mut self,
        tx: &mut Tx,
        organisation_id: OrganisationId,
        now: Timestamp,
    ) -> Result<&mut SampledFleet, StoreError> {
        if let Some(cached) = self.0.take() {
            return Ok(self.0.insert(cached));
        }

        let sample = samples::draw(tx, organisation_id, now).await?;
        let mut ids = sample.ids.clone();
        if sample.weight > 1 {
            ids.extend(samples::draw_targeted_sample(tx, organisation_id, now).await?);
        }
        let fleet = load_snapshot(tx, organisation_id, ids).await?;
        Ok(self.0.insert(SampledFleet { sample, fleet }))
    }
}

/// Loads all regions, and the given monitors with their states.
pub(super) async fn load_snapshot(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<FleetSnapshot, StoreError> {
    let regions = assignments::list_active_regions(tx, organisation_id).await?;
    Ok(FleetSnapshot {
        private_regions: regions
            .iter()
            .filter(|region| region.is_private)
            .map(|region| region.id)
            .collect(),
        regions: regions.into_iter().map(|region| (region.id, region.name)).collect(),
        assignments: target_observations::load_assignment_states(
            tx,
            organisation_id,
            monitor_ids.clone(),
        )
        .await?,
        monitors: monitors::load_enabled(tx, organisation_id, monitor_ids).await?,
        ..FleetSnapshot::default()
    })
}
