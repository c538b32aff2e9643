//! `GET /channels`.

use crate::caller::Viewer;
use crate::input::Params;
use crate::page::{Page, PageQuery, Paged};
use crate::{Api, Problem};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_store::channels;

/// Lists channels, oldest first.
#[utoipa::path(get, path = "/channels", tag = "notification", operation_id = "list_channels",
    params(PageQuery), responses((status = 200, body = Page<types::Channel>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::Channel>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let after_id = query.cursor_id()?;
    let rows = channels::list(&mut tx, caller.organisation, after_id, query.fetch_limit()?).await?;
    let channels = super::build_responses(&mut tx, caller.organisation, rows).await?;
    Paged::new(channels, &query, |channel| channel.id.to_string())
}
