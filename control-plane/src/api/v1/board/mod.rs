//! `GET /board`: returns all monitors, and then only changes.
//!
//! Consoles call it every two seconds. `kept` caches the monitors for all of them.

mod kept;
mod read;

pub(crate) use kept::Boards;

use crate::api::caller::Viewer;
use crate::api::{Api, Problem, Timestamp, input::Params};
use axum::Json;
use axum::extract::State;
use hyperverge_protocol::monitor::Kind;
use serde::{Deserialize, Serialize, Serializer};
use std::collections::BTreeMap;
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(board))
}

/// The time of the client's last answer.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct BoardQuery {
    /// The `next` of the previous answer. Without it, the answer has all monitors.
    since: Option<i64>,
}

/// All monitors, or those that changed.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Board)]
struct BoardView {
    /// The names of all regions, in order.
    regions: Vec<String>,
    counts: BoardCounts,
    /// Send it as `since` in the next request.
    next: i64,
    /// Monitors that were deleted after `since`.
    gone: Vec<Uuid>,
    #[schema(value_type = Vec<BoardItem>)]
    items: Vec<Shown>,
}

/// An item of the cache.
struct Shown(Arc<BoardItem>);

impl Serialize for Shown {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(serializer)
    }
}

/// The number of monitors in each state.
#[derive(Debug, Clone, Default, Serialize, utoipa::ToSchema)]
struct BoardCounts {
    down: u32,
    degraded: u32,
    unknown: u32,
    up: u32,
    disabled: u32,
}

/// A monitor with its state in each region.
#[derive(Debug, PartialEq, Serialize, utoipa::ToSchema)]
struct BoardItem {
    id: Uuid,
    name: String,
    #[schema(value_type = String, example = "http")]
    kind: Kind,
    target: String,
    labels: BTreeMap<String, String>,
    enabled: bool,
    /// `up`, `degraded`, `down`, or `unknown`.
    verdict: &'static str,
    /// `local`, `regional` or `global`. Null if no region fails.
    scope: Option<&'static str>,
    /// When the monitor got its present verdict.
    since: Timestamp,
    /// Until when a silence or maintenance window suppresses its notifications. Null without one.
    held_until: Option<Timestamp>,
    /// The state in each region, in the order of `regions`. Null for a region that does not check
    /// it.
    seats: Vec<Option<BoardSeat>>,
}

/// The state of a monitor in one region.
#[derive(Debug, PartialEq, Serialize, utoipa::ToSchema)]
struct BoardSeat {
    /// `up`, `degraded`, `down`, or `unknown`.
    state: &'static str,
    /// The duration of the newest check, in milliseconds.
    duration: Option<f64>,
    reason: Option<String>,
}

/// Returns all monitors with their state in each region. Send `next` as `since` to get only
/// changes.
#[utoipa::path(get, path = "/board", tag = "monitors", operation_id = "get_board", params(BoardQuery),
    responses((status = 200, body = BoardView), (status = 410, description = "`since` is too old; leave it out")))]
async fn board(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<BoardQuery>,
) -> Result<Json<BoardView>, Problem> {
    let board = api.boards.of(caller.organisation).await;
    let mut board = board.lock().await;
    if board.is_stale() {
        let began = crate::clock::monotonic();
        let mut tx = api.shared.store.read().await?;
        let now = tx.now().await?;
        let (regions, items) = read::all(&mut tx, caller.organisation, now).await?;
        board.renew(regions, items, now);
        board.read_at = Some((crate::clock::monotonic(), began.elapsed()));
    }
    board.answer(query.since).map(Json)
}
