//! `GET /agents`.

use crate::api::caller::Viewer;
use crate::api::page::{Page, PageQuery, Paged};
use crate::api::{Api, Problem, input::Params};
use crate::store::agents;
use axum::extract::State;
use hyperverge_api_types as types;

/// Lists agents by id, including revoked ones.
#[utoipa::path(get, path = "/agents", tag = "fleet", operation_id = "list_agents",
    params(PageQuery), responses((status = 200, body = Page<types::Agent>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::Agent>, Problem> {
    let after = query.after()?;
    let mut tx = api.shared.store.read().await?;
    let rows = agents::list(&mut tx, caller.organisation, after.as_deref(), query.rows()?).await?;
    Ok(Paged::new(rows, &query, |agent| agent.id.clone())?.map(types::Agent::from))
}
