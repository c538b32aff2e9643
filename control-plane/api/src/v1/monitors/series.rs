//! `GET /monitors/{id}/series`.

use super::region_states::phases_in_millis;
use crate::caller::Viewer;
use crate::input::{Id, Params};
use crate::limits::MAX_CHART_POINTS;
use crate::v1::named;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::RegionState;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::series::{ChartPoint, PointState};
use hyperverge_control_core::time::{Micros, TimeDelta, Timestamp};
use hyperverge_control_store::{charts, monitors, series};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::outcome::Phases;
use serde::{Deserialize, Serialize};
use std::time::Duration;

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const HOUR: TimeDelta = TimeDelta::from_hours(1);
const DAY: TimeDelta = TimeDelta::from_days(1);
/// Supported intervals between chart points, in ascending order.
const STEP_SIZES: [TimeDelta; 16] = [
    TimeDelta::from_secs(5),
    TimeDelta::from_secs(10),
    TimeDelta::from_secs(15),
    TimeDelta::from_secs(30),
    MINUTE,
    TimeDelta::from_mins(2),
    TimeDelta::from_mins(5),
    TimeDelta::from_mins(10),
    TimeDelta::from_mins(15),
    TimeDelta::from_mins(30),
    HOUR,
    TimeDelta::from_hours(2),
    TimeDelta::from_hours(6),
    TimeDelta::from_hours(12),
    DAY,
    TimeDelta::from_days(7),
];

/// The time range and resolution of a chart.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct SeriesQuery {
    /// Start of the time range. Defaults to one day before `to`.
    from: Option<ApiTimestamp>,
    /// End of the time range. Defaults to the current time.
    to: Option<ApiTimestamp>,
    /// Maximum number of data points per region, from 1 to 400.
    #[param(default = 288, minimum = 1, maximum = 400)]
    points: Option<i64>,
    /// Filter by region name.
    pub(super) region: Option<String>,
}

/// Time series of a monitor's check results in each region.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = MonitorSeries)]
pub(super) struct SeriesView {
    /// The interval between data points.
    step: Span,
    from: ApiTimestamp,
    /// The regions, sorted by name.
    regions: Vec<RegionSeriesView>,
}

/// The time series for one region.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = RegionSeries)]
struct RegionSeriesView {
    region: String,
    /// The fraction of checks that did not fail, from 0 to 1. Null if there were no checks.
    uptime: Option<f64>,
    /// One data point per interval, in chronological order.
    points: Vec<PointView>,
}

/// Aggregated check results for one interval.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = SeriesPoint)]
struct PointView {
    /// The start of the interval.
    at: ApiTimestamp,
    /// The state during the interval: `down` if at least half of the checks failed, `degraded` if
    /// any failed or were degraded, `unknown` if there were no checks, and `up` otherwise.
    state: RegionState,
    /// The number of checks.
    checks: u32,
    /// The number of failed checks.
    failed: u32,
    /// The median response time of successful checks, in milliseconds.
    p50: Option<f64>,
    /// The 95th percentile response time of successful checks, in milliseconds.
    p95: Option<f64>,
    /// The 99th percentile response time of successful checks, in milliseconds.
    p99: Option<f64>,
    /// The median duration of each phase of successful checks.
    phases: types::Phases,
}

/// Returns per-region time series of response times and check results for charting. Response times
/// are accurate to 2%. Intervals of 6 hours or more are aligned to 00:00, 06:00, 12:00 or 18:00
/// UTC.
#[utoipa::path(get, path = "/monitors/{id}/series", tag = "monitors", operation_id = "get_monitor_series",
    params(("id" = Uuid, Path, description = "The monitor ID"), SeriesQuery),
    responses((status = 200, body = SeriesView)))]
