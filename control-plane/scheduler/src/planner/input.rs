//! Loads the planner's input for a batch of monitors.

use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::telemetry;
use hyperverge_control_core::assignment::{
    Agent, CurrentAssignment, EndedAssignment, Monitor, PlannerInput,
};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::assignments::{self, Assignment, Fleet, PlannedMonitor};
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_protocol::monitor::MonitorSpec;
use tracing::error;

/// Loads the given monitors and their assignments.
pub(super) async fn load(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    fleet: &Fleet,
    ids: &[MonitorId],
    now: Timestamp,
) -> Result<PlannerInput, StoreError> {
    let monitors = assignments::load_monitors(tx, organisation_id, ids.to_vec()).await?;
    let current_assignments = assignments::list_current(tx, organisation_id, ids.to_vec()).await?;
    let ended_assignments =
        assignments::list_latest_ended(tx, organisation_id, ids.to_vec()).await?;
    let monitors = monitors.iter().filter_map(|row| decode_monitor(keys, organisation_id, row));
    Ok(PlannerInput {
        monitors: monitors.collect(),
        regions: fleet.regions.clone(),
        agents: agents_at(fleet, now),
        rejections: assignments::list_rejections(tx, organisation_id, ids.to_vec()).await?,
        current: current_assignments.into_iter().map(CurrentAssignment::from).collect(),
        ended: ended_assignments.into_iter().map(to_ended_assignment).collect(),
        ..PlannerInput::default()
    })
}

pub(super) fn agents_at(fleet: &Fleet, now: Timestamp) -> Vec<Agent> {
    fleet.agents.iter().map(|agent| agent.to_planner_agent(now)).collect()
}

/// Decodes a monitor's specification.
///
/// Returns `None` if its secrets are encrypted with another key or a newer version wrote it. Such a
/// monitor is left unassigned, without affecting the others.
fn decode_monitor(
    keys: &Keys,
    organisation_id: OrganisationId,
    row: &PlannedMonitor,
) -> Option<Monitor> {
    let spec = row.decrypt_spec(keys, organisation_id).inspect_err(|error| {
        let error = telemetry::error_chain(error);
        error!(monitor = %row.id, error, "failed to read the stored secrets");
    });
    match MonitorSpec::from_json(spec.ok()?.as_bytes()) {
        Ok(spec) => {
            let mut monitor = Monitor::from_spec(row.id, row.revision, &spec);
            monitor.enabled = row.enabled;
            monitor.check_revision = row.check_revision;
            Some(monitor)
        }
        Err(problems) => {
            error!(monitor = %row.id, ?problems, "failed to read the stored monitor configuration");
            None
        }
    }
}

fn to_ended_assignment(row: Assignment) -> EndedAssignment {
    EndedAssignment {
        monitor_id: row.monitor_id,
        region_id: row.region_id,
        revision: row.revision,
        last_slot: row.last_slot.unwrap_or(row.first_slot - 1),
        slots: row.slots(),
        is_spread: row.is_spread,
    }
}
