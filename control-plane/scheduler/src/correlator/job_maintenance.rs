//! Loads the past maintenance windows that may still suppress alerts for heartbeat monitors.

use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_control_core::paging::{JobMaintenance, MonitorFacts};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{StoreError, Tx, heartbeats, suppressions};
use hyperverge_protocol::monitor::Kind;
use std::collections::BTreeMap;

/// Loads the maintenance windows and pings for the heartbeat monitors among `pending_incidents`.
pub(super) async fn load(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    pending_incidents: &[&Incident],
    monitors: &BTreeMap<MonitorId, MonitorFacts>,
    now: Timestamp,
) -> Result<JobMaintenance, StoreError> {
    let is_job = |id: &MonitorId| {
        monitors.get(id).is_some_and(|monitor| monitor.spec.kind == Kind::Heartbeat)
    };
    let (job_ids, start_times): (Vec<MonitorId>, Vec<Timestamp>) = pending_incidents
        .iter()
        .filter_map(|incident| Some((incident.monitor_id().filter(is_job)?, incident.started_at)))
        .unzip();
    let Some(since) = start_times.into_iter().min() else { return Ok(JobMaintenance::default()) };

    let mut windows = suppressions::list_in_range(tx, organisation_id, &(since..now)).await?;
    windows.retain(|window| window.kind == SuppressionKind::Maintenance);
    if windows.is_empty() {
        return Ok(JobMaintenance::default());
    }

    let pings = heartbeats::load_states(tx, organisation_id, job_ids).await?;
    Ok(JobMaintenance { windows, pings })
}
