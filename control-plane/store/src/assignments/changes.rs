//! Starts and ends assignments.

use super::Assignment;
use crate::params;
use crate::{StoreError, Tx, encode_json_rows, encode_json_uuid};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;

/// Assigns monitors to agents. If an ended assignment has the same first scheduled check
/// (`first_slot`), it is resumed instead of inserting a new row.
///
/// Returns [`StoreError::Conflict`] if a monitor is already assigned in the same region.
pub async fn assign(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    assignments: &[Assignment],
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2",
        [monitor_id uuid, region_id uuid, agent_id text, revision bigint, first_slot bigint,
         anchor_ms bigint, interval_ms bigint, assigned_at bigint, predecessor_through bigint,
         first_due_ms bigint, check_revision bigint, takeover_slot bigint, is_spread boolean],
        "INSERT INTO assignments (organisation_id, monitor_id, region_id, agent_id, revision,
            first_slot, anchor_ms, interval_ms, assigned_at, predecessor_through, first_due_ms,
            check_revision, takeover_slot, is_spread)
        SELECT $1, l.* FROM listed l WHERE TRUE
        ON CONFLICT (organisation_id, monitor_id, region_id, revision, agent_id, first_slot)
        DO UPDATE SET ended_at = NULL, last_slot = NULL, assigned_at = excluded.assigned_at,
            predecessor_through = excluded.predecessor_through, first_due_ms = excluded.first_due_ms,
            anchor_ms = excluded.anchor_ms, takeover_slot = excluded.takeover_slot, is_spread = excluded.is_spread
        WHERE assignments.ended_at IS NOT NULL");

    let rows = assignments.iter().map(|assignment| {
        json!({
            "monitor_id": encode_json_uuid(assignment.monitor_id),
            "region_id": encode_json_uuid(assignment.region_id),
            "agent_id": assignment.agent_id,
            "revision": assignment.revision,
            "first_slot": assignment.first_slot,
            "anchor_ms": assignment.anchor_ms,
            "interval_ms": assignment.interval_ms,
            "assigned_at": assignment.assigned_at,
            "predecessor_through": assignment.predecessor_through,
            "first_due_ms": assignment.first_due_ms,
            "check_revision": assignment.check_revision,
            "takeover_slot": assignment.takeover_slot,
            "is_spread": assignment.is_spread,
        })
    });

    let stored_count = tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await?;
    if stored_count == assignments.len() as u64 { Ok(()) } else { Err(StoreError::Conflict) }
}

/// Ends the given assignments and returns how many were ended. Each entry contains a monitor ID, a
/// region ID and the index of the last scheduled check.
pub async fn unassign(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    assignments: &[(MonitorId, RegionId, i64)],
    now: Timestamp,
) -> Result<u64, StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [monitor uuid, region uuid, slot bigint],
        "UPDATE assignments SET ended_at = $3, last_slot = l.slot FROM listed l
        WHERE organisation_id = $1 AND monitor_id = l.monitor AND region_id = l.region
            AND ended_at IS NULL",
        hint "monitor_id IN (SELECT monitor FROM listed)");

    let rows = assignments.iter().map(|(monitor, region, slot)| {
        json!({ "monitor": encode_json_uuid(*monitor), "region": encode_json_uuid(*region), "slot": slot })
    });
    tx.execute(sql, params![organisation_id, encode_json_rows(rows), now]).await
}
