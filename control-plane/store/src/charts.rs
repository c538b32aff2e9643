//! Loads the data for response time charts.

use super::results::{self, Direction, NewResult, old};
use super::series::{self, Series};
use super::{StoreError, Tx, segments};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::latency::duration;
use hyperverge_control_core::series::{Chart, ChartPoint, DAY_US, QUARTERS_PER_DAY, DurationBucket, DaySummary, epoch_day};
use hyperverge_control_core::time::{Micros, Timestamp, TimestampMicros};
use std::ops::Range;

/// Minimum step, in microseconds, at which charts read summaries instead of individual checks.
pub const SUMMARISED_FROM_US: Micros = Micros::from_micros(DAY_US.as_micros() / QUARTERS_PER_DAY as i64);
/// Maximum number of unmigrated legacy results to read per chart.
const OLD_RESULTS: usize = 50_000;

/// Loads a chart with `point_count` points, starting at `from_us`.
///
/// If the step is six hours or longer, it must be aligned to a six-hour boundary.
pub async fn chart(
    tx: &mut Tx,
    series: &Series,
    from_us: TimestampMicros,
    step_us: Micros,
    points: usize,
) -> Result<Chart, StoreError> {
    let mut chart = Chart::new(from_us, step_us, points);
    let range = from_us..from_us + step_us * points as i64;
    match step_us >= SUMMARISED_FROM_US {
        true => add_summaries(tx, series, &mut chart, &range).await?,
        false => add_segments(tx, series, &mut chart, &range).await?,
    }
    add_rows(tx, series, &mut chart, &range).await?;
    add_old(tx, series, &mut chart, &range).await?;
    Ok(chart)
}

/// Aggregates all checks in `range` into a single point. Complete six-hour periods are read from
/// summaries.
pub async fn totals(
    tx: &mut Tx,
    series: &Series,
    range: &Range<Timestamp>,
    now: Timestamp,
) -> Result<ChartPoint, StoreError> {
    const QUARTER: Micros = SUMMARISED_FROM_US;
    let floor = |us: TimestampMicros| us.floor(QUARTER);

    let from = range.start.max(Timestamp::UNIX_EPOCH).to_micros();
    // There are no results after `now`, so the current six-hour period can be treated as complete.
    let until =
        if range.end < now { range.end.to_micros() } else { floor(now.to_micros()) + QUARTER };
    let first = floor(from + QUARTER - Micros::MICROSECOND).min(until);
    let last = floor(until).max(first);

    let mut chart = Chart::new(from, until - from, 1);
    add_segments(tx, series, &mut chart, &(from..first)).await?;
    add_summaries(tx, series, &mut chart, &(first..last)).await?;
    add_segments(tx, series, &mut chart, &(last..until)).await?;
    add_rows(tx, series, &mut chart, &(from..until)).await?;
    add_old(tx, series, &mut chart, &(from..until)).await?;
    Ok(chart.into_points().pop().unwrap_or_default())
}

/// Counts a monitor's scheduled checks in `range` as `(total, failed)`. The total includes only
/// checks that succeeded or failed.
pub async fn counts(
    tx: &mut Tx,
    (organisation_id, monitor_id): (OrganisationId, MonitorId),
    range: &Range<Timestamp>,
    now: Timestamp,
) -> Result<(u64, u64), StoreError> {
    let (mut all, mut failed) = (0, 0);
    for series in series::of_monitor(tx, organisation_id, monitor_id, None).await? {
        let point = totals(tx, &series, range, now).await?;
        (all, failed) = (all + u64::from(point.checks), failed + u64::from(point.failed));
    }
    Ok((all, failed))
}

/// A monitor's median response time, in microseconds, for each half hour of the last 24 hours.
#[derive(Debug, Default)]
pub struct LastDay {
    pub all_regions: Vec<Option<Micros>>,
    pub each_region: Vec<Vec<Option<Micros>>>,
}

pub async fn last_day(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    now: Timestamp,
) -> Result<LastDay, StoreError> {
    const HALF_HOUR_US: Micros = Micros::from_secs(30 * 60);
    let until_us = now.to_micros().floor(HALF_HOUR_US) + HALF_HOUR_US;
    let from_us = until_us - DAY_US;
    let empty = || Chart::new(from_us, HALF_HOUR_US, 48);
    let medians = |chart: Chart| chart.into_points().into_iter().map(|point| point.p50).collect();

    let (mut all, mut each_region) = (empty(), Vec::new());
    for series in series::of_monitor(tx, organisation_id, monitor_id, None).await? {
        let mut own = empty();
        let days = epoch_day(from_us)..=epoch_day(until_us);
        for (day, summary) in segments::summaries(tx, series.id, days).await? {
            for (place, quarter) in summary.quarters.iter().enumerate() {
                all.add_half_hour_medians(DaySummary::quarter_start(day, place), quarter);
                own.add_half_hour_medians(DaySummary::quarter_start(day, place), quarter);
            }
        }
        for row in
            &results::timings(tx, series.id, &(from_us..=until_us - Micros::MICROSECOND)).await?
        {
            add_result(&mut all, row);
            add_result(&mut own, row);
        }
        each_region.push(medians(own));
    }

    Ok(LastDay { all_regions: medians(all), each_region })
}

async fn add_summaries(
    tx: &mut Tx,
    series: &Series,
    chart: &mut Chart,
    range: &Range<TimestampMicros>,
) -> Result<(), StoreError> {
    let days = epoch_day(range.start)..=epoch_day(range.end - Micros::MICROSECOND);
    for (day, summary) in segments::summaries(tx, series.id, days).await? {
        for (place, quarter) in summary.quarters.iter().enumerate() {
            let begins_us = DaySummary::quarter_start(day, place);
            if range.contains(&begins_us) {
                chart.add_quarter(begins_us, quarter);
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
    for day in
        segments::span(tx, series.id, epoch_day(range.start)..=epoch_day(range.end - Micros::MICROSECOND))
            .await?
    {
        let within = day.checks().iter().filter(|check| range.contains(&check.due));
        for check in within.filter(|check| check.confirmation_index == 0) {
            chart.add_check(check.due, day.outcome(check), check.duration(), check.phases);
        }
    }
    Ok(())
}

/// Adds the checks that have not yet been compacted into segments.
async fn add_rows(
    tx: &mut Tx,
    series: &Series,
    chart: &mut Chart,
    range: &Range<TimestampMicros>,
) -> Result<(), StoreError> {
    let rows =
        results::timings(tx, series.id, &(range.start..=range.end - Micros::MICROSECOND)).await?;
    rows.iter().for_each(|row| add_result(chart, row));
    Ok(())
}

async fn add_old(
    tx: &mut Tx,
    series: &Series,
    chart: &mut Chart,
    range: &Range<TimestampMicros>,
) -> Result<(), StoreError> {
    let range = range.start..=range.end - Micros::MICROSECOND;
    let checks = old::old(tx, series, &range, Direction::NewestFirst, OLD_RESULTS).await?;
    checks.iter().filter(|it| it.row.confirmation_index == 0).for_each(|it| add_result(chart, &it.row));
    Ok(())
}

fn add_result(chart: &mut Chart, row: &NewResult) {
    let (total, phases) = (DurationBucket::from_micros(Some(duration(row))), row.phases_us().map(DurationBucket::from_micros));
    chart.add_check(row.due, row.outcome, total, phases);
}
