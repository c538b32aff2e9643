//! `GET /board`: returns all monitors, and then only changes.
//!
//! Consoles call it every two seconds. `kept` caches the monitors for all of them.

mod checks;
mod items;
mod kept;
mod page;
mod read;
mod refresh;

pub(crate) use refresh::Boards;

use crate::caller::Viewer;
use crate::input::Params;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::time::Timestamp;
use serde::{Deserialize, Serialize, Serializer};
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(board))
        .routes(routes!(page::page))
        .routes(routes!(checks::checks))
}

/// The time of the client's last answer.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct BoardQuery {
    /// The `next` of the previous answer. Without it, the answer has all monitors.
    since: Option<i64>,
}

/// An item of the cache.
struct Shown(Arc<types::BoardItem>);

impl Serialize for Shown {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(serializer)
    }
}

/// Returns all monitors with their state in each region. Send `next` as `since` to get only
/// changes.
#[utoipa::path(get, path = "/board", tag = "monitors", operation_id = "get_board", params(BoardQuery),
    responses((status = 200, body = types::Board), (status = 410, description = "`since` is too old; leave it out")))]
async fn board(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<BoardQuery>,
) -> Result<Json<types::Board<Shown>>, Problem> {
    let board = api.boards.of(&api.shared.store, caller.organisation).await?;
    board.answer(query.since.map(Timestamp::from_millis)).map(Json)
}
