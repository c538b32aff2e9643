//! Storage for series. A series contains the results of one monitor in one region.
//!
//! Result rows refer to their series and agent by numeric ID.

use super::{StoreError, Tx, gather, gathered, listed_id, rows_text};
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
pub async fn of_monitor(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    region: Option<&str>,
) -> Result<Vec<Series>, StoreError> {
    let mut found = of_monitors(tx, organisation_id, vec![monitor_id]).await?;
    found.retain(|series| region.is_none_or(|name| name.is_empty() || series.region == name));
    Ok(found)
}

/// Returns the series of the given monitors, ordered by region name.
pub async fn of_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<Series>, StoreError> {
    let sql = crate::among!(tx, "SELECT s.id, s.organisation_id, s.monitor_id, s.region_id, r.name AS region
        FROM series s CROSS JOIN regions r WHERE r.organisation_id = $1 AND r.id = s.region_id
            AND s.organisation_id = $1 AND s.monitor_id ", uuids "$2", " ORDER BY r.name");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?;
    rows.iter()
        .map(|row| {
            Ok(from_row!(row => Series { get: id, organisation_id, monitor_id, region_id, region; }))
        })
        .collect()
}

/// Returns the series ID for a monitor and region, if the series exists.
pub async fn find(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    region_id: RegionId,
) -> Result<Option<i64>, StoreError> {
    let found = known(tx, organisation_id, region_id, &BTreeSet::from([monitor_id])).await?;
    Ok(found.get(&monitor_id).map(|known| known.id))
}

/// Returns the series ID for a monitor and region, creating the series if necessary.
pub async fn find_or_add(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    region_id: RegionId,
) -> Result<i64, StoreError> {
    add(tx, organisation_id, region_id, &BTreeSet::from([monitor_id])).await?;
    let found = find(tx, organisation_id, monitor_id, region_id).await?;
    found.ok_or(StoreError::Conflict)
}

/// A series ID and the baseline values that incoming results are compared with.
#[derive(Debug)]
pub(super) struct KnownSeries {
    pub(super) id: i64,
    pub(super) limit_us: Option<Micros>,
    pub(super) certificate_expires_s: Option<i64>,
}

/// Returns each monitor's series in a region, creating any that are missing.
pub(super) async fn numbers(
    tx: &mut Tx,
    (organisation_id, region_id): (OrganisationId, RegionId),
    monitor_ids: BTreeSet<MonitorId>,
) -> Result<HashMap<MonitorId, KnownSeries>, StoreError> {
    let mut series = known(tx, organisation_id, region_id, &monitor_ids).await?;
    if series.len() < monitor_ids.len() {
        let missing: BTreeSet<MonitorId> =
            monitor_ids.into_iter().filter(|id| !series.contains_key(id)).collect();
        add(tx, organisation_id, region_id, &missing).await?;
        series.extend(known(tx, organisation_id, region_id, &missing).await?);
    }
    Ok(series)
}

async fn known(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: &BTreeSet<MonitorId>,
) -> Result<HashMap<MonitorId, KnownSeries>, StoreError> {
    let sql = gathered!(tx, "id, limit_us, certificate_expires_s", bytes [], uuids ["monitor_id"],
        "FROM series s LEFT JOIN bands b ON b.series = s.id
        WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", among "$3");
    let ids: Vec<MonitorId> = monitor_ids.iter().copied().collect();
    let rows = gather(tx, sql, params![organisation_id, region_id, ids]).await?;
    let read = |(id, limit_us, certificate_expires_s, monitor_id)| {
        (monitor_id, KnownSeries { id, limit_us, certificate_expires_s })
    };
    Ok(rows.into_iter().map(read).collect())
}

async fn add(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: &BTreeSet<MonitorId>,
) -> Result<(), StoreError> {
    // Insert in ID order so that concurrent processes cannot deadlock.
    let sql = crate::listed!(tx, "$2", [id uuid],
        "INSERT INTO series (organisation_id, monitor_id, region_id, compacted_at)
        SELECT $1, l.id, $3, $4 FROM listed l WHERE TRUE ORDER BY l.id ON CONFLICT DO NOTHING");
    let now = tx.now().await?;
    let rows = rows_text(monitor_ids.iter().map(|id| json!({ "id": listed_id(*id) })));
    tx.execute(sql, params![organisation_id, rows, region_id, now]).await?;

    let bands = crate::among!(tx, "INSERT INTO bands (series) SELECT id FROM series
        WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", uuids "$3",
        " ON CONFLICT DO NOTHING");
    let ids: Vec<MonitorId> = monitor_ids.iter().copied().collect();
    tx.execute(bands, params![organisation_id, region_id, ids]).await.map(drop)
}
