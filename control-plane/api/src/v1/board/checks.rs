//! `GET /board/checks`, which returns the latest checks for the monitors visible in a list.

use crate::caller::Viewer;
use crate::input::Params;
use crate::limits::DASHBOARD_RECENT_CHECKS;
use crate::v1::history::parse_monitor_ids;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::latency::duration;
use hyperverge_control_store::{history, results, series};
use hyperverge_protocol::outcome::Outcome;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Selects the monitors whose checks are returned.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ChecksQuery {
    /// A comma-separated list of 1 to 100 monitor IDs.
    monitor: String,
}

/// The latest checks of the requested monitors.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct BoardChecks {
    /// The monitors, sorted by ID. Monitors that have never been checked may be omitted.
    items: Vec<MonitorChecks>,
}

/// The latest checks of one monitor.
#[derive(Serialize, utoipa::ToSchema)]
struct MonitorChecks {
    monitor: Uuid,
    /// Up to 30 checks across all regions, most recent first.
    checks: Vec<BoardCheck>,
}

/// A summary of one check.
#[derive(Serialize, utoipa::ToSchema)]
struct BoardCheck {
    region: String,
    due_at: ApiTimestamp,
    outcome: Outcome,
    /// The response time in milliseconds.
    duration: f64,
}

/// Returns the outcome and response time of the latest checks for multiple monitors.
#[utoipa::path(get, path = "/board/checks", tag = "monitors", operation_id = "get_board_checks",
    params(ChecksQuery), responses((status = 200, body = BoardChecks)))]
pub(super) async fn checks(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<ChecksQuery>,
) -> Result<Json<BoardChecks>, Problem> {
    let ids = parse_monitor_ids(&query.monitor)?;
    let mut tx = api.shared.store.read().await?;

    let mut checks_by_monitor: BTreeMap<MonitorId, Vec<BoardCheck>> = BTreeMap::new();
    for series in series::list_for_monitors(&mut tx, caller.organisation, ids).await? {
        let latest_checks = results::load_latest(&mut tx, &series, DASHBOARD_RECENT_CHECKS).await?;
        let checks = checks_by_monitor.entry(series.monitor_id).or_default();
        checks.extend(latest_checks.iter().map(|check| BoardCheck {
            region: series.region.clone(),
            due_at: ApiTimestamp::from(check.row.due.to_millis()),
            outcome: history::decode_outcome(check.row.outcome),
            duration: duration(&check.row).as_micros() as f64 / 1e3,
        }));
        checks.sort_by_key(|check| Reverse(check.due_at.0));
        checks.truncate(DASHBOARD_RECENT_CHECKS);
    }

    let items = checks_by_monitor
        .into_iter()
        .map(|(monitor, checks)| MonitorChecks { monitor: monitor.as_uuid(), checks });
    Ok(Json(BoardChecks { items: items.collect() }))
}
