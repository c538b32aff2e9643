//! `GET /monitors`.

use super::filter::MonitorsQuery;
use crate::caller::Viewer;
use crate::from_stored::FromStored;
use crate::input::Params;
use crate::page::{Page, Paged};
use crate::{Api, Problem};
use axum::extract::State;
use hyperverge_api_types as types;

/// Lists monitors, sorted by name.
#[utoipa::path(get, path = "/monitors", tag = "monitors", operation_id = "list_monitors",
    params(MonitorsQuery), responses((status = 200, body = Page<types::Monitor>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<MonitorsQuery>,
) -> Result<Paged<types::Monitor>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let (query, rows) = query.load_page(&mut tx, caller.organisation).await?;
    let page = Paged::new(rows, &query, |monitor| monitor.spec.name.clone())?;
    Ok(page.map(types::Monitor::from_stored))
}
