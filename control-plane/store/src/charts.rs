//! Loads the data for response time charts.

use super::results::{self, Direction, NewResult, legacy};
use super::series::{self, Series};
use super::{StoreError, Tx, segments};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::latency::duration;
use hyperverge_control_core::series::{
    Chart, ChartPoint, DaySummary, DurationBucket, QUARTERS_PER_DAY, UTC_DAY_LENGTH, epoch_day,
};
use hyperverge_control_core::time::{Micros, Timestamp, TimestampMicros};
use std::ops::Range;

/// Minimum step, in microseconds, at which charts read summaries instead of individual checks.
pub const MIN_SUMMARY_STEP: Micros =
    Micros::from_micros(UTC_DAY_LENGTH.as_micros() / QUARTERS_PER_DAY as i64);
/// Maximum number of unmigrated legacy results to read per chart.
const MAX_LEGACY_RESULTS: usize = 50_000;

/// Loads a chart with `point_count` points, starting at `start`.
///
/// If the step is six hours or longer, it must be aligned to a six-hour boundary.
pub async fn load_chart(
    tx: &mut Tx,
    series: &Series,
    start: TimestampMicros,
    step: Micros,
    point_count: usize,
) -> Result<Chart, StoreError> {
    let mut chart = Chart::new(start, step, point_count);
    let range = start..start + step * point_count as i64;
    if step >= MIN_SUMMARY_STEP {
        add_summaries(tx, series, &mut chart, &range).await?
    } else {
        add_segments(tx, series, &mut chart, &range).await?
    }
    add_uncompacted_checks(tx, series, &mut chart, &range).await?;
    add_legacy_results(tx, series, &mut chart, &range).await?;
    Ok(chart)
}

/// Aggregates all checks in `range` into a single point. Complete six-hour periods are read from
/// summaries.
pub async fn load_totals(
    tx: &mut Tx,
    series: &Series,
    range: &Range<Timestamp>,
    now: Timestamp,
) -> Result<ChartPoint, StoreError> {
    const QUARTER_DAY: Micros = MIN_SUMMARY_STEP;
    let align_down = |time: TimestampMicros| time.floor(QUARTER_DAY);

    let start = range.start.max(Timestamp::UNIX_EPOCH).to_micros();
    // There are no results after `now`, so the current six-hour period can be treated as complete.
    let end = if range.end < now {
        range.end.to_micros()
    } else {
        align_down(now.to_micros()) + QUARTER_DAY
    };
    let aligned_start = align_down(start + QUARTER_DAY - Micros::MICROSECOND).min(end);
    let aligned_end = align_down(end).max(aligned_start);

    let mut chart = Chart::new(start, end - start, 1);
    add_segments(tx, series, &mut chart, &(start..aligned_start)).await?;
    add_summaries(tx, series, &mut chart, &(aligned_start..aligned_end)).await?;
    add_segments(tx, series, &mut chart, &(aligned_end..end)).await?;
    add_uncompacted_checks(tx, series, &mut chart, &(start..end)).await?;
    add_legacy_results(tx, series, &mut chart, &(start..end)).await?;
    Ok(chart.into_points().pop().unwrap_or_default())
}

/// Counts a monitor's scheduled checks in `range` as `(total, failed)`. The total includes only
/// checks that succeeded or failed.
pub async fn count_checks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    range: &Range<Timestamp>,
    now: Timestamp,
) -> Result<(u64, u64), StoreError> {
    let mut total = 0;
    let mut failed = 0;
    for series in series::list_for_monitor(tx, organisation_id, monitor_id, None).await? {
        let point = load_totals(tx, &series, range, now).await?;
        (total, failed) = (total + u64::from(point.checks), failed + u64::from(point.failed));
    }
    Ok((total, failed))
}

/// A monitor's median response time, in microseconds, for each half hour of the last 24 hours.
#[derive(Debug, Default)]
pub struct HalfHourlyMedians {
    pub all_regions: Vec<Option<Micros>>,
    pub per_region: Vec<Vec<Option<Micros>>>,
}

