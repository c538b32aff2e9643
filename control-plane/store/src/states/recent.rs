//! The recent checks of monitors, for their failure rate. Lock a monitor to change them.

use crate::params;
use crate::{StoreError, Tx, json_text, listed_id, rows_text};
use hyperverge_control_core::failure_rate::RecentChecks;
use serde_json::json;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Those of these monitors that remember a failure.
pub async fn recent(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: &[Uuid],
) -> Result<BTreeMap<Uuid, RecentChecks>, StoreError> {
    let sql = crate::among!(tx, "SELECT monitor_id, recent_checks FROM monitor_states
        WHERE organisation_id = $1 AND recent_checks IS NOT NULL AND monitor_id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids.to_vec()]).await?;
    rows.iter().map(|row| Ok((row.get("monitor_id")?, row.json("recent_checks")?))).collect()
}

/// Writes the recent checks of locked monitors.
pub async fn set_recent(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitors: &[(Uuid, RecentChecks)],
) -> Result<(), StoreError> {
    let sql = crate::listed!(tx, "$2", [monitor_id uuid, recent_checks text, is_watched bigint],
        "UPDATE monitor_states SET recent_checks = l.recent_checks, is_watched = (l.is_watched = 1)
        FROM listed l WHERE monitor_states.organisation_id = $1
            AND monitor_states.monitor_id = l.monitor_id",
        hint "monitor_states.monitor_id IN (SELECT monitor_id FROM listed)");
    for some in monitors.chunks(super::ROWS) {
        let mut rows = Vec::with_capacity(some.len());
        for (monitor_id, recent) in some {
            let text = (*recent != RecentChecks::default()).then(|| json_text("recent", recent));
            rows.push(json!({
                "monitor_id": listed_id(*monitor_id),
                "recent_checks": text.transpose()?,
                "is_watched": i64::from(recent.is_watched()),
            }));
        }
        tx.execute(sql, params![organisation_id, rows_text(rows.into_iter())]).await?;
    }
    Ok(())
}
