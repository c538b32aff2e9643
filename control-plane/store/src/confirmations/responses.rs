//! Matches the results of confirmation checks to their requests, and closes confirmations that are
//! complete or expired.

use super::RoundOutcome;
use crate::{StoreError, Tx, encode_json_rows, encode_json_uuid, from_row, params};
use hyperverge_control_core::ids::{ConfirmationId, OrganisationId, RegionId};
use hyperverge_control_core::results::ConfirmationOrder;
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::BTreeMap;

/// The confirmation results received from one region.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RegionTally {
    /// Number of failed checks not yet recorded. Failures may arrive in any order.
    pub failures: u32,
    pub succeeded: bool,
}

/// Returns the confirmation requests in `confirmation_ids` that were issued to an agent and region,
/// keyed by ID.
pub async fn load_agent_orders(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    agent_id: &str,
    confirmation_ids: Vec<ConfirmationId>,
) -> Result<BTreeMap<ConfirmationId, ConfirmationOrder>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT b.id, b.monitor_id, b.revision, b.failures, b.asked_at
        FROM burst_orders o JOIN bursts b
            ON b.organisation_id = o.organisation_id AND b.id = o.burst_id
        WHERE o.organisation_id = $1 AND o.region_id = $2 AND o.agent_id = $3
            AND o.burst_id ", uuids "$4", "");
    let values = params![organisation_id, region_id, agent_id, confirmation_ids];
    let rows = tx.fetch_all(sql, values).await?;
    rows.iter()
        .map(|row| {
            let request = from_row!(row => ConfirmationOrder {
                get: monitor_id, revision, max_failures = "failures", requested_at = "asked_at";
            });
            Ok((row.get("id")?, request))
        })
        .collect()
}

/// Records check results, keyed by confirmation ID and then by region ID, and closes any
/// confirmations that are now complete.
///
/// Returns the number closed.
pub async fn record_results(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    tallies: &BTreeMap<ConfirmationId, BTreeMap<RegionId, RegionTally>>,
    now: Timestamp,
) -> Result<u64, StoreError> {
    let update_orders = crate::with_rows_sql!(tx, "$3",
        [id uuid, region uuid, failed bigint, succeeded boolean, needed bigint],
        "UPDATE burst_orders SET failures = failures + l.failed, sent_at = COALESCE(sent_at, $2),
            successes = CASE WHEN l.succeeded THEN 1 ELSE successes END,
            answered_at = CASE WHEN answered_at IS NULL AND (l.succeeded OR failures + l.failed >= l.needed)
                THEN $2 ELSE answered_at END
        FROM listed l WHERE organisation_id = $1 AND burst_id = l.id AND region_id = l.region",
        hint "burst_id IN (SELECT id FROM listed)");

    let ids: Vec<ConfirmationId> = tallies.keys().copied().collect();
    let select = crate::in_list_sql!(tx, "SELECT id, failures FROM bursts
        WHERE organisation_id = $1 AND id ", uuids "$2", " ORDER BY id");
    let select_for_update = crate::in_list_sql!(tx, "SELECT id, failures FROM bursts
        WHERE organisation_id = $1 AND id ", uuids "$2", " ORDER BY id FOR UPDATE");
    let sql = tx.for_update(select, select_for_update);
    let mut updates = Vec::new();
    for row in tx.fetch_all(sql, params![organisation_id, ids.clone()]).await? {
        let id: ConfirmationId = row.get("id")?;
        let required_failures: i64 = row.get("failures")?;
        for (region_id, tally) in tallies.get(&id).into_iter().flatten() {
            updates.push(json!({
                "id": encode_json_uuid(id),
                "region": encode_json_uuid(*region_id),
                "failed": tally.failures,
                "succeeded": tally.succeeded,
                "needed": required_failures,
            }));
        }
    }
    let values = params![organisation_id, now, encode_json_rows(updates.into_iter())];
    tx.execute(update_orders, values).await?;

    let close_completed_sql = crate::in_list_sql!(tx, "UPDATE bursts SET settled_at = $2, outcome = $3
        WHERE organisation_id = $1 AND settled_at IS NULL AND NOT EXISTS (
            SELECT 1 FROM burst_orders o WHERE o.organisation_id = bursts.organisation_id
                AND o.burst_id = bursts.id AND o.answered_at IS NULL)
            AND id ", uuids "$4", "");
    let values = params![organisation_id, now, RoundOutcome::Completed.as_str(), ids];
    tx.execute(close_completed_sql, values).await
}

/// Returns `true` if any unfinished confirmation has passed its deadline.
pub async fn any_expired(tx: &mut Tx, now: Timestamp) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT 1 AS n FROM bursts
        WHERE settled_at IS NULL AND expires_at <= $1 LIMIT 1";
    Ok(tx.fetch_optional(SQL, params![now]).await?.is_some())
}

/// Closes expired confirmations across all organisations, and returns the number closed.
pub async fn close_expired(tx: &mut Tx, now: Timestamp, limit: i64) -> Result<u64, StoreError> {
    const SELECT: &str = "SELECT organisation_id, id FROM bursts
        WHERE settled_at IS NULL AND expires_at <= $1 ORDER BY organisation_id, id LIMIT $2";
    // Skip locked confirmations, because the transaction that is recording their results will close
    // them.
    const SELECT_FOR_UPDATE: &str = "SELECT organisation_id, id FROM bursts
        WHERE settled_at IS NULL AND expires_at <= $1 ORDER BY organisation_id, id LIMIT $2
        FOR UPDATE SKIP LOCKED";
    const CLOSE_ROUND: &str = "UPDATE bursts SET settled_at = $3, outcome = $4
        WHERE organisation_id = $1 AND id = $2 AND settled_at IS NULL";

    let sql = tx.for_update(SELECT, SELECT_FOR_UPDATE);
    let mut closed_count = 0;
    for row in tx.fetch_all(sql, params![now, limit]).await? {
        let organisation_id: OrganisationId = row.get("organisation_id")?;
        let id: ConfirmationId = row.get("id")?;
        let values = params![organisation_id, id, now, RoundOutcome::Expired.as_str()];
        closed_count += tx.execute(CLOSE_ROUND, values).await?;
    }
    Ok(closed_count)
}
