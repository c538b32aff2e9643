//! `GET /history`: returns the uptime of monitors, exact to the millisecond.

use crate::caller::Viewer;
use crate::input::Params;
use crate::limits::{UPTIME_DAYS, UPTIME_MONITORS};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types::CorrectedSpan;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::series::greatest_change;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::{TimeSpent, Timeline};
use hyperverge_control_services::reports::{CheckCounts, TimeByVerdict};
use hyperverge_control_store::{charts, monitors, pasts, uptime};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Range;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

const DAY_MS: TimeDelta = TimeDelta::from_days(1);
/// The numbers of past days for which uptime is always shown.
const LAST_DAYS: [i64; 5] = [1, 7, 30, 90, 365];

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(history))
}

/// The monitors and the time.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct HistoryQuery {
    /// The ids of 1 to 100 monitors, separated by commas.
    monitor: String,
    /// The number of days to list, including today, 1 to 400.
    #[param(default = 90, minimum = 1, maximum = 400)]
    days: Option<i64>,
    /// The start of `time` in the answer. The default is the first of the days.
    from: Option<ApiTimestamp>,
    /// The end of `time` in the answer. The default is now.
    to: Option<ApiTimestamp>,
    /// `true` adds `latency` and `latency_change` to the answer, which takes longer.
    latency: Option<bool>,
    /// Whether the answer has `checks`, which takes longer. The default is `true` for one monitor.
    checks: Option<bool>,
}

/// The uptime of monitors.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = History)]
struct HistoryView {
    /// The monitors, sorted by id. Those that do not exist are left out.
    items: Vec<MonitorHistoryView>,
}

/// The uptime of a monitor. It does not count maintenance, and time without data or without checks.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = MonitorHistory)]
struct MonitorHistoryView {
    monitor: Uuid,
    /// When the first check was made. Null if there was none.
    watched_since: Option<ApiTimestamp>,
    /// The share of time in which the monitor was not down, from 0 to 1, rounded down. The keys are
    /// the last 1, 7, 30, 90 and 365 days. Null without data.
    uptime: BTreeMap<i64, Option<f64>>,
    /// The time between `from` and `to`.
    time: TimeByVerdict,
    /// `uptime` and `time` without corrections. Absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    measured: Option<UptimeFigures>,
    /// The corrections that these figures include. Absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    corrections: Vec<CorrectedSpan>,
    /// The checks of that time. Null without the parameter `checks`.
    checks: Option<CheckCounts>,
    /// The days (UTC) on which the monitor was not `up` all the time, in order.
    days: Vec<DayView>,
    /// The median duration of successful checks in all regions, in milliseconds, for each half hour
    /// of the last 24 hours. Empty without the parameter `latency`.
    latency: Vec<Option<f64>>,
    /// For the same half hours, the greatest slowdown of any region: its median divided by its
    /// lower quartile of that day. About 1 is as usual. Empty without the parameter `latency`.
    latency_change: Vec<Option<f64>>,
}

/// The fields `uptime` and `time` of a monitor's history.
#[derive(Serialize, utoipa::ToSchema)]
struct UptimeFigures {
    uptime: BTreeMap<i64, Option<f64>>,
    time: TimeByVerdict,
}

/// A day (UTC).
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = DayByVerdict)]
struct DayView {
    #[schema(format = Date, example = "2026-03-12")]
    day: String,
    #[serde(flatten)]
    time: TimeByVerdict,
}

/// Returns the uptime of monitors, by day and for any time.
#[utoipa::path(get, path = "/history", tag = "monitors", operation_id = "get_history",
    params(HistoryQuery), responses((status = 200, body = HistoryView)))]
