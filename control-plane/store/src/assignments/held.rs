//! What ingest needs to know of an agent's assignments. It reads one row for each result, so the
//! query has only these columns.

use super::slots;
use crate::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::results::AssignedSlots;
use std::collections::HashMap;
use uuid::Uuid;

/// A current or ended assignment of one agent.
#[derive(Debug, Clone)]
pub struct HeldAssignment {
    pub assigned: AssignedSlots,
    /// Whether the agent has refused a check. `None` once a check has succeeded or failed.
    pub has_refused: Option<bool>,
    /// Whether the agent has refused the newest check since its last start. `None` without a refusal.
    pub is_refusal_current: Option<bool>,
}

/// Every assignment of these monitors in a region, by agent.
pub async fn held_by(
    tx: &mut Tx,
    organisation_id: Uuid,
    region_id: Uuid,
    monitor_ids: Vec<Uuid>,
) -> Result<HashMap<String, Vec<HeldAssignment>>, StoreError> {
    let mut held: HashMap<String, Vec<HeldAssignment>> = HashMap::new();
    if monitor_ids.is_empty() {
        return Ok(held);
    }
    let sql = crate::among!(tx, "SELECT agent_id, monitor_id, revision, first_slot, last_slot,
            anchor_ms, interval_ms, first_due_ms, refusal = 'current' AS is_refusal_current,
            CASE WHEN able_at IS NULL THEN has_refused END AS has_refused
        FROM assignments WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", uuids "$3",
        " ORDER BY monitor_id, revision, agent_id, first_slot");
    for row in tx.fetch_all(sql, params![organisation_id, region_id, monitor_ids]).await? {
        held.entry(row.get("agent_id")?).or_default().push(read(&row)?);
    }
    Ok(held)
}

fn read(row: &Row) -> Result<HeldAssignment, StoreError> {
    let assigned = from_row!(row => AssignedSlots {
        get: monitor_id, revision, first_slot, last_slot;
        .. slots: slots(row)?,
    });
    Ok(from_row!(row => HeldAssignment {
        get: has_refused, is_refusal_current;
        .. assigned: assigned,
    }))
}
