//! `GET /monitors/{id}`.

use crate::caller::Viewer;
use crate::from_stored::FromStored;
use crate::input::Id;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::header::ETAG;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::{monitors, states};

/// Returns a monitor.
#[utoipa::path(get, path = "/monitors/{id}", tag = "monitors", operation_id = "get_monitor",
    params(("id" = Uuid, Path, description = "The monitor")),
    responses((status = 200, body = types::Monitor, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
pub(super) async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<MonitorId>,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.read().await?;
    let mut monitor = monitors::get(&mut tx, caller.organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("monitor"))?;
    states::apply_display_verdicts(
        &mut tx,
        caller.organisation,
        std::slice::from_mut(&mut monitor),
    )
    .await?;
    let view = types::Monitor::from_stored(monitor);
    Ok(([(ETAG, super::monitor_etag(&view))], Json(view)).into_response())
}
