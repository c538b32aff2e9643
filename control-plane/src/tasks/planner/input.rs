//! Reads the planner's input for some monitors.

use crate::keys::Keys;
use crate::store::agents::AgentState;
use crate::store::assignments::{self, Assignment, Fleet, FleetAgent, PlannedMonitor};
use crate::store::{StoreError, Tx};
use crate::telemetry;
use hyperverge_control_core::assignment::{Agent, Current, Ended, Health, Input, Monitor, Region};
use hyperverge_protocol::monitor::MonitorSpec;
use uuid::Uuid;

/// Reads the monitors with these ids and their assignments.
pub(super) async fn read(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: Uuid,
    fleet: &Fleet,
    ids: &[Uuid],
) -> Result<Input, StoreError> {
    let monitors = assignments::planned(tx, organisation_id, ids.to_vec()).await?;
    let current = assignments::current_of(tx, organisation_id, ids.to_vec()).await?;
    let ended = assignments::newest_ended(tx, organisation_id, ids.to_vec()).await?;
    let monitors = monitors.iter().filter_map(|row| monitor(keys, organisation_id, row));
    Ok(Input {
        monitors: monitors.collect(),
        regions: regions(fleet),
        agents: agents(fleet),
        current: current.into_iter().map(held).collect(),
        ended: ended.into_iter().map(given_up).collect(),
        together: 0,
    })
}

pub(super) fn regions(fleet: &Fleet) -> Vec<Region> {
    let regions = fleet.regions.iter();
    regions.map(|region| Region { id: region.id, name: region.name.clone() }).collect()
}

pub(super) fn agents(fleet: &Fleet) -> Vec<Agent> {
    fleet.agents.iter().map(agent).collect()
}

/// Returns `None` if the specification cannot be read: its secrets need another key, or a newer
/// version wrote it. Such a monitor is assigned to nobody, and the others are planned.
fn monitor(keys: &Keys, organisation_id: Uuid, row: &PlannedMonitor) -> Option<Monitor> {
    let spec = row.whole_spec(keys, organisation_id).inspect_err(|error| {
        let error = telemetry::chain(error);
        tracing::error!(monitor = %row.id, error, "the stored secrets cannot be read");
    });
    match MonitorSpec::from_json(spec.ok()?.as_bytes()) {
        Ok(spec) => {
            let mut monitor = Monitor::of(row.id, row.revision, &spec);
            monitor.enabled = row.enabled;
            monitor.at_once = true;
            Some(monitor)
        }
        Err(problems) => {
            tracing::error!(monitor = %row.id, ?problems, "stored specification cannot be read");
            None
        }
    }
}

fn agent(row: &FleetAgent) -> Agent {
    let health = match row.state {
        AgentState::Enrolled if row.last_heartbeat_at.is_some() && row.lost_at.is_none() => {
            Health::Healthy
        }
        AgentState::Enrolled => Health::Silent,
        AgentState::Quarantined | AgentState::Revoked => Health::Barred,
    };
    Agent {
        id: row.id.clone(),
        region_id: row.region_id,
        health,
        capabilities: row.capabilities.iter().cloned().collect(),
        complete_through: row.complete_through,
        distrusted: row.distrusted,
    }
}

fn held(row: Assignment) -> Current {
    Current {
        monitor_id: row.monitor_id,
        region_id: row.region_id,
        slots: row.slots(),
        agent_id: row.agent_id,
        revision: row.revision,
        first_slot: row.first_slot,
        predecessor_through: row.predecessor_through,
    }
}

fn given_up(row: Assignment) -> Ended {
    Ended {
        monitor_id: row.monitor_id,
        region_id: row.region_id,
        revision: row.revision,
        last_slot: row.last_slot.unwrap_or(row.first_slot - 1),
        slots: row.slots(),
    }
}
