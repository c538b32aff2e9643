//! Endpoints for managing agents. Agents enrol themselves, so there is no create endpoint.

mod drain;
mod get;
mod list;
mod order;
mod revoke;
mod versions;

use crate::{Api, Timestamp as ApiTimestamp};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::agents::{self, Agent, AgentState};
use hyperverge_control_store::{StoreError, Tx, assignments, key_fingerprints};
use std::collections::BTreeSet;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list))
        .routes(routes!(get::get))
        .routes(routes!(versions::versions))
        .routes(routes!(drain::drain))
        .routes(routes!(drain::resume))
        .routes(routes!(drain::drain_many))
        .routes(routes!(drain::resume_many))
        .routes(routes!(revoke::revoke))
}

async fn to_response(tx: &mut Tx, agent: Agent) -> Result<types::Agent, StoreError> {
    let keys = key_fingerprints::list(tx).await?;
    let has_old_keys = agent.trusted_keys.missing_kinds(&keys).next().is_some();
    Ok(types::Agent {
        status: agent.status().to_string(),
        outdated: agent.is_outdated(),
        state_reason: agent.rejection_reason(),
        old_keys: has_old_keys,
        key_id: agent.key_id.unwrap_or_else(|| agent.id.clone()),
        monitors: assignments::count_for_agent(tx, agent.organisation_id, &agent.id).await?,
        draining: agent.is_draining,
        ephemeral: agent.is_ephemeral,
        id: agent.id,
        region: agent.region,
        state: types::OpenEnum::Known(match agent.state {
            AgentState::Enrolled => types::AgentState::Enrolled,
            AgentState::Quarantined => types::AgentState::Quarantined,
            AgentState::Revoked => types::AgentState::Revoked,
        }),
        host_name: agent.host_name,
        address: agent.address,
        version: agent.version,
        capabilities: agent.capabilities,
        enrolled_at: ApiTimestamp::from(agent.enrolled_at),
        last_heartbeat_at: agent.last_heartbeat_at.map(ApiTimestamp::from),
        lost_at: agent.lost_at.map(ApiTimestamp::from),
        wall_skew_ms: agent.wall_skew_ms.map(TimeDelta::as_millis),
        complete_through: agent.complete_through.map(ApiTimestamp::from),
        warnings: Vec::new(),
    })
}

/// Warns about each region of the `removed` agents in which no other agent can take their monitors.
async fn list_uncovered_regions(
    tx: &mut Tx,
    organisation: OrganisationId,
    removed: &[types::Agent],
) -> Result<Vec<String>, StoreError> {
    let mut regions = BTreeSet::from_iter(removed.iter().map(|agent| &agent.region));
    for agent in agents::list_enrolled(tx, organisation).await? {
        if agent.status().is_connected() && !agent.is_draining {
            regions.remove(&agent.region);
        }
    }
    let describe = |region| {
        format!(
            "region {region} has no other agent online, so its monitors can't move. Add or resume \
             an agent there."
        )
    };
    Ok(regions.into_iter().map(describe).collect())
}
