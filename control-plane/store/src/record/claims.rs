//! Completes an organisation's claimed history recalculations.
//!
//! Each call handles either the requests created by an upgrade or regular requests, never both.

use crate::params;
use crate::{StoreError, Tx, encode_json_rows, encode_json_uuid};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::record::RecomputeRequest;
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::BTreeSet;

/// Locks the recalculation requests that haven't changed since they were claimed, and returns their
/// monitor IDs.
///
/// Requests being updated by another transaction are skipped, because waiting for them could
/// deadlock.
pub async fn lock_valid_claims(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    is_upgrade: bool,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeSet<MonitorId>, StoreError> {
    let sql = tx.for_update(
        "SELECT monitor_id FROM outdated_records WHERE organisation_id = $1 AND is_upgrade = $2
            AND is_claimed AND monitor_id IN (SELECT unhex(value) FROM json_each($3))",
        "SELECT monitor_id FROM outdated_records WHERE organisation_id = $1 AND is_upgrade = $2
            AND is_claimed AND monitor_id = ANY($3) FOR UPDATE SKIP LOCKED",
    );
    let rows = tx.fetch_all(sql, params![organisation_id, is_upgrade, monitor_ids]).await?;
    rows.iter().map(|row| row.get("monitor_id")).collect()
}

/// Releases claimed recalculation requests. Each request is updated with the remaining work and its
/// due time, or deleted if no work remains.
pub async fn finish_claims(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    is_upgrade: bool,
    remaining_work: &[(MonitorId, Option<(RecomputeRequest, Timestamp)>)],
) -> Result<(), StoreError> {
    let delete = crate::in_list_sql!(tx, "DELETE FROM outdated_records
        WHERE organisation_id = $1 AND is_upgrade = $2 AND monitor_id ", uuids "$3", "");
    let update = crate::with_rows_sql!(tx, "$3", [id uuid, cause text, from_at bigint, marked_at bigint, due_at bigint],
        "UPDATE outdated_records SET cause = l.cause, from_at = l.from_at, marked_at = l.marked_at,
            due_at = l.due_at, is_claimed = FALSE
        FROM listed l WHERE organisation_id = $1 AND is_upgrade = $2 AND monitor_id = l.id",
        hint "monitor_id IN (SELECT id FROM listed)");

    let mut completed_ids = Vec::new();
    let mut rows = Vec::new();
    for (id, remainder) in remaining_work {
        match remainder {
            None => completed_ids.push(*id),
            Some((request, due_at)) => rows.push(json!({
                "id": encode_json_uuid(*id), "cause": request.cause.as_str(), "from_at": request.from,
                "marked_at": request.marked_at, "due_at": due_at,
            })),
        }
    }

    tx.execute(delete, params![organisation_id, is_upgrade, completed_ids]).await?;
    tx.execute(update, params![organisation_id, is_upgrade, encode_json_rows(rows.into_iter())])
        .await
        .map(drop)
}
