//! Fast-path queries for results that only repeat an ongoing outage.

use super::{Place, ROWS, put_rows, read_row};
use crate::params;
use crate::{Row, StoreError, Tx, listed_id, rows_text};
use hyperverge_control_core::correlation::StateRow;
use hyperverge_control_core::evaluation::OngoingOutage;
use hyperverge_control_core::failure_rate::RecentChecks;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// Applies `(key, old state, new state)` updates. If a failure has merely repeated, only the four
/// columns that changed are written.
pub async fn repeat_rows(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    rows: Vec<(Place, StateRow, StateRow)>,
) -> Result<(), StoreError> {
    let sql = crate::listed!(tx, "$2", [monitor uuid, region uuid, count bigint, slot bigint, newest bigint, observed bigint],
        "UPDATE region_states SET failures = l.count, newest_slot = l.slot, newest_at = l.newest, observed_at = l.observed
        FROM listed l WHERE organisation_id = $1 AND monitor_id = l.monitor AND region_id = l.region",
        hint "monitor_id IN (SELECT monitor FROM listed)");

    let (mut repeated, mut others) = (Vec::new(), Vec::new());
    for (place, before, after) in rows {
        let StateRow { failures, latest_slot: newest_slot, latest_check_at: newest_at, observed_at, .. } = after;
        if after != (StateRow { failures, latest_slot: newest_slot, latest_check_at: newest_at, observed_at, ..before }) {
            others.push((place, after));
            continue;
        }
        repeated.push(json!({
            "monitor": listed_id(place.monitor_id), "region": listed_id(place.region_id),
            "count": failures, "slot": newest_slot, "newest": newest_at, "observed": observed_at,
        }));
    }

    for some in repeated.chunks(ROWS) {
        tx.execute(sql, params![organisation_id, rows_text(some.iter().cloned())]).await?;
    }
    put_rows(tx, organisation_id, &others).await
}

/// Reads the ongoing outage from a `monitor_states` row, if the monitor is down and its
/// `unchanged_until` is after `now`.
pub(super) fn read(row: &Row, now: Timestamp) -> Result<Option<OngoingOutage>, StoreError> {
    let until = row.get("unchanged_until")?;
    if until <= now || row.get::<String>("verdict")? != "down" {
        return Ok(None);
    }
    let recent = match row.get::<Option<String>>("recent_checks")? {
        Some(_) => row.json("recent_checks")?,
        None => RecentChecks::default(),
    };
    Ok(Some(OngoingOutage { until, recent_checks: recent }))
}

/// Returns the given monitors' states in one region, keyed by monitor ID.
pub async fn rows_in(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, StateRow>, StoreError> {
    let sql = crate::among!(tx, "SELECT * FROM region_states
        WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", uuids "$3", "");
    let read = |row: &Row| Ok((row.get("monitor_id")?, read_row(row)?));
    let rows = tx.fetch_as(sql, params![organisation_id, region_id, monitor_ids], read).await?;
    Ok(rows.into_iter().collect())
}

/// Returns the ID and revision of each given monitor whose latest check in the region failed.
pub async fn failing_in(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeSet<(MonitorId, i64)>, StoreError> {
    let sql = crate::among!(tx, "SELECT monitor_id, revision FROM region_states
        WHERE organisation_id = $1 AND region_id = $2 AND failures > 0 AND monitor_id ", uuids "$3", "");
    let read = |row: &Row| Ok((row.get("monitor_id")?, row.get("revision")?));
    let rows = tx.fetch_as(sql, params![organisation_id, region_id, monitor_ids], read).await?;
    Ok(rows.into_iter().collect())
}
