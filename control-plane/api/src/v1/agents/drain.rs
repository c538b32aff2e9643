//! Endpoints that drain or resume one agent, or several at once.

use super::list_uncovered_regions;
use crate::caller::Admin;
use crate::input::JsonBody;
use crate::limits::MAX_SELECTED_AGENTS;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::{Path, State};
use hyperverge_api_types as types;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::agents::{self, AgentState};
use hyperverge_control_store::{Tx, audit};
use std::collections::BTreeSet;
use std::slice::from_ref;

/// Drains an agent by moving its monitors to other agents in the region. It keeps any monitors that
/// no other agent can run. A draining agent can go offline without raising an alert, provided that
/// its region has another agent.
#[utoipa::path(post, path = "/agents/{id}/drain", tag = "fleet", operation_id = "drain_agent",
    params(("id" = String, Path, description = "The agent ID (its key fingerprint)")),
    responses((status = 200, body = types::Agent)))]
pub(super) async fn drain(
    State(api): State<Api>,
    Admin(caller): Admin,
    Path(id): Path<String>,
) -> Result<Json<types::Agent>, Problem> {
    update_one(&api, &caller, &id, true).await
}

/// Stops draining an agent, so that it is assigned monitors again.
#[utoipa::path(post, path = "/agents/{id}/resume", tag = "fleet", operation_id = "resume_agent",
    params(("id" = String, Path, description = "The agent ID (its key fingerprint)")),
    responses((status = 200, body = types::Agent)))]
pub(super) async fn resume(
    State(api): State<Api>,
    Admin(caller): Admin,
    Path(id): Path<String>,
) -> Result<Json<types::Agent>, Problem> {
    update_one(&api, &caller, &id, false).await
}

/// Drains several agents at once, so that their monitors don't move to each other. If any agent is
/// unknown, quarantined or revoked, nothing changes.
#[utoipa::path(post, path = "/agents/drain", tag = "fleet", operation_id = "drain_agents",
    request_body = types::AgentSelection, responses((status = 200, body = types::UpdatedAgents)))]
pub(super) async fn drain_many(
    State(api): State<Api>,
    Admin(caller): Admin,
    body: JsonBody,
) -> Result<Json<types::UpdatedAgents>, Problem> {
    update_many(&api, &caller, body.parse()?, true).await
}

/// Stops draining several agents. If any agent is unknown, quarantined or revoked, nothing changes.
#[utoipa::path(post, path = "/agents/resume", tag = "fleet", operation_id = "resume_agents",
    request_body = types::AgentSelection, responses((status = 200, body = types::UpdatedAgents)))]
pub(super) async fn resume_many(
    State(api): State<Api>,
    Admin(caller): Admin,
    body: JsonBody,
) -> Result<Json<types::UpdatedAgents>, Problem> {
    update_many(&api, &caller, body.parse()?, false).await
}

async fn update_one(
    api: &Api,
    caller: &Caller,
    id: &str,
    is_draining: bool,
) -> Result<Json<types::Agent>, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let agent = set_draining(&mut tx, caller, id, is_draining).await?;
    let mut agent = agent.ok_or_else(|| Problem::not_found("agent"))?;
    if is_draining {
        agent.warnings =
            list_uncovered_regions(&mut tx, caller.organisation, from_ref(&agent)).await?;
    }
    tx.commit().await?;
    api.shared.wake_signals.planner.notify_one();
    Ok(Json(agent))
}

async fn update_many(
    api: &Api,
    caller: &Caller,
    selection: types::AgentSelection,
    is_draining: bool,
) -> Result<Json<types::UpdatedAgents>, Problem> {
    if selection.ids.len() > MAX_SELECTED_AGENTS {
        return Err(Problem::invalid_field(
            "ids",
            format!("must contain at most {MAX_SELECTED_AGENTS} agents"),
        ));
    }

    let mut tx = api.shared.store.begin().await?;
    let mut agents = Vec::new();
    // Concurrent requests lock the agents in the same order, so they can't deadlock.
    for id in BTreeSet::from_iter(selection.ids) {
        let agent = set_draining(&mut tx, caller, &id, is_draining).await?;
        agents.push(agent.ok_or_else(|| {
            Problem::invalid_field("ids", "must contain only the IDs of existing agents")
        })?);
    }
    let drained = if is_draining { &agents[..] } else { &[] };
    let warnings = list_uncovered_regions(&mut tx, caller.organisation, drained).await?;
    tx.commit().await?;
    api.shared.wake_signals.planner.notify_one();
    Ok(Json(types::UpdatedAgents { agents, warnings }))
}

/// Returns the updated agent, or `None` if the caller's organisation has no such agent.
async fn set_draining(
    tx: &mut Tx,
    caller: &Caller,
    id: &str,
    is_draining: bool,
) -> Result<Option<types::Agent>, Problem> {
    let agent = agents::find(tx, id).await?;
    let Some(mut agent) = agent.filter(|agent| agent.organisation_id == caller.organisation) else {
        return Ok(None);
    };
    if agent.state != AgentState::Enrolled {
        return Err(Problem::conflict(format!(
            "the agent is {} ({})",
            agent.status(),
            agent.host_name
        )));
    }

    if std::mem::replace(&mut agent.is_draining, is_draining) != is_draining {
        agents::set_draining(tx, caller.organisation, id, is_draining).await?;
        let action = if is_draining { "drained" } else { "resumed" };
        audit::record_action(tx, caller, action, ("agent", id, &agent.host_name)).await?;
    }
    Ok(Some(super::to_response(tx, agent).await?))
}
