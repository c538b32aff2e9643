//! Quarantines agents whose key appears to be in use on two hosts.

use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::agents::{self, AgentState};
use hyperverge_control_store::{StoreError, Tx};
use tracing::warn;

/// Marks the agent as quarantined and logs the change. The scheduler then opens an incident for the
/// agent, and the gateways close its sessions.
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
