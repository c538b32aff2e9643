//! Quarantines an agent whose key two hosts seem to use.

use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::agents::{self, AgentState};
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_logging::warn;

/// Stores the state and logs it. The scheduler then opens the agent's incident, and the gateways
/// end its sessions.
pub(crate) async fn quarantine(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    reason: &str,
) -> Result<(), StoreError> {
    if agents::set_state(tx, organisation_id, agent_id, AgentState::Quarantined, reason).await? {
        warn!(
            target: "audit", organisation = %organisation_id, agent = agent_id, reason,
            "agent quarantined"
        );
    }
    Ok(())
}
