//! Caches, per UTC day, the periods in which a monitor exceeded a response time limit.

use super::{StoreError, Tx, to_json_column};
use crate::{from_row, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_core::uptime::Timeline;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// Identifies a monitor and an SLO's response time limit.
#[derive(Debug, Clone, Copy)]
pub struct SlowDayKey {
    pub organisation: OrganisationId,
    pub monitor: MonitorId,
    pub limit: TimeDelta,
}

/// The periods within one day in which a monitor exceeded the response time limit.
#[derive(Debug, Clone)]
pub struct SlowDay {
    pub day: i64,
    /// Number of checks stored for this day when the timeline was calculated.
    pub checks: i64,
    pub timeline: Timeline,
}

/// Returns the cached entries within `days`, keyed by day.
pub async fn load(
    tx: &mut Tx,
    key: SlowDayKey,
    days: &RangeInclusive<i64>,
) -> Result<BTreeMap<i64, SlowDay>, StoreError> {
    const SQL: &str = "SELECT day, checks, timeline FROM slow_days
        WHERE organisation_id = $1 AND monitor_id = $2 AND limit_ms = $3 AND day BETWEEN $4 AND $5";
    let values = params![key.organisation, key.monitor, key.limit, *days.start(), *days.end()];
    let rows = tx.fetch_all(SQL, values).await?;
    rows.iter()
        .map(|row| {
            Ok((row.get("day")?, from_row!(row => SlowDay { get: day, checks; json: timeline; })))
        })
        .collect()
}

/// Counts the monitor's stored checks for each day, including compacted checks.
pub async fn check_counts(
    tx: &mut Tx,
    key: SlowDayKey,
    days: &RangeInclusive<i64>,
) -> Result<BTreeMap<i64, i64>, StoreError> {
    const SQL: &str = "SELECT day, CAST(SUM(checks) AS BIGINT) AS checks FROM (
            SELECT d.day, d.checks FROM series s CROSS JOIN segments d
            WHERE s.organisation_id = $1 AND s.monitor_id = $2 AND d.series = s.id
                AND d.day BETWEEN $3 AND $4
            UNION ALL SELECT c.due_us / 86400000000, 1 FROM series s CROSS JOIN checks c
            WHERE s.organisation_id = $1 AND s.monitor_id = $2 AND c.series = s.id
                AND c.due_us >= $3 * 86400000000 AND c.due_us < ($4 + 1) * 86400000000
        ) AS counted GROUP BY day";
    let values = params![key.organisation, key.monitor, *days.start(), *days.end()];
    let rows = tx.fetch_all(SQL, values).await?;
    rows.iter().map(|row| Ok((row.get("day")?, row.get("checks")?))).collect()
}

pub async fn upsert(tx: &mut Tx, key: SlowDayKey, day: &SlowDay) -> Result<(), StoreError> {
    const SQL: &str =
        "INSERT INTO slow_days (organisation_id, monitor_id, limit_ms, day, checks, timeline)
        VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (organisation_id, monitor_id, limit_ms, day)
        DO UPDATE SET checks = excluded.checks, timeline = excluded.timeline";
    let timeline = to_json_column("timeline", &day.timeline)?;
    let values = params![key.organisation, key.monitor, key.limit, day.day, day.checks, timeline];
    tx.execute(SQL, values).await.map(drop)
}
