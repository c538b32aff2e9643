//! Agents, the programs that check targets. They enrol themselves, so the API cannot create them.

mod get;
mod list;
mod revoke;

use crate::api::{Api, Timestamp};
use crate::store::agents::{Agent, AgentState};
use hyperverge_api_types as types;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list))
        .routes(routes!(get::get))
        .routes(routes!(revoke::revoke))
}

impl From<Agent> for types::Agent {
    fn from(agent: Agent) -> Self {
        Self {
            id: agent.id,
            region: agent.region,
            state: types::Word::Known(match agent.state {
                AgentState::Enrolled => types::AgentState::Enrolled,
                AgentState::Quarantined => types::AgentState::Quarantined,
                AgentState::Revoked => types::AgentState::Revoked,
            }),
            state_reason: agent.state_reason,
            host_name: agent.host_name,
            version: agent.version,
            capabilities: agent.capabilities,
            enrolled_at: Timestamp(agent.enrolled_at),
            last_heartbeat_at: agent.last_heartbeat_at.map(Timestamp),
            lost_at: agent.lost_at.map(Timestamp),
            wall_skew_ms: agent.wall_skew_ms,
            complete_through: agent.complete_through.map(Timestamp),
        }
    }
}
