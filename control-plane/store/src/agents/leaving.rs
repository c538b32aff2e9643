//! Tracks agents that hand over their monitors because they are stopping, draining or ephemeral.

use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::ids::{AgentSessionId, OrganisationId, RegionId};

/// Records that the agent in this session is shutting down. Returns `true` if another agent in its
/// region is online.
pub async fn record_shutdown(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    session_id: AgentSessionId,
) -> Result<bool, StoreError> {
    const MARK_SHUT_DOWN: &str = "UPDATE agents SET has_left = TRUE
        WHERE organisation_id = $1 AND id = $2 AND session_id = $3 RETURNING region_id";
    const FIND_ONLINE_PEER: &str =
        "SELECT id FROM agents WHERE organisation_id = $1 AND region_id = $2
        AND state = 'enrolled' AND last_heartbeat_at IS NOT NULL AND lost_at IS NULL
        AND NOT has_left LIMIT 1";

    let row =
        tx.fetch_optional(MARK_SHUT_DOWN, params![organisation_id, agent_id, session_id]).await?;
    let Some(row) = row else { return Ok(false) };
    let region_id: RegionId = row.get("region_id")?;
    Ok(tx.fetch_optional(FIND_ONLINE_PEER, params![organisation_id, region_id]).await?.is_some())
}

/// Starts or stops draining an agent.
pub async fn set_draining(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    is_draining: bool,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE agents SET is_draining = $3 WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![organisation_id, agent_id, is_draining]).await.map(drop)
}
