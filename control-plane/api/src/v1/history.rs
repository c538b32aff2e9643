//! `GET /history`: returns monitor uptime with millisecond precision.

use crate::caller::Viewer;
use crate::input::Params;
use crate::limits::{MAX_UPTIME_DAYS, MAX_UPTIME_MONITORS};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types::CorrectedSpan;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::series::max_slowdown_ratios;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::{TimeSpent, Timeline};
use hyperverge_control_services::reports::{CheckCounts, TimeByVerdict};
use hyperverge_control_store::{charts, monitors, uptime, uptime_history};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Range;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

const DAY: TimeDelta = TimeDelta::from_days(1);
/// Lengths, in days, of the trailing windows for which uptime is always reported.
const UPTIME_WINDOW_DAYS: [i64; 5] = [1, 7, 30, 90, 365];

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(history))
}

/// The monitors and time range to report on.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct HistoryQuery {
    /// A comma-separated list of 1 to 100 monitor IDs.
    monitor: String,
    /// Number of days to list, including today, from 1 to 400.
    #[param(default = 90, minimum = 1, maximum = 400)]
    days: Option<i64>,
    /// Start of the range covered by the response's `time` field. Defaults to the start of the
    /// period given by `days`.
    from: Option<ApiTimestamp>,
    /// End of the range covered by the response's `time` field. Defaults to the current time.
    to: Option<ApiTimestamp>,
    /// Whether to include `latency` and `latency_change` in the response. This makes the request
    /// slower.
    latency: Option<bool>,
    /// Whether to include `checks` in the response. This makes the request slower. Defaults to
    /// `true` if only one monitor is requested.
    checks: Option<bool>,
}

/// Uptime history for the requested monitors.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = History)]
struct HistoryView {
    /// One entry per monitor, sorted by ID. Unknown IDs are skipped.
    items: Vec<MonitorHistoryView>,
}

/// A monitor's uptime history. Uptime excludes maintenance and any periods without data or checks.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = MonitorHistory)]
struct MonitorHistoryView {
    monitor: Uuid,
    /// When the monitor was first checked. Null if it has never been checked.
    watched_since: Option<ApiTimestamp>,
    /// The fraction of time that the monitor was not down, from 0 to 1, rounded down. Keyed by
    /// window length: the last 1, 7, 30, 90 and 365 days. A value is null if its window has no
    /// data.
    uptime: BTreeMap<i64, Option<f64>>,
    /// Time spent in each state between `from` and `to`.
    time: TimeByVerdict,
    /// The `uptime` and `time` values before corrections. Omitted if there are no corrections.
    #[serde(skip_serializing_if = "Option::is_none")]
    measured: Option<UptimeStats>,
    /// The manual uptime corrections applied to these values. Omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    corrections: Vec<CorrectedSpan>,
    /// Check counts between `from` and `to`. Null unless the `checks` parameter is `true`.
    checks: Option<CheckCounts>,
    /// The UTC days on which the monitor was not continuously `up`, in chronological order.
    days: Vec<DayView>,
    /// Median response time of successful checks across all regions, in milliseconds, for each half
    /// hour of the last 24 hours. Empty unless the `latency` parameter is `true`.
    latency: Vec<Option<f64>>,
    /// The largest slowdown in any region, for each half hour in `latency`. A region's slowdown is
    /// its median response time divided by its 25th percentile for the day, so values near 1 are
    /// normal. Empty unless the `latency` parameter is `true`.
    latency_change: Vec<Option<f64>>,
}

/// A monitor's uptime and the time it spent in each state.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = UptimeFigures)]
struct UptimeStats {
    uptime: BTreeMap<i64, Option<f64>>,
    time: TimeByVerdict,
}

/// Time spent in each state during one UTC day.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = DayByVerdict)]
struct DayView {
    #[schema(format = Date, example = "2026-03-12")]
    day: String,
    #[serde(flatten)]
    time: TimeByVerdict,
}

/// Returns monitor uptime, both per day and for a custom time range.
#[utoipa::path(get, path = "/history", tag = "monitors", operation_id = "get_history",
    params(HistoryQuery), responses((status = 200, body = HistoryView)))]
