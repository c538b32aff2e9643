//! Marks outages that only go on, which [`super::due_for_evaluation`] then leaves out.

use super::read_row;
use crate::params;
use crate::{Row, StoreError, Tx, listed_id, rows_text};
use hyperverge_control_core::correlation::StateRow;
use hyperverge_control_core::evaluation::LastingOutage;
use hyperverge_control_core::failure_rate::RecentChecks;
use serde_json::json;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Stores until when time changes nothing about each of these locked monitors.
pub async fn set_unchanged(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitors: &[(Uuid, i64)],
) -> Result<(), StoreError> {
    if monitors.is_empty() {
        return Ok(());
    }
    let sql = crate::listed!(tx, "$2", [id uuid, until_at bigint],
        "UPDATE monitor_states SET unchanged_until = l.until_at FROM listed l
        WHERE organisation_id = $1 AND monitor_id = l.id AND unchanged_until <> l.until_at",
        hint "monitor_id IN (SELECT id FROM listed)");
    let rows =
        monitors.iter().map(|(id, until)| json!({ "id": listed_id(*id), "until_at": until }));
    tx.execute(sql, params![organisation_id, rows_text(rows)]).await.map(drop)
}

/// The outage in a row of `monitor_states`, if it is marked until after `now`.
pub(super) fn read(row: &Row, now: i64) -> Result<Option<LastingOutage>, StoreError> {
    let until = row.get("unchanged_until")?;
    if until <= now {
        return Ok(None);
    }
    let recent = match row.get::<Option<String>>("recent_checks")? {
        Some(_) => row.json("recent_checks")?,
        None => RecentChecks::default(),
    };
    Ok(Some(LastingOutage { until, recent }))
}

/// The rows of these monitors in one region.
pub async fn rows_in(
    tx: &mut Tx,
    organisation_id: Uuid,
    region_id: Uuid,
    monitor_ids: Vec<Uuid>,
) -> Result<BTreeMap<Uuid, StateRow>, StoreError> {
    let sql = crate::among!(tx, "SELECT * FROM region_states
        WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", uuids "$3", "");
    let read = |row: &Row| Ok((row.get("monitor_id")?, read_row(row)?));
    let rows = tx.fetch_as(sql, params![organisation_id, region_id, monitor_ids], read).await?;
    Ok(rows.into_iter().collect())
}
