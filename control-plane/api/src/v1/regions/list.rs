//! `GET /regions`.

use crate::caller::Viewer;
use crate::from_stored::FromStored;
use crate::input::Params;
use crate::page::{Page, PageQuery, Paged};
use crate::{Api, Problem};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_store::regions;

/// Lists regions, sorted by name. Retired regions are excluded.
#[utoipa::path(get, path = "/regions", tag = "fleet", operation_id = "list_regions",
    params(PageQuery), responses((status = 200, body = Page<types::Region>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::Region>, Problem> {
    let after_name = query.decode_cursor()?.unwrap_or_default();
    let mut tx = api.shared.store.read().await?;
    let rows =
        regions::list_page(&mut tx, caller.organisation, &after_name, query.fetch_limit()?).await?;
    Ok(Paged::new(rows, &query, |region| region.name.clone())?.map(types::Region::from_stored))
}