pub async fn load_last_day_medians(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    now: Timestamp,
) -> Result<HalfHourlyMedians, StoreError> {
    const HALF_HOUR: Micros = Micros::from_secs(30 * 60);
    let end = now.to_micros().floor(HALF_HOUR) + HALF_HOUR;
    let start = end - UTC_DAY_LENGTH;
    let new_chart = || Chart::new(start, HALF_HOUR, 48);
    let medians = |chart: Chart| chart.into_points().into_iter().map(|point| point.p50).collect();

    let mut combined_chart = new_chart();
    let mut per_region = Vec::new();
    for series in series::list_for_monitor(tx, organisation_id, monitor_id, None).await? {
        let mut region_chart = new_chart();
        let days = epoch_day(start)..=epoch_day(end);
        for (day, summary) in segments::load_summaries(tx, series.id, days).await? {
            for (index, quarter) in summary.quarters.iter().enumerate() {
                combined_chart
                    .add_half_hour_medians(DaySummary::quarter_start(day, index), quarter);
                region_chart.add_half_hour_medians(DaySummary::quarter_start(day, index), quarter);
            }
        }
        for row in
            &results::load_timings(tx, series.id, &(start..=end - Micros::MICROSECOND)).await?
        {
            add_result(&mut combined_chart, row);
            add_result(&mut region_chart, row);
        }
        per_region.push(medians(region_chart));
    }

    Ok(HalfHourlyMedians { all_regions: medians(combined_chart), per_region })
}

async fn add_summaries(
    tx: &mut Tx,
    series: &Series,
    chart: &mut Chart,
    range: &Range<TimestampMicros>,
) -> Result<(), StoreError> {
    let days = epoch_day(range.start)..=epoch_day(range.end - Micros::MICROSECOND);
    for (day, summary) in segments::load_summaries(tx, series.id, days).await? {
        for (index, quarter) in summary.quarters.iter().enumerate() {
            let period_start = DaySummary::quarter_start(day, index);
            if range.contains(&period_start) {
                chart.add_six_hour_summary(period_start, quarter);
            }
        }
    }
    Ok(())
}

async fn add_segments(
    tx: &mut Tx,
    series: &Series,
    chart: &mut Chart,
    range: &Range<TimestampMicros>,
) -> Result<(), StoreError> {
    if range.is_empty() {
        return Ok(());
    }
    for day in segments::load_range(
        tx,
        series.id,
        epoch_day(range.start)..=epoch_day(range.end - Micros::MICROSECOND),
    )
    .await?
    {
        let checks_in_range = day.checks().iter().filter(|check| range.contains(&check.due_at));
        for check in checks_in_range.filter(|check| check.confirmation_index == 0) {
            chart.add_check(check.due_at, day.outcome(check), check.duration(), check.phases);
        }
    }
    Ok(())
}

/// Adds the checks that have not yet been compacted into segments.
async fn add_uncompacted_checks(
    tx: &mut Tx,
    series: &Series,
    chart: &mut Chart,
    range: &Range<TimestampMicros>,
) -> Result<(), StoreError> {
    let rows =
        results::load_timings(tx, series.id, &(range.start..=range.end - Micros::MICROSECOND))
            .await?;
    rows.iter().for_each(|row| add_result(chart, row));
    Ok(())
}

async fn add_legacy_results(
    tx: &mut Tx,
    series: &Series,
    chart: &mut Chart,
    range: &Range<TimestampMicros>,
) -> Result<(), StoreError> {
    let range = range.start..=range.end - Micros::MICROSECOND;
    let checks =
        legacy::load_range(tx, series, &range, Direction::NewestFirst, MAX_LEGACY_RESULTS).await?;
    checks
        .iter()
        .filter(|check| check.row.confirmation_index == 0)
        .for_each(|check| add_result(chart, &check.row));
    Ok(())
}

fn add_result(chart: &mut Chart, row: &NewResult) {
    let total = DurationBucket::from_micros(Some(duration(row)));
    let phases = row.phase_durations().map(DurationBucket::from_micros);
    chart.add_check(row.due, row.outcome, total, phases);
}
