//! Fast-path queries for results that only repeat an ongoing outage.

use super::{RegionStateKey, WRITE_BATCH_SIZE, region_state_from_row, upsert_region_states};
use crate::params;
use crate::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid};
use hyperverge_control_core::correlation::StateRow;
use hyperverge_control_core::evaluation::OngoingOutage;
use hyperverge_control_core::failure_rate::RecentChecks;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// Applies `(key, old state, new state)` updates. If a failure has merely repeated, only the four
/// columns that changed are written.
pub async fn update_region_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    updates: Vec<(RegionStateKey, StateRow, StateRow)>,
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [monitor uuid, region uuid, count bigint, slot bigint, newest bigint, observed bigint],
        "UPDATE region_states SET failures = l.count, newest_slot = l.slot, newest_at = l.newest, observed_at = l.observed
        FROM listed l WHERE organisation_id = $1 AND monitor_id = l.monitor AND region_id = l.region",
        hint "monitor_id IN (SELECT monitor FROM listed)");

    let mut repeated_failures = Vec::new();
    let mut full_updates = Vec::new();
    for (key, old_state, new_state) in updates {
        let StateRow { failures, latest_slot, latest_check_at, observed_at, .. } = new_state;
        if new_state
            != (StateRow { failures, latest_slot, latest_check_at, observed_at, ..old_state })
        {
            full_updates.push((key, new_state));
            continue;
        }
        repeated_failures.push(json!({
            "monitor": encode_json_uuid(key.monitor_id), "region": encode_json_uuid(key.region_id),
            "count": failures, "slot": latest_slot, "newest": latest_check_at, "observed": observed_at,
        }));
    }

    for batch in repeated_failures.chunks(WRITE_BATCH_SIZE) {
        tx.execute(sql, params![organisation_id, encode_json_rows(batch.iter().cloned())]).await?;
    }
    upsert_region_states(tx, organisation_id, &full_updates).await
}

/// Reads the ongoing outage from a `monitor_states` row. Returns `None` if the monitor is not down,
/// or if it is due for re-evaluation.
pub(super) fn outage_from_row(
    row: &Row,
    now: Timestamp,
) -> Result<Option<OngoingOutage>, StoreError> {
    let unchanged_until = row.get("unchanged_until")?;
    if unchanged_until <= now || row.get::<String>("verdict")? != "down" {
        return Ok(None);
    }
    let recent_checks = match row.get::<Option<String>>("recent_checks")? {
        Some(_) => row.json("recent_checks")?,
        None => RecentChecks::default(),
    };
    Ok(Some(OngoingOutage { until: unchanged_until, recent_checks }))
}

/// Returns the given monitors' states in one region, keyed by monitor ID.
pub async fn load_states_in_region(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, StateRow>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM region_states
        WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", uuids "$3", "");
    let parse_row = |row: &Row| Ok((row.get("monitor_id")?, region_state_from_row(row)?));
    let rows =
        tx.fetch_as(sql, params![organisation_id, region_id, monitor_ids], parse_row).await?;
    Ok(rows.into_iter().collect())
}

/// Returns the ID and revision of each given monitor whose latest check in the region failed.
pub async fn find_failing_in_region(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeSet<(MonitorId, i64)>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT monitor_id, revision FROM region_states
        WHERE organisation_id = $1 AND region_id = $2 AND failures > 0 AND monitor_id ", uuids "$3", "");
    let parse_row = |row: &Row| Ok((row.get("monitor_id")?, row.get("revision")?));
    let rows =
        tx.fetch_as(sql, params![organisation_id, region_id, monitor_ids], parse_row).await?;
    Ok(rows.into_iter().collect())
}
