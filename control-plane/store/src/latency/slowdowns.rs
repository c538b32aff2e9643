//! Storage for slowdowns: periods of unusually high latency.

use crate::series::Series;
use crate::{Row, StoreError, Tx, from_row, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::latency::{Slowdown, SlowdownEndReason};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::ops::Range;

/// Inserts a new slowdown or updates an ongoing slowdown.
pub async fn upsert(
    tx: &mut Tx,
    series: &Series,
    slowdown: &Slowdown,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO slowdowns (organisation_id, monitor_id, region_id, started_at,
            ended_at, ending, opened_at, resolved_at, phase, usual_us, observed_us, factor)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)
        ON CONFLICT (organisation_id, monitor_id, region_id, started_at) DO UPDATE
        SET ended_at = $5, ending = $6, resolved_at = $8, phase = $9, usual_us = $10,
            observed_us = $11, factor = $12";

    let Slowdown { started_at, end, phase, baseline, observed, factor } = *slowdown;
    let (ended_at, ending) = end.map(|(at, ending)| (at, ending.as_str())).unzip();
    let mut values = params![series.organisation_id, series.monitor_id, series.region_id];
    values.extend(params![started_at, ended_at, ending, now, end.map(|_| now)]);
    values.extend(params![phase.map(|phase| phase.as_str()), baseline, observed, factor]);
    tx.execute(SQL, values).await.map(drop)
}

/// Returns the latest `limit` slowdowns that overlap `range`, for each monitor and region.
pub async fn list_overlapping(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    range: &Range<Timestamp>,
    limit: i64,
) -> Result<BTreeMap<(MonitorId, RegionId), Vec<Slowdown>>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM (SELECT *, ROW_NUMBER() OVER (
                PARTITION BY monitor_id, region_id ORDER BY started_at DESC) AS place
            FROM slowdowns WHERE organisation_id = $1 AND (ended_at IS NULL OR ended_at > $3)
                AND started_at < $4 AND monitor_id ", uuids "$2", ") AS found
        WHERE place <= $5 ORDER BY place");
    let values = params![organisation_id, monitor_ids, range.start, range.end, limit];
    let mut slowdowns: BTreeMap<_, Vec<Slowdown>> = BTreeMap::new();
    for row in &tx.fetch_all(sql, values).await? {
        slowdowns
            .entry((row.get("monitor_id")?, row.get("region_id")?))
            .or_default()
            .push(slowdown_from_row(row)?);
    }
    Ok(slowdowns)
}

/// Returns up to `limit` monitors with an ongoing slowdown.
pub async fn slow_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    limit: i64,
) -> Result<Vec<MonitorId>, StoreError> {
    const SQL: &str = "SELECT DISTINCT monitor_id FROM slowdowns
        WHERE organisation_id = $1 AND resolved_at IS NULL ORDER BY monitor_id LIMIT $2";
    tx.fetch_as(SQL, params![organisation_id, limit], |row| row.get("monitor_id")).await
}

/// Returns the end time and reason of the latest slowdown resolved at or after `since`, optionally
/// limited to one region.
pub async fn latest_resolution(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: Option<RegionId>,
    since: Timestamp,
) -> Result<Option<(Timestamp, SlowdownEndReason)>, StoreError> {
    const SQL: &str = "SELECT ended_at, ending FROM slowdowns
        WHERE organisation_id = $1 AND region_id = COALESCE($2, region_id) AND resolved_at >= $3
        ORDER BY resolved_at DESC, ended_at DESC LIMIT 1";
    tx.fetch_optional_as(SQL, params![organisation_id, region_id, since], |row| {
        Ok((row.get("ended_at")?, row.parse("ending")?))
    })
    .await
}

/// Returns the organisations with an ongoing slowdown or an open latency incident.
pub async fn affected_organisations(tx: &mut Tx) -> Result<Vec<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM slowdowns WHERE resolved_at IS NULL
        UNION SELECT organisation_id FROM incidents
            WHERE resolved_at IS NULL AND subject_kind <> 'monitor' AND subject_kind = 'latency'";
    tx.fetch_as(SQL, params![], |row| row.get("organisation_id")).await
}

fn slowdown_from_row(row: &Row) -> Result<Slowdown, StoreError> {
    Ok(from_row!(row => Slowdown {
        get: started_at, baseline = "usual_us", observed = "observed_us", factor;
        parse_optional: phase;
        .. end: row.get::<Option<Timestamp>>("ended_at")?.zip(row.parse_optional("ending")?),
    }))
}