async fn history(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<HistoryQuery>,
) -> Result<Json<HistoryView>, Problem> {
    let organisation = caller.organisation;
    let ids = parse_monitor_ids(&query.monitor)?;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let period = query.resolve_period(now)?;

    let history_start = period.first_day.min(period.range.start).min(now - 365 * DAY);
    let mut histories =
        uptime_history::load(&mut tx, organisation, &ids, &(history_start..now)).await?;
    let monitored_since = uptime::monitored_since(&mut tx, organisation, ids.clone()).await?;
    let compute_stats = |timeline: &Timeline| UptimeStats {
        uptime: UPTIME_WINDOW_DAYS
            .map(|days| (days, timeline.time_spent(now - days * DAY..now).uptime()))
            .into(),
        time: timeline.time_spent(period.range.clone()).into(),
    };

    let specs = monitors::latest_specs(&mut tx, organisation, ids.clone()).await?;
    let mut items = Vec::new();
    let include_checks = query.checks.unwrap_or(ids.len() == 1);
    for id in ids.into_iter().filter(|id| specs.contains_key(id)) {
        let monitor_history = histories.remove(&id).unwrap_or_default();
        let corrected_timeline = monitor_history.corrected_timeline();
        let UptimeStats { uptime, time } = compute_stats(&corrected_timeline);
        let last_day_medians = match query.latency {
            Some(true) => charts::load_last_day_medians(&mut tx, organisation, id, now).await?,
            _ => charts::HalfHourlyMedians::default(),
        };
        let checks = if include_checks {
            Some(charts::count_checks(&mut tx, organisation, id, &period.range, now).await?)
        } else {
            None
        };

        items.push(MonitorHistoryView {
            monitor: id.as_uuid(),
            watched_since: monitored_since.get(&id).copied().map(ApiTimestamp::from),
            uptime,
            time,
            measured: (!monitor_history.corrections.is_empty())
                .then(|| compute_stats(&monitor_history.measured_timeline())),
            corrections: monitor_history.corrections.iter().map(CorrectedSpan::from).collect(),
            checks: checks.map(CheckCounts::new),
            days: daily_breakdown(&corrected_timeline, period.first_day, now),
            latency: last_day_medians
                .all_regions
                .iter()
                .map(|micros| micros.map(|micros| micros.as_micros() as f64 / 1e3))
                .collect(),
            latency_change: max_slowdown_ratios(&last_day_medians.per_region),
        });
    }
    Ok(Json(HistoryView { items }))
}

/// The validated time range of a history request.
struct RequestedPeriod {
    first_day: Timestamp,
    range: Range<Timestamp>,
}

impl HistoryQuery {
    fn resolve_period(&self, now: Timestamp) -> Result<RequestedPeriod, Problem> {
        let days = Problem::require_range("days", self.days.unwrap_or(90), 1..=MAX_UPTIME_DAYS)?;
        let first_day = now.floor(DAY) - (days - 1) * DAY;
        let range = self.from.map_or(first_day, Timestamp::from)
            ..self.to.map_or(now, |to| Timestamp::from(to).min(now));
        if range.start < range.end {
            Ok(RequestedPeriod { first_day, range })
        } else {
            Err(Problem::invalid_field("from", "must be in the past and earlier than `to`"))
        }
    }
}

fn daily_breakdown(timeline: &Timeline, first_day: Timestamp, now: Timestamp) -> Vec<DayView> {
    let days = (first_day.as_millis()..now.as_millis())
        .step_by(DAY.as_millis() as usize)
        .map(Timestamp::from_millis);
    days.filter_map(|day_start| {
        let time = timeline.time_spent(day_start..(day_start + DAY).min(now));
        let is_fully_up = TimeSpent { up: TimeDelta::ZERO, ..time } == TimeSpent::default();
        let date = hyperverge_protocol::date::utc(day_start.as_millis()).date();
        (!is_fully_up).then(|| DayView { day: date.to_string(), time: time.into() })
    })
    .collect()
}

/// Parses the `monitor` query parameter into a sorted list of unique IDs.
pub(super) fn parse_monitor_ids(list: &str) -> Result<Vec<MonitorId>, Problem> {
    let ids: Result<Vec<MonitorId>, _> = list.split(',').map(|id| id.trim().parse()).collect();
    let mut ids = ids.ok().filter(|ids| ids.len() <= MAX_UPTIME_MONITORS).ok_or_else(|| {
        let message =
            format!("must be a comma-separated list of 1 to {MAX_UPTIME_MONITORS} monitor IDs");
        Problem::invalid_field("monitor", message)
    })?;
    ids.sort_unstable();
    ids.dedup();
    Ok(ids)
}
