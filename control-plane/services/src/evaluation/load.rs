//! Loads the state needed to evaluate monitors.

use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::evaluation::{MonitorChanges, MonitorSnapshot};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_store::incidents::{self, Incident};
use hyperverge_control_store::states::{self, MonitorState};
use hyperverge_control_store::{StoreError, Tx};
use std::collections::BTreeMap;

/// A monitor that has been loaded for evaluation, with the changes to write back.
#[derive(Debug)]
pub struct LoadedMonitor {
    pub snapshot: MonitorSnapshot,
    /// The monitor's open incident, if any.
    pub(super) incident: Option<Incident>,
    /// The result of the evaluation. Empty until the monitor has been evaluated.
    pub changes: MonitorChanges,
}

/// Loads monitors that have been locked with [`states::lock`], skipping any that were deleted.
pub async fn load(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    locked_states: Vec<MonitorState>,
) -> Result<Vec<LoadedMonitor>, StoreError> {
    let ids: Vec<MonitorId> = locked_states.iter().map(|state| state.monitor_id).collect();
    let unknown_states = locked_states.iter().filter(|state| state.verdict == Verdict::Unknown);
    let unknown_ids = unknown_states.map(|state| state.monitor_id).collect();
    let delays = states::delayed_until(tx, organisation_id, unknown_ids).await?;

    let mut states: BTreeMap<MonitorId, MonitorState> =
        locked_states.into_iter().map(|state| (state.monitor_id, state)).collect();
    let monitors = states::load_monitors(tx, organisation_id, &ids).await?;
    let subjects = ids.iter().map(MonitorId::to_string).collect();
    let mut open_incidents =
        incidents::lock_open_many(tx, organisation_id, SubjectKind::Monitor, subjects).await?;

    let loaded_monitors = monitors.into_iter().filter_map(|monitor| {
        let state = states.remove(&monitor.monitor_id)?;
        let (incident, open_incident) =
            open_incidents.remove(&monitor.monitor_id.to_string()).unzip();
        let results_delayed_until = delays.get(&monitor.monitor_id).copied();
        let snapshot =
            MonitorSnapshot { monitor, state, incident: open_incident, results_delayed_until };
        Some(LoadedMonitor { snapshot, incident, changes: MonitorChanges::default() })
    });
    Ok(loaded_monitors.collect())
}
