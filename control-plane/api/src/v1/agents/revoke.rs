//! `POST /agents/{id}/revoke`.

use crate::caller::Admin;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::{Path, State};
use hyperverge_api_types as types;
use hyperverge_control_store::agents::{self, AgentState};
use hyperverge_control_store::audit;
use tracing::info;

/// Permanently revokes an agent's key. Its connections are closed within 5 seconds, and other
/// agents in the region take over its monitors. To use the host again, enrol it with a new key and
/// token.
#[utoipa::path(post, path = "/agents/{id}/revoke", tag = "fleet", operation_id = "revoke_agent",
    params(("id" = String, Path, description = "The agent ID (its key fingerprint)")),
    responses((status = 200, body = types::Agent)))]
pub(super) async fn revoke(
    State(api): State<Api>,
    Admin(caller): Admin,
    Path(id): Path<String>,
) -> Result<Json<types::Agent>, Problem> {
    let organisation = caller.organisation;
    let not_found = || Problem::not_found("agent");
    let mut tx = api.shared.store.begin().await?;
    let reason = "revoked by an administrator";
    let existing_agent = agents::find(&mut tx, &id).await?;
    existing_agent.filter(|agent| agent.organisation_id == organisation).ok_or_else(not_found)?;

    agents::set_state(&mut tx, organisation, &id, AgentState::Revoked, reason).await?;
    let agent = agents::find(&mut tx, &id).await?.ok_or_else(not_found)?;
    audit::record_action(&mut tx, &caller, "revoked", ("agent", &id, &agent.host_name)).await?;
    let mut agent = super::to_response(&mut tx, agent).await?;
    agent.warnings =
        super::list_uncovered_regions(&mut tx, organisation, std::slice::from_ref(&agent)).await?;
    tx.commit().await?;

    api.shared.wake_signals.gateway.notify_one();
    api.shared.wake_signals.planner.notify_one();
    info!(agent = id, by = %caller.actor, "agent revoked");
    Ok(Json(agent))
}
