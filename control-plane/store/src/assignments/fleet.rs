//! Loads an organisation's regions and agents for the planner.

use crate::agents::AgentState;
use crate::{StoreError, Tx, from_row, params};
use hyperverge_control_core::assignment::{Agent, AgentResult, Health, Region};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// An organisation's regions and agents.
#[derive(Debug, Clone)]
pub struct Fleet {
    /// Regions that have had at least one agent and are not retired.
    pub regions: Vec<Region>,
    pub agents: Vec<FleetAgent>,
}

/// The agent state that is relevant to planning assignments.
#[derive(Debug, Clone)]
pub struct FleetAgent {
    pub id: String,
    pub region_id: RegionId,
    pub state: AgentState,
    pub capabilities: Vec<String>,
    pub last_heartbeat_at: Option<Timestamp>,
    pub lost_at: Option<Timestamp>,
    pub complete_through: Option<Timestamp>,
    pub distrusted: bool,
    pub version: String,
    /// When the agent's warm-up period after connecting ends.
    pub settled_at: Option<Timestamp>,
    /// Whether the agent has announced that it is shutting down.
    pub has_left: bool,
    pub is_draining: bool,
    pub trusted_keys: hyperverge_control_base::keys::Fingerprints,
}

impl FleetAgent {
    /// Returns `true` if the agent is enrolled, and therefore eligible for assignments.
    pub fn is_enrolled(&self) -> bool {
        self.state == AgentState::Enrolled
    }

    /// Returns `true` if the agent is available to accept monitors and commands.
    pub fn is_online(&self) -> bool {
        let is_reachable = self.last_heartbeat_at.is_some() && self.lost_at.is_none();
        self.is_enrolled() && is_reachable && !self.has_left
    }

    /// Returns the planner's view of the agent at `now`.
    pub fn to_planner_agent(&self, now: Timestamp) -> Agent {
        Agent {
            id: self.id.clone(),
            region_id: self.region_id,
            health: match (self.is_enrolled(), self.is_online()) {
                (_, true) => Health::Healthy,
                (true, false) => Health::Offline,
                (false, false) => Health::Barred,
            },
            capabilities: self.capabilities.iter().cloned().collect(),
            complete_through: self.complete_through,
            distrusted: self.distrusted,
            is_draining: self.is_draining,
            is_stable: self.settled_at.is_none_or(|settled_at| settled_at <= now),
        }
    }
}

/// Loads the organisation's regions and agents, with agents ordered by ID.
///
/// A revoked agent is omitted once its monitors have been reassigned.
pub async fn load_fleet(tx: &mut Tx, organisation_id: OrganisationId) -> Result<Fleet, StoreError> {
    const SQL: &str = "SELECT id, region_id, state, capabilities, last_heartbeat_at, lost_at,
            complete_through, discredited_at, version, settled_at, has_left, is_draining,
            trusted_keys
        FROM agents a WHERE organisation_id = $1 AND (state <> 'revoked' OR EXISTS (
            SELECT 1 FROM assignments
            WHERE organisation_id = $1 AND agent_id = a.id AND ended_at IS NULL))
        ORDER BY id";

    let agents = tx.fetch_all(SQL, params![organisation_id]).await?;
    Ok(Fleet {
        regions: list_active_regions(tx, organisation_id).await?,
        agents: agents
            .iter()
            .map(|row| {
                Ok(from_row!(row => FleetAgent {
                    get: id, region_id, last_heartbeat_at, lost_at, complete_through, version,
                        settled_at, has_left, is_draining;
                    parse: state, trusted_keys;
                    json: capabilities;
                    .. distrusted: row.get::<Option<Timestamp>>("discredited_at")?.is_some(),
                }))
            })
            .collect::<Result<_, StoreError>>()?,
    })
}

/// Returns the regions that have had an agent and are not retired, ordered by name.
pub async fn list_active_regions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<Vec<Region>, StoreError> {
    const SQL: &str = "SELECT id, name, CAST(CASE WHEN private_from IS NOT NULL
            AND private_until IS NULL THEN 1 ELSE 0 END AS BIGINT) AS is_private
        FROM regions WHERE organisation_id = $1
            AND first_agent_at IS NOT NULL AND retired_at IS NULL
        ORDER BY name";
    tx.fetch_as(SQL, params![organisation_id], |row| {
        Ok(from_row!(row => Region {
            get: id, name;
            .. is_private: row.get::<i64>("is_private")? == 1
        }))
    })
    .await
}

/// Returns the number of monitors currently assigned to the agent.
pub async fn count_for_agent(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS monitors FROM assignments
        WHERE organisation_id = $1 AND agent_id = $2 AND ended_at IS NULL";
    let row = tx.fetch_optional(SQL, params![organisation_id, agent_id]).await?;
    row.map_or(Ok(0), |row| row.get("monitors"))
}

/// Returns each agent's result for the monitors that are failing in at least one region.
///
/// Assignments without results are omitted. At most `limit` failing region states are read.
pub async fn list_for_failing_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    limit: i64,
) -> Result<Vec<AgentResult>, StoreError> {
    const SQL: &str = "SELECT monitor_id, region_id, COALESCE(streak_began, since) AS since
        FROM region_states
        WHERE organisation_id = $1 AND failures > 0 ORDER BY monitor_id LIMIT $2";

    let mut failing_regions: BTreeMap<(MonitorId, RegionId), Timestamp> = BTreeMap::new();
    for row in tx.fetch_all(SQL, params![organisation_id, limit]).await? {
        failing_regions.insert((row.get("monitor_id")?, row.get("region_id")?), row.get("since")?);
    }

    let monitor_ids = failing_regions.keys().map(|(monitor_id, _)| *monitor_id).collect();
    let current_assignments =
        super::list_current(tx, organisation_id, monitor_ids).await?.into_iter();
    let assignments_with_results = current_assignments
        .filter(|assignment| assignment.able_at.is_some() && assignment.refusal.is_none())
        .map(|assignment| AgentResult {
            failing_since: failing_regions
                .get(&(assignment.monitor_id, assignment.region_id))
                .copied(),
            monitor_id: assignment.monitor_id,
            agent_id: assignment.agent_id,
        });
    Ok(assignments_with_results.collect())
}
