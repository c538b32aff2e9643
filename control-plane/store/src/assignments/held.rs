//! Loads the assignment data that ingest needs.
//!
//! Ingest reads one assignment row per result, so the query selects as few columns as possible.

use crate::{StoreError, Tx, gather, gathered, params};
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::results::AssignedSlots;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use serde::Deserialize;
use std::collections::HashMap;

/// An agent's current or ended assignment.
#[derive(Debug, Clone)]
pub struct HeldAssignment {
    pub assigned: AssignedSlots,
    /// Whether the agent has rejected a check. `None` once any check has succeeded or failed.
    pub has_refused: Option<bool>,
    /// Whether the latest check was rejected since the agent last started, or `None` if it was not
    /// rejected.
    pub is_refusal_current: Option<bool>,
}

/// Returns all assignments of the given monitors in a region, keyed by agent ID.
pub async fn held_by(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: Vec<MonitorId>,
) -> Result<HashMap<String, Vec<HeldAssignment>>, StoreError> {
    let mut held: HashMap<String, Vec<HeldAssignment>> = HashMap::new();
    if monitor_ids.is_empty() {
        return Ok(held);
    }

    let sql = gathered!(tx, "agent_id, revision, first_slot, last_slot, anchor_ms, interval_ms, first_due_ms, refusal,
        CASE WHEN able_at IS NOT NULL THEN NULL WHEN has_refused THEN 1 ELSE 0 END", bytes [], uuids ["monitor_id"],
        "FROM assignments WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", among "$3");
    let mut rows: Vec<HeldRow> =
        gather(tx, sql, params![organisation_id, region_id, monitor_ids]).await?;
    rows.sort_unstable_by_key(|row| (row.monitor_id, row.revision, row.first_slot));

    for row in rows {
        let HeldRow {
            monitor_id,
            revision,
            first_slot,
            last_slot,
            anchor_ms,
            interval_ms,
            first_due_ms,
            ..
        } = row;
        let slots = Slots { anchor_ms, interval_ms, first_due_ms };
        held.entry(row.agent_id).or_default().push(HeldAssignment {
            assigned: AssignedSlots { monitor_id, revision, first_slot, last_slot, slots },
            has_refused: row.has_refused.map(|it| it == 1),
            is_refusal_current: row.refusal.map(|it| it == "current"),
        });
    }
    Ok(held)
}

/// A row read by [`load_by_agent`]. The field order must match the query's column order.
#[derive(Deserialize)]
struct HeldRow {
    agent_id: String,
    revision: i64,
    first_slot: i64,
    last_slot: Option<i64>,
    anchor_ms: Timestamp,
    interval_ms: TimeDelta,
    first_due_ms: Option<Timestamp>,
    refusal: Option<String>,
    has_refused: Option<u8>,
    monitor_id: MonitorId,
}
