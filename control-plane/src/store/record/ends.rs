//! Lets the notification of an incident's end wait until the record has its span.

use crate::params;
use crate::store::{StoreError, Tx};
use hyperverge_control_core::record::HOLD_MS;
use std::collections::BTreeSet;
use uuid::Uuid;

const HOLD_REASON: &str = "late results may change when it ended";

/// An incident that has just resolved.
#[derive(Debug, Clone, Copy)]
pub struct End {
    pub incident_id: Uuid,
    pub monitor_id: Uuid,
    /// It waits even without late results.
    pub is_uncertain: bool,
}

/// Delays the notifications of ends that are uncertain, or whose monitor has late results that are
/// not in its record yet. Puts those records first.
pub async fn hold_ends(
    tx: &mut Tx,
    organisation_id: Uuid,
    ends: &[End],
    now: i64,
) -> Result<(), StoreError> {
    if ends.is_empty() {
        return Ok(());
    }
    let first = crate::among!(tx, "UPDATE outdated_records SET due_at = 0
        WHERE organisation_id = $1 AND cause = 'late' AND monitor_id ", uuids "$2", " RETURNING monitor_id");
    // The delay is added, so that an opening keeps its group wait after the release.
    let hold = crate::among!(tx, "UPDATE page_intents SET hold_reason = $4,
            due_at = CASE WHEN due_at > $2 THEN due_at ELSE $2 END + $3
        WHERE organisation_id = $1 AND settled_at IS NULL AND incident_id ", uuids "$5", "");
    let monitors: Vec<Uuid> = ends.iter().map(|end| end.monitor_id).collect();
    let rows = tx.fetch_all(first, params![organisation_id, monitors]).await?;
    let late = rows.iter().map(|row| row.get::<Uuid>("monitor_id"));
    let late = late.collect::<Result<BTreeSet<Uuid>, _>>()?;
    let held = ends.iter().filter(|end| end.is_uncertain || late.contains(&end.monitor_id));
    let held: Vec<Uuid> = held.map(|end| end.incident_id).collect();
    if !held.is_empty() {
        tx.execute(hold, params![organisation_id, now, HOLD_MS, HOLD_REASON, held]).await?;
    }
    Ok(())
}

/// Ends the wait of [`hold_ends`] for these monitors. Returns how many notifications waited.
pub async fn release_ends(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: &[Uuid],
) -> Result<u64, StoreError> {
    if monitor_ids.is_empty() {
        return Ok(0);
    }
    let sql = crate::among!(tx, "UPDATE page_intents SET due_at = due_at - $2, hold_reason = NULL
        WHERE organisation_id = $1 AND settled_at IS NULL AND hold_reason = $3
            AND incident_id IN (SELECT id FROM incidents WHERE organisation_id = $1
                AND subject_kind = 'monitor' AND subject_id ", texts "$4", ")");
    let monitors: Vec<String> = monitor_ids.iter().map(Uuid::to_string).collect();
    tx.execute(sql, params![organisation_id, HOLD_MS, HOLD_REASON, monitors]).await
}
