//! Loads the assignment data that ingest needs.
//!
//! Ingest reads one assignment row per result, so the query selects as few columns as possible.

use crate::{StoreError, Tx, bulk_select_sql, fetch_bulk, params};
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::results::AssignedSlots;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use serde::Deserialize;
use std::collections::HashMap;

/// An agent's current or ended assignment.
#[derive(Debug, Clone)]
pub struct AgentAssignment {
    pub assigned_slots: AssignedSlots,
    /// Whether the agent has rejected a check. `None` once any check has succeeded or failed.
    pub has_rejected: Option<bool>,
    /// Whether the latest check was rejected since the agent last started, or `None` if it was not
    /// rejected.
    pub is_rejection_current: Option<bool>,
}

/// Returns all assignments of the given monitors in a region, keyed by agent ID.
pub async fn load_by_agent(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: Vec<MonitorId>,
) -> Result<HashMap<String, Vec<AgentAssignment>>, StoreError> {
    let mut assignments_by_agent: HashMap<String, Vec<AgentAssignment>> = HashMap::new();
    if monitor_ids.is_empty() {
        return Ok(assignments_by_agent);
    }

    let sql = bulk_select_sql!(tx, "agent_id, revision, first_slot, last_slot, anchor_ms, interval_ms, first_due_ms, refusal,
        CASE WHEN able_at IS NOT NULL THEN NULL WHEN has_refused THEN 1 ELSE 0 END", bytes [], uuids ["monitor_id"],
        "FROM assignments WHERE organisation_id = $1 AND region_id = $2 AND monitor_id ", in_list "$3");
    let mut rows: Vec<AssignmentRow> =
        fetch_bulk(tx, sql, params![organisation_id, region_id, monitor_ids]).await?;
    rows.sort_unstable_by_key(|row| (row.monitor_id, row.revision, row.first_slot));

    for row in rows {
        let AssignmentRow {
            monitor_id,
            revision,
            first_slot,
            last_slot,
            anchor,
            interval,
            first_due,
            ..
        } = row;
        let slots = Slots { anchor_ms: anchor, interval_ms: interval, first_due_ms: first_due };
        assignments_by_agent.entry(row.agent_id).or_default().push(AgentAssignment {
            assigned_slots: AssignedSlots { monitor_id, revision, first_slot, last_slot, slots },
            has_rejected: row.has_refused.map(|flag| flag == 1),
            is_rejection_current: row.refusal.map(|rejection| rejection == "current"),
        });
    }
    Ok(assignments_by_agent)
}

/// A row read by [`load_by_agent`]. The field order must match the query's column order.
#[derive(Deserialize)]
struct AssignmentRow {
    agent_id: String,
    revision: i64,
    first_slot: i64,
    last_slot: Option<i64>,
    #[serde(rename = "anchor_ms")]
    anchor: Timestamp,
    #[serde(rename = "interval_ms")]
    interval: TimeDelta,
    #[serde(rename = "first_due_ms")]
    first_due: Option<Timestamp>,
    refusal: Option<String>,
    has_refused: Option<u8>,
    monitor_id: MonitorId,
}
