//! `GET /capacity`: returns the database size and a growth forecast.

use crate::caller::Admin;
use crate::input::Params;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_control_core::capacity::Forecast;
use hyperverge_control_store::size::{self, DatabaseSize};
use serde::{Deserialize, Serialize};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

const RETENTION_DAYS_RANGE: std::ops::RangeInclusive<u32> = 1..=3_650;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(capacity))
}

/// Retention settings to compare with the current settings.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct CapacityQuery {
    /// Number of days to keep check results, from 1 to 3650. Defaults to the current setting.
    results_days: Option<u32>,
    /// Number of days to keep uptime history, from 1 to 3650. Defaults to the current setting.
    uptime_days: Option<u32>,
}

/// Database storage usage across all organisations.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Capacity)]
struct CapacityView {
    database_bytes: i64,
    /// Free space on the disk plus unused space in the database file. Null for PostgreSQL, which
    /// may run on another machine.
    free_bytes: Option<i64>,
    /// Bytes of check results added per day, measured over the last few days. Zero on the first
    /// day.
    bytes_a_day: i64,
    /// The storage forecast for the current retention settings.
    retention: RetentionView,
    /// The storage forecast for the retention settings given in the request.
    asked: RetentionView,
}

/// Projected storage usage for the given retention settings.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = RetentionForecast)]
struct RetentionView {
    results_days: u32,
    uptime_days: u32,
    /// Steady-state size of results and uptime history, reached once old data expires as fast as
    /// new data arrives.
    bytes: i64,
    /// Days until the disk is full. Null if unknown, or if the disk will never fill up.
    days_until_full: Option<i64>,
}

/// Returns the database size and predicts when the disk will be full, for both the current and the
/// requested retention settings.
#[utoipa::path(get, path = "/capacity", tag = "installation", operation_id = "get_capacity",
    params(CapacityQuery), responses((status = 200, body = CapacityView)))]
async fn capacity(
    State(api): State<Api>,
    Admin(_caller): Admin,
    Params(query): Params<CapacityQuery>,
) -> Result<Json<CapacityView>, Problem> {
    let settings = api.shared.settings();
    let retention = &settings.retention;
    let fields = [("results_days", query.results_days), ("uptime_days", query.uptime_days)];
    for (field, days) in fields {
        if let Some(days) = days {
            Problem::require_range(field, days, RETENTION_DAYS_RANGE)?;
        }
    }

    let mut tx = api.shared.store.read().await?;
    let DatabaseSize { database_bytes, usage } =
        size::measure(&mut tx, settings.sqlite_file().as_deref()).await?;
    let forecast_for = |results_days: u32, uptime_days: u32| {
        let Forecast { total_bytes, days_until_full } =
            usage.forecast(i64::from(results_days), i64::from(uptime_days));
        RetentionView { results_days, uptime_days, bytes: total_bytes, days_until_full }
    };

    Ok(Json(CapacityView {
        database_bytes,
        free_bytes: usage.free_bytes,
        bytes_a_day: usage.bytes_per_day(),
        retention: forecast_for(retention.results_days, retention.uptime_days),
        asked: forecast_for(
            query.results_days.unwrap_or(retention.results_days),
            query.uptime_days.unwrap_or(retention.uptime_days),
        ),
    }))
}
