//! `GET /capacity`: returns the size of the database, and how it grows.

use crate::caller::Admin;
use crate::input::Params;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_control_core::capacity::Forecast;
use hyperverge_control_store::size::{self, Size};
use serde::{Deserialize, Serialize};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

const DAYS: std::ops::RangeInclusive<u32> = 1..=3_650;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(capacity))
}

/// A retention to compare with the present one.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct CapacityQuery {
    /// Days to keep results, 1 to 3650. The default is the present setting.
    results_days: Option<u32>,
    /// Days to keep uptime, 1 to 3650. The default is the present setting.
    uptime_days: Option<u32>,
}

/// The size of the database, for all organisations.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Capacity)]
struct CapacityView {
    database_bytes: i64,
    /// Free space on its disk and in its file. Null for PostgreSQL, whose disk may be on another
    /// machine.
    free_bytes: Option<i64>,
    /// The daily growth by results, measured over the last days. 0 on the first day.
    bytes_a_day: i64,
    /// The forecast for the present retention.
    retention: RetentionView,
    /// The forecast for the retention in the request.
    asked: RetentionView,
}

/// The forecast for a retention.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = RetentionForecast)]
struct RetentionView {
    results_days: u32,
    uptime_days: u32,
    /// The final size of results and uptime, when the oldest are deleted as fast as new ones
    /// arrive.
    bytes: i64,
    /// Days until the disk is full. Null if it never will be, or if this is not known.
    days_until_full: Option<i64>,
}

/// Returns the size of the database and when its disk will be full, also for another retention.
#[utoipa::path(get, path = "/capacity", tag = "installation", operation_id = "get_capacity",
    params(CapacityQuery), responses((status = 200, body = CapacityView)))]
async fn capacity(
    State(api): State<Api>,
    Admin(_caller): Admin,
    Params(query): Params<CapacityQuery>,
) -> Result<Json<CapacityView>, Problem> {
    let settings = api.shared.settings();
    let set = &settings.retention;
    let fields = [("results_days", query.results_days), ("uptime_days", query.uptime_days)];
    for (field, days) in fields {
        if days.is_some_and(|days| !DAYS.contains(&days)) {
            return Err(Problem::field(field, "must be 1 to 3650"));
        }
    }
    let mut tx = api.shared.store.read().await?;
    let Size { database_bytes, measured } =
        size::size(&mut tx, settings.sqlite_file().as_deref()).await?;
    let view = |results_days: u32, uptime_days: u32| {
        let Forecast { bytes, days_until_full } =
            measured.forecast(i64::from(results_days), i64::from(uptime_days));
        RetentionView { results_days, uptime_days, bytes, days_until_full }
    };
    Ok(Json(CapacityView {
        database_bytes,
        free_bytes: measured.free_bytes,
        bytes_a_day: measured.bytes_a_day(),
        retention: view(set.results_days, set.uptime_days),
        asked: view(
            query.results_days.unwrap_or(set.results_days),
            query.uptime_days.unwrap_or(set.uptime_days),
        ),
    }))
}
