//! An organisation's regions and agents, as the planner needs them.

use crate::store::agents::AgentState;
use crate::store::{StoreError, Tx};
use crate::{from_row, params};
use uuid::Uuid;

/// Regions and agents.
#[derive(Debug, Clone)]
pub struct Fleet {
    /// Regions that have had an agent and are not retired.
    pub regions: Vec<FleetRegion>,
    pub agents: Vec<FleetAgent>,
}

/// A region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FleetRegion {
    pub id: Uuid,
    pub name: String,
}

/// An agent.
#[derive(Debug, Clone)]
pub struct FleetAgent {
    pub id: String,
    pub region_id: Uuid,
    pub state: AgentState,
    pub capabilities: Vec<String>,
    pub last_heartbeat_at: Option<i64>,
    pub lost_at: Option<i64>,
    pub complete_through: Option<i64>,
    /// Whether the agent is distrusted.
    pub distrusted: bool,
}

impl FleetAgent {
    /// Whether the agent may have assignments.
    pub fn takes_part(&self) -> bool {
        self.state == AgentState::Enrolled
    }
}

/// Reads the organisation's regions and agents, agents in the order of their ids.
pub async fn fleet(tx: &mut Tx, organisation_id: Uuid) -> Result<Fleet, StoreError> {
    const AGENTS: &str = "SELECT id, region_id, state, capabilities, last_heartbeat_at, lost_at,
            complete_through, discredited_at
        FROM agents WHERE organisation_id = $1 ORDER BY id";
    let agents = tx.fetch_all(AGENTS, params![organisation_id]).await?;
    Ok(Fleet {
        regions: regions(tx, organisation_id).await?,
        agents: agents
            .iter()
            .map(|row| {
                Ok(from_row!(row => FleetAgent {
                    get: id, region_id, last_heartbeat_at, lost_at, complete_through;
                    word: state;
                    json: capabilities;
                    .. distrusted: row.get::<Option<i64>>("discredited_at")?.is_some(),
                }))
            })
            .collect::<Result<_, StoreError>>()?,
    })
}

/// The regions that have had an agent and are not retired, by name.
pub async fn regions(tx: &mut Tx, organisation_id: Uuid) -> Result<Vec<FleetRegion>, StoreError> {
    const SQL: &str = "SELECT id, name FROM regions WHERE organisation_id = $1
            AND first_agent_at IS NOT NULL AND retired_at IS NULL
        ORDER BY name";
    let rows = tx.fetch_all(SQL, params![organisation_id]).await?;
    rows.iter().map(|row| Ok(FleetRegion { id: row.get("id")?, name: row.get("name")? })).collect()
}