async fn history(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<HistoryQuery>,
) -> Result<Json<HistoryView>, Problem> {
    let (organisation, ids) = (caller.organisation, monitor_ids(&query.monitor)?);
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let asked = query.times(now)?;
    let first = asked.first_day.min(asked.time.start).min(now - 365 * DAY_MS);
    let mut pasts = pasts::read(&mut tx, organisation, &ids, &(first..now)).await?;
    let since = uptime::watched_since(&mut tx, organisation, ids.clone()).await?;
    let figures = |timeline: &Timeline| UptimeFigures {
        uptime: LAST_DAYS
            .map(|days| (days, timeline.spent(now - days * DAY_MS..now).uptime()))
            .into(),
        time: timeline.spent(asked.time.clone()).into(),
    };
    let specs = monitors::newest_specs(&mut tx, organisation, ids.clone()).await?;
    let (mut items, has_checks) = (Vec::new(), query.checks.unwrap_or(ids.len() == 1));
    for id in ids.into_iter().filter(|id| specs.contains_key(id)) {
        let past = pasts.remove(&id).unwrap_or_default();
        let corrected = past.corrected();
        let UptimeFigures { uptime, time } = figures(&corrected);
        let last_day = match query.latency {
            Some(true) => charts::last_day(&mut tx, organisation, id, now).await?,
            _ => charts::LastDay::default(),
        };
        let checks = match has_checks {
            true => Some(charts::counts(&mut tx, (organisation, id), &asked.time, now).await?),
            false => None,
        };
        items.push(MonitorHistoryView {
            monitor: id.as_uuid(),
            watched_since: since.get(&id).copied().map(ApiTimestamp::from),
            uptime,
            time,
            measured: (!past.corrections.is_empty()).then(|| figures(&past.measured())),
            corrections: past.corrections.iter().map(CorrectedSpan::from).collect(),
            checks: checks.map(CheckCounts::new),
            days: days(&corrected, asked.first_day, now),
            latency: last_day
                .all_regions
                .iter()
                .map(|us| us.map(|us| us.as_micros() as f64 / 1e3))
                .collect(),
            latency_change: greatest_change(&last_day.each_region),
        });
    }
    Ok(Json(HistoryView { items }))
}

/// The times in the request.
struct Asked {
    first_day: Timestamp,
    time: Range<Timestamp>,
}

impl HistoryQuery {
    fn times(&self, now: Timestamp) -> Result<Asked, Problem> {
        let days = self.days.unwrap_or(90);
        if !(1..=UPTIME_DAYS).contains(&days) {
            return Err(Problem::field("days", format!("must be 1 to {UPTIME_DAYS}")));
        }
        let first_day = now.floor(DAY_MS) - (days - 1) * DAY_MS;
        let time = self.from.map_or(first_day, Timestamp::from)
            ..self.to.map_or(now, |to| Timestamp::from(to).min(now));
        match time.start < time.end {
            true => Ok(Asked { first_day, time }),
            false => Err(Problem::field("from", "must be before `to`, and before now")),
        }
    }
}

fn days(timeline: &Timeline, first: Timestamp, now: Timestamp) -> Vec<DayView> {
    let days = (first.as_millis()..now.as_millis())
        .step_by(DAY_MS.as_millis() as usize)
        .map(Timestamp::from_millis);
    days.filter_map(|begin| {
        let time = timeline.spent(begin..(begin + DAY_MS).min(now));
        let is_well = TimeSpent { up: TimeDelta::ZERO, ..time } == TimeSpent::default();
        let date = hyperverge_protocol::date::utc(begin.as_millis()).date();
        (!is_well).then(|| DayView { day: date.to_string(), time: time.into() })
    })
    .collect()
}

/// Reads the parameter `monitor`. The ids are sorted.
pub(super) fn monitor_ids(list: &str) -> Result<Vec<MonitorId>, Problem> {
    let ids: Result<Vec<MonitorId>, _> = list.split(',').map(|id| id.trim().parse()).collect();
    let mut ids = ids.ok().filter(|ids| ids.len() <= UPTIME_MONITORS).ok_or_else(|| {
        let rule = format!("must be 1 to {UPTIME_MONITORS} ids, separated by commas");
        Problem::field("monitor", rule)
    })?;
    ids.sort_unstable();
    ids.dedup();
    Ok(ids)
}
