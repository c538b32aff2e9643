//! `GET /channels/{id}`.

use crate::caller::Viewer;
use crate::input::Id;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::header::ETAG;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_store::channels;

/// Returns a channel.
#[utoipa::path(get, path = "/channels/{id}", tag = "notification", operation_id = "get_channel",
    params(("id" = Uuid, Path, description = "The channel")),
    responses((status = 200, body = types::Channel, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
pub(super) async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<ChannelId>,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.read().await?;
    let channel = channels::get(&mut tx, caller.organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("channel"))?;
    let view = super::build_responses(&mut tx, caller.organisation, vec![channel]).await?.remove(0);
    Ok(([(ETAG, super::channel_etag(&view))], Json(view)).into_response())
}
