//! `GET /agents`.

use crate::caller::Viewer;
use crate::page::{ListQuery, Page, PageQuery, Paged};
use crate::v1::named;
use crate::{Api, Problem};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_store::agents::{self, AgentFilter, AgentState};
use serde::Deserialize;
use strum::VariantArray;

/// Query parameters for listing agents.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct AgentQuery {
    /// Filters by a comma-separated list of states: `enrolled`, `quarantined` or `revoked`.
    #[param(example = "enrolled,quarantined")]
    state: Option<String>,
    /// Filters by region name.
    region: Option<String>,
}

/// Lists agents, ordered by ID. Revoked agents are included unless you filter by state.
#[utoipa::path(get, path = "/agents", tag = "fleet", operation_id = "list_agents",
    params(PageQuery, AgentQuery), responses((status = 200, body = Page<types::Agent>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    ListQuery { page: query, filter: AgentQuery { state, region } }: ListQuery<AgentQuery>,
) -> Result<Paged<types::Agent>, Problem> {
    let after_id = query.decode_cursor()?;
    let mut tx = api.shared.store.read().await?;
    let organisation = caller.organisation;
    let limit = query.fetch_limit()?;
    let region = named::resolve_region(&mut tx, organisation, region.as_deref()).await?;
    let filter = AgentFilter {
        states: parse_states(state.as_deref())?,
        region: region.map(|region| region.name),
    };

    let mut items = Vec::new();
    for agent in agents::list(&mut tx, organisation, &filter, after_id.as_deref(), limit).await? {
        items.push(super::to_response(&mut tx, agent).await?);
    }
    Paged::new(items, &query, |agent| agent.id.clone())
}

fn parse_states(text: Option<&str>) -> Result<Vec<AgentState>, Problem> {
    let Some(text) = text else { return Ok(AgentState::VARIANTS.to_vec()) };
    let states: Result<_, _> =
        text.split(',').map(|name| name.trim().to_lowercase().parse()).collect();
    states.map_err(|_| Problem::invalid_field("state", "must be enrolled, quarantined or revoked"))
}
