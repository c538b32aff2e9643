//! Finds the monitors to evaluate although no result has arrived.

use crate::params;
use crate::store::{StoreError, Tx};
use hyperverge_control_core::evaluation::LONGEST_UNCHANGED_MS;
use std::ops::RangeInclusive;
use uuid::Uuid;

/// Monitors after the id `after`, up to `last`, whose verdict or incident may change only because time passes:
///
/// - a region is not steadily up
/// - the monitor is degraded or down, or its resolution waits because it flaps or was edited
/// - its failures are scattered
/// - its agent's newest report is not in `fresh`, because it is late or the clock was set back
/// - the verdict is unknown, but an agent that reports checks the monitor
///
/// A monitor that nobody checks is not included. The planner handles it when its last agent goes.
/// Neither is an outage that only goes on ([`super::set_unchanged`]), unless one of its agents is late.
pub async fn due_for_evaluation(
    tx: &mut Tx,
    organisation_id: Uuid,
    fresh: RangeInclusive<i64>,
    (after, last): (Uuid, Uuid),
    limit: i64,
) -> Result<Vec<Uuid>, StoreError> {
    // Without CROSS, SQLite would read every assignment. With EXISTS in the second part, so could PostgreSQL.
    const SQL: &str = "SELECT monitor_id FROM (SELECT m.monitor_id FROM monitor_states m
            WHERE m.organisation_id = $1 AND m.monitor_id > $4 AND m.monitor_id <= $8 AND CASE
                WHEN m.unchanged_until BETWEEN $6 AND $7 THEN FALSE
                WHEN m.verdict NOT IN ('up', 'unknown') OR m.hold_until IS NOT NULL OR m.is_watched
                    OR (m.verdict = 'up' AND m.scope IS NOT NULL) THEN TRUE
                WHEN EXISTS (SELECT 1 FROM region_states r
                    WHERE r.organisation_id = $1 AND r.monitor_id = m.monitor_id) THEN TRUE
                WHEN m.verdict = 'unknown' THEN 1 = (SELECT 1 FROM assignments a CROSS JOIN agents g
                    WHERE a.organisation_id = $1 AND a.monitor_id = m.monitor_id AND a.ended_at IS NULL
                        AND g.organisation_id = $1 AND g.id = a.agent_id
                        AND g.complete_through BETWEEN $2 AND $3 LIMIT 1)
                END
            ORDER BY m.monitor_id LIMIT $5) AS unsteady
        UNION SELECT a.monitor_id FROM agents g CROSS JOIN assignments a
            WHERE g.organisation_id = $1
                AND (g.complete_through IS NULL OR g.complete_through NOT BETWEEN $2 AND $3)
                AND a.organisation_id = $1 AND a.agent_id = g.id AND a.ended_at IS NULL
                AND a.monitor_id > $4 AND a.monitor_id <= $8
                AND (SELECT verdict FROM monitor_states m
                    WHERE m.organisation_id = g.organisation_id
                        AND m.monitor_id = a.monitor_id) <> 'unknown'
        ORDER BY 1 LIMIT $5";
    let (since, until) = fresh.into_inner();
    let now = tx.now().await?;
    let values =
        params![organisation_id, since, until, after, limit, now, now + LONGEST_UNCHANGED_MS, last];
    let rows = tx.fetch_all(SQL, values).await?;
    rows.iter().map(|row| row.get("monitor_id")).collect()
}

/// The id of the last of `count` monitors after the id `after`, unless there are fewer.
pub async fn nth_after(
    tx: &mut Tx,
    organisation_id: Uuid,
    after: Uuid,
    count: i64,
) -> Result<Option<Uuid>, StoreError> {
    const SQL: &str = "SELECT monitor_id FROM monitor_states
        WHERE organisation_id = $1 AND monitor_id > $2 ORDER BY monitor_id LIMIT 1 OFFSET $3";
    let row = tx.fetch_optional(SQL, params![organisation_id, after, count - 1]).await?;
    row.map(|row| row.get("monitor_id")).transpose()
}
