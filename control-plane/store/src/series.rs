//! Storage for series. A series contains the results of one monitor in one region.
//!
//! Result rows refer to their series and agent by numeric ID.

use super::{StoreError, Tx, bulk_select_sql, encode_json_rows, encode_json_uuid, fetch_bulk};
use crate::{from_row, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Micros;
use serde_json::json;
use std::collections::{BTreeSet, HashMap};

/// Identifies the results of one monitor in one region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Series {
    pub id: i64,
    pub organisation_id: OrganisationId,
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    /// The region's name.
    pub region: String,
}

/// Returns a monitor's series ordered by region name, optionally limited to one region.
pub async fn list_for_monitor(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    region: Option<&str>,
) -> Result<Vec<Series>, StoreError> {
    let mut all_series = list_for_monitors(tx, organisation_id, vec![monitor_id]).await?;
    all_series.retain(|series| region.is_none_or(|name| name.is_empty() || series.region == name));
    Ok(all_series)
}

/// Returns the series of the given monitors, ordered by region name.
pub async fn list_for_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<Series>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT s.id, s.organisation_id, s.monitor_id, s.region_id, r.name AS region
        FROM series s CROSS JOIN regions r WHERE r.organisation_id = $1 AND r.id = s.region_id
            AND s.organisation_id = $1 AND s.monitor_id ", uuids "$2", " ORDER BY r.name");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], |row| {
        Ok(from_row!(row => Series { get: id, organisation_id, monitor_id, region_id, region; }))
    })
    .await
}

/// Returns the series ID for a monitor and region, if the series exists.
pub async fn find_id(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    region_id: RegionId,
) -> Result<Option<i64>, StoreError> {
    let series_by_monitor =
        load_existing(tx, organisation_id, region_id, &BTreeSet::from([monitor_id])).await?;
    Ok(series_by_monitor.get(&monitor_id).map(|series| series.id))
}

/// Returns the series ID for a monitor and region, creating the series if necessary.
pub async fn get_or_insert(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    region_id: RegionId,
) -> Result<i64, StoreError> {
    insert_missing(tx, organisation_id, region_id, &BTreeSet::from([monitor_id])).await?;
    let series_id = find_id(tx, organisation_id, monitor_id, region_id).await?;
    series_id.ok_or(StoreError::Conflict)
}

/// A series ID and the baseline values that incoming results are compared with.
#[derive(Debug)]
pub(super) struct SeriesInfo {
    pub(super) id: i64,
    pub(super) latency_limit: Option<Micros>,
    pub(super) certificate_expires_s: Option<i64>,
}

/// Returns each monitor's series in a region, creating any that are missing.
pub(super) async fn get_or_insert_many(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: BTreeSet<MonitorId>,
) -> Result<HashMap<MonitorId, SeriesInfo>, StoreError> {
    let mut series = load_existing(tx, organisation_id, region_id, &monitor_ids).await?;
    if series.len() < monitor_ids.len() {
        let missing_ids: BTreeSet<MonitorId> =
            monitor_ids.into_iter().filter(|id| !series.contains_key(id)).collect();
        insert_missing(tx, organisation_id, region_id, &missing_ids).await?;
        series.extend(load_existing(tx, organisation_id, region_id, &missing_ids).await?);
    }
    Ok(series)
}

async fn load_existing(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: &BTreeSet<MonitorId>,
) -> Result<HashMap<MonitorId, SeriesInfo>, StoreError> {
    let sql = bulk_select_sql!(tx, "id, limit_us, certificate_expires_s", bytes [], uuids ["monitor_id"],
        "FROM series s LEFT JOIN bands b ON b.series = s.id
        WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", in_list "$3");
    let ids: Vec<MonitorId> = monitor_ids.iter().copied().collect();
    let rows = fetch_bulk(tx, sql, params![organisation_id, region_id, ids]).await?;
    let to_entry = |(id, latency_limit, certificate_expires_s, monitor_id)| {
        (monitor_id, SeriesInfo { id, latency_limit, certificate_expires_s })
    };
    Ok(rows.into_iter().map(to_entry).collect())
}

async fn insert_missing(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: &BTreeSet<MonitorId>,
) -> Result<(), StoreError> {
    // Insert in ID order so that concurrent processes cannot deadlock.
    let sql = crate::with_rows_sql!(tx, "$2", [id uuid],
        "INSERT INTO series (organisation_id, monitor_id, region_id, compacted_at)
        SELECT $1, l.id, $3, $4 FROM listed l WHERE TRUE ORDER BY l.id ON CONFLICT DO NOTHING");
    let now = tx.now().await?;
    let rows =
        encode_json_rows(monitor_ids.iter().map(|id| json!({ "id": encode_json_uuid(*id) })));
    tx.execute(sql, params![organisation_id, rows, region_id, now]).await?;

    let insert_baselines = crate::in_list_sql!(tx, "INSERT INTO bands (series) SELECT id FROM series
        WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", uuids "$3",
        " ON CONFLICT DO NOTHING");
    let ids: Vec<MonitorId> = monitor_ids.iter().copied().collect();
    tx.execute(insert_baselines, params![organisation_id, region_id, ids]).await.map(drop)
}
