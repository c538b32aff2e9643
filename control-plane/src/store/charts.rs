//! Reads the data of a chart.

use super::results::{Direction, old};
use super::series::{self, Series};
use super::{StoreError, Tx, gather, gathered, segments};
use crate::params;
use hyperverge_control_core::series::{Chart, DAY_US, QUARTERS, Step, Summary, day_of};
use std::ops::Range;
use uuid::Uuid;

/// Charts with steps of at least this length use summaries, µs.
pub const SUMMARISED_FROM_US: i64 = DAY_US / QUARTERS as i64;
/// How many results of an older version, which are not yet converted, one chart reads.
const OLD_RESULTS: usize = 50_000;

/// A chart of `points` steps from `from_us` on. Steps of a quarter of a day or more must start with
/// such a quarter.
pub async fn chart(
    tx: &mut Tx,
    series: &Series,
    from_us: i64,
    step_us: i64,
    points: usize,
) -> Result<Chart, StoreError> {
    let mut chart = Chart::new(from_us, step_us, points);
    let until_us = from_us + step_us * points as i64 - 1;
    let range = from_us..=until_us;
    let days = day_of(from_us)..=day_of(until_us);
    if step_us >= SUMMARISED_FROM_US {
        for (day, summary) in segments::summaries(tx, series.id, days).await? {
            for (place, quarter) in summary.quarters.iter().enumerate() {
                chart.add_quarter(Summary::begins_us(day, place), quarter);
            }
        }
    } else {
        for day in segments::span(tx, series.id, days).await? {
            let within = day.checks().iter().filter(|check| range.contains(&check.due_us));
            for check in within.filter(|check| check.burst_index == 0) {
                chart.add_check(check.due_us, day.outcome(check), check.total, check.phases);
            }
        }
    }
    add_rows(tx, series, &mut chart, (from_us, until_us)).await?;
    for check in old::old(tx, series, &range, Direction::NewestFirst, OLD_RESULTS).await? {
        let row = check.row;
        if row.burst_index == 0 {
            let phases =
                [row.resolve_us, row.connect_us, row.tls_us, row.processing_us, row.transfer_us];
            let total = Step::of(Some(row.ended_us - row.started_us));
            chart.add_check(row.due_us, row.outcome, total, phases.map(Step::of));
        }
    }
    Ok(chart)
}

/// How many scheduled checks of a monitor succeeded or failed within `range`, and how many failed.
/// Whole quarters of days are read from their summaries.
pub async fn counts(
    tx: &mut Tx,
    (organisation_id, monitor_id): (Uuid, Uuid),
    range: &Range<i64>,
    now: i64,
) -> Result<(u64, u64), StoreError> {
    const QUARTER: i64 = SUMMARISED_FROM_US;
    let floor = |us: i64| us.div_euclid(QUARTER) * QUARTER;
    let from = range.start.max(0) * 1_000;
    // Nothing is stored after now, so the present quarter counts as a whole.
    let until = if range.end < now { range.end * 1_000 } else { floor(now * 1_000) + QUARTER };
    let first = floor(from + QUARTER - 1).min(until);
    let last = floor(until).max(first);
    let (mut all, mut failed) = (0, 0);
    for series in series::of_monitor(tx, organisation_id, monitor_id, None).await? {
        for part in [from..first, first..last, last..until].into_iter().filter(|it| !it.is_empty())
        {
            for point in chart(tx, &series, part.start, part.end - part.start, 1).await?.points() {
                (all, failed) = (all + u64::from(point.checks), failed + u64::from(point.failed));
            }
        }
    }
    Ok((all, failed))
}

/// Median durations over all regions of a monitor in the last 24 hours, for each half hour, µs.
pub async fn last_day(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_id: Uuid,
    now: i64,
) -> Result<Vec<Option<i64>>, StoreError> {
    const HALF_HOUR_US: i64 = DAY_US / 48;
    let until_us = (now * 1_000).div_euclid(HALF_HOUR_US) * HALF_HOUR_US + HALF_HOUR_US;
    let from_us = until_us - DAY_US;
    let mut chart = Chart::new(from_us, HALF_HOUR_US, 48);
    for series in series::of_monitor(tx, organisation_id, monitor_id, None).await? {
        let days = day_of(from_us)..=day_of(until_us);
        for (day, summary) in segments::summaries(tx, series.id, days).await? {
            for (place, quarter) in summary.quarters.iter().enumerate() {
                chart.add_half_hours(Summary::begins_us(day, place), quarter);
            }
        }
        add_rows(tx, &series, &mut chart, (from_us, until_us)).await?;
    }
    Ok(chart.points().into_iter().map(|point| point.p50).collect())
}

/// Adds checks that are not packed yet.
async fn add_rows(
    tx: &mut Tx,
    series: &Series,
    chart: &mut Chart,
    (from_us, until_us): (i64, i64),
) -> Result<(), StoreError> {
    let sql = gathered!(
        tx,
        "due_us, outcome, total_us, resolve_us, connect_us, tls_us, processing_us, transfer_us",
        bytes [],
        uuids [],
        "FROM checks WHERE series = $1 AND due_us BETWEEN $2 AND $3 AND burst_index = 0"
    );
    type Row = (i64, i64, i64, Option<i64>, Option<i64>, Option<i64>, Option<i64>, Option<i64>);
    let rows: Vec<Row> = gather(tx, sql, params![series.id, from_us, until_us]).await?;
    for (due_us, outcome, total_us, resolve, connect, tls, processing, transfer) in rows {
        let phases = [resolve, connect, tls, processing, transfer].map(Step::of);
        chart.add_check(due_us, outcome, Step::of(Some(total_us)), phases);
    }
    Ok(())
}
