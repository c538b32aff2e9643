//! Whether the control plane works, for the watchdog.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::watchdog::{LATE_MS, Pulse};
use uuid::Uuid;

/// Reads the state at `now`. The process checks its own outbox itself.
pub async fn read(tx: &mut Tx, now: i64) -> Result<Pulse, StoreError> {
    const SQL: &str = "SELECT
            (SELECT MAX(held_until) FROM leases
                WHERE organisation_id = $1 AND name = 'liveness') AS scheduled_until,
            (SELECT COUNT(*) FROM page_intents
                WHERE settled_at IS NULL AND due_at BETWEEN $2 - 86400000 AND $2 - $3) AS overdue,
            (SELECT MAX(COALESCE(complete_through, enrolled_at)) FROM agents a
                WHERE state = 'enrolled' AND EXISTS (SELECT 1 FROM assignments
                    WHERE organisation_id = a.organisation_id AND agent_id = a.id
                        AND ended_at IS NULL)) AS reported_through";
    let values = params![Uuid::nil(), now, LATE_MS];
    let Some(row) = tx.fetch_optional(SQL, values).await? else { return Ok(Pulse::default()) };
    let until: Option<i64> = row.get("scheduled_until")?;
    let through: Option<i64> = row.get("reported_through")?;
    Ok(Pulse {
        is_scheduled: until.is_some_and(|until| until > now),
        overdue: row.get("overdue")?,
        results_age_ms: through.map(|through| now - through),
        outbox_age_ms: 0,
    })
}