pub(super) async fn series(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<MonitorId>,
    Params(query): Params<SeriesQuery>,
) -> Result<Json<SeriesView>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    if !monitors::ever_existed(&mut tx, organisation, id).await? {
        return Err(Problem::not_found("monitor"));
    }
    let region = query.region.as_deref();
    named::resolve_region(&mut tx, organisation, region).await?;

    let now = tx.now().await?;
    let TimeBuckets { from, step, points } = query.time_buckets(now)?;
    let mut regions = Vec::new();
    for series in series::list_for_monitor(&mut tx, organisation, id, region).await? {
        let chart_start = from.to_micros();
        let chart_step = step.to_micros();
        let chart = charts::load_chart(&mut tx, &series, chart_start, chart_step, points).await?;
        let (successes, total) = chart.success_and_total_counts();
        regions.push(RegionSeriesView {
            region: series.region,
            uptime: (total > 0).then(|| (successes * 1_000_000 / total) as f64 / 1e6),
            points: chart.into_points().into_iter().map(PointView::from).collect(),
        });
    }

    let step = Span(step.to_std());
    Ok(Json(SeriesView { step, from: ApiTimestamp::from(from), regions }))
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct TimeBuckets {
    pub(super) from: Timestamp,
    pub(super) step: TimeDelta,
    pub(super) points: usize,
}

impl SeriesQuery {
    /// Chooses the smallest step size that fits the time range into the requested number of points.
    pub(super) fn time_buckets(&self, now: Timestamp) -> Result<TimeBuckets, Problem> {
        let max_points =
            Problem::require_range("points", self.points.unwrap_or(288), 1..=MAX_CHART_POINTS)?;

        let to = self.to.map_or(now, |to| Timestamp::from(to).min(now));
        let from = self.from.map_or(to - DAY, Timestamp::from);
        if from >= to {
            return Err(Problem::invalid_field(
                "from",
                "must be in the past and earlier than `to`",
            ));
        }

        let candidates = STEP_SIZES.into_iter().map(|step| {
            let start = from.floor(step);
            (start, step, (to - start + step - TimeDelta::MILLISECOND) / step)
        });
        // Allow one extra point, because the first bucket may start before `from`.
        let best_fit = candidates.into_iter().find(|(_, _, points)| *points <= max_points + 1);
        let Some((from, step, points)) = best_fit else {
            return Err(Problem::invalid_field(
                "from",
                "is too early; choose a shorter time range",
            ));
        };
        Ok(TimeBuckets { from, step, points: usize::try_from(points).unwrap_or(0) })
    }
}

impl From<ChartPoint> for PointView {
    fn from(point: ChartPoint) -> Self {
        let duration = |micros: Option<Micros>| {
            micros.map(|micros| Duration::from_micros(micros.as_micros().unsigned_abs()))
        };
        let to_millis = |micros| duration(micros).map(|duration| duration.as_secs_f64() * 1e3);
        let [resolve, connect, tls, processing, transfer] = point.phases.map(duration);
        Self {
            at: ApiTimestamp::from(point.at.to_millis()),
            state: match point.state {
                PointState::Up => RegionState::Up,
                PointState::Degraded => RegionState::Degraded,
                PointState::Down => RegionState::Down,
                PointState::Unknown => RegionState::Unknown,
            },
            checks: point.checks,
            failed: point.failed,
            p50: to_millis(point.p50),
            p95: to_millis(point.p95),
            p99: to_millis(point.p99),
            phases: phases_in_millis(Phases { resolve, connect, tls, processing, transfer }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chart_uses_smallest_interval_that_fits_point_limit() {
        let now = Timestamp::UNIX_EPOCH + 20_000 * DAY + 7 * HOUR + 3 * MINUTE;
        let buckets_for = |days: i64, points| {
            let from = Some(ApiTimestamp::from(now - days * DAY));
            let query = SeriesQuery { from, to: None, points: Some(points), region: None };
            query.time_buckets(now).map(|buckets| (buckets.step, buckets.points)).ok()
        };
        assert_eq!(buckets_for(1, 288), Some((5 * MINUTE, 289)));
        assert_eq!(buckets_for(7, 336), Some((30 * MINUTE, 337)));
        assert_eq!(buckets_for(90, 400), Some((6 * HOUR, 361)));
        assert_eq!(buckets_for(365, 400), Some((DAY, 366)));
        assert_eq!(buckets_for(0, 288), None);
        assert_eq!(buckets_for(1, 401), None);
    }
}
