//! Fast-path queries for results that only repeat an ongoing outage.

use super::{RegionStateKey, WRITE_BATCH_SIZE, upsert_region_states};
use crate::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid};
use crate::{bulk_select_sql, fetch_bulk, params};
use hyperverge_control_core::correlation::StateRow;
use hyperverge_control_core::evaluation::OngoingOutage;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use serde::Serialize;
use std::collections::BTreeSet;

#[derive(Serialize)]
struct RepeatedFailure {
    monitor: String,
    region: String,
    count: u32,
    slot: i64,
    newest: Option<Timestamp>,
    observed: Option<Timestamp>,
}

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
        repeated_failures.push(RepeatedFailure {
            monitor: encode_json_uuid(key.monitor_id),
            region: encode_json_uuid(key.region_id),
            count: failures,
            slot: latest_slot,
            newest: latest_check_at,
            observed: observed_at,
        });
    }

    for batch in repeated_failures.chunks(WRITE_BATCH_SIZE) {
        tx.execute(sql, params![organisation_id, encode_json_rows(batch.iter())]).await?;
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
    let recent_checks = row.json_or_report("recent_checks")?;
    Ok(Some(OngoingOutage { until: unchanged_until, recent_checks }))
}

/// Returns the ID and revision of each given monitor whose latest check in the region failed.
pub async fn find_failing_in_region(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeSet<(MonitorId, i64)>, StoreError> {
    let sql = bulk_select_sql!(tx, "revision", bytes [], uuids ["monitor_id"], "FROM region_states
        WHERE organisation_id = $1 AND region_id = $2 AND failures > 0 AND monitor_id ", in_list "$3");
    let rows: Vec<(i64, MonitorId)> =
        fetch_bulk(tx, sql, params![organisation_id, region_id, monitor_ids]).await?;
    Ok(rows.into_iter().map(|(revision, monitor_id)| (monitor_id, revision)).collect())
}
