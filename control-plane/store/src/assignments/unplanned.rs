//! The planning queue: monitors that were created, changed or deleted since they were last planned.
//!
//! A monitor is enqueued in the transaction that changes it, and dequeued in the transaction that
//! writes the plan.

use crate::params;
use crate::{StoreError, Tx, encode_json_rows, encode_json_uuid};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;

/// A monitor waiting in the planning queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnplannedMonitor {
    pub monitor_id: MonitorId,
    /// The monitor's latest revision, even if the monitor has been deleted.
    pub revision: i64,
}

/// Adds `(monitor ID, latest revision)` pairs to the planning queue.
pub async fn enqueue_for_planning(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &[(MonitorId, i64)],
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [id uuid, revision bigint],
        "INSERT INTO unplanned_monitors (organisation_id, monitor_id, revision)
        SELECT $1, l.id, l.revision FROM listed l WHERE TRUE
        ON CONFLICT (organisation_id, monitor_id) DO UPDATE SET revision = excluded.revision");
    let rows = monitors
        .iter()
        .map(|(id, revision)| json!({ "id": encode_json_uuid(*id), "revision": revision }));
    tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await.map(drop)
}

/// Returns up to `limit` monitors from the planning queue, ordered by ID.
pub async fn list_unplanned(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    limit: i64,
) -> Result<Vec<UnplannedMonitor>, StoreError> {
    const SQL: &str = "SELECT monitor_id, revision FROM unplanned_monitors
        WHERE organisation_id = $1 ORDER BY monitor_id LIMIT $2";
    let rows = tx.fetch_all(SQL, params![organisation_id, limit]).await?;
    let parse_row = |row: &crate::Row| {
        Ok(UnplannedMonitor { monitor_id: row.get("monitor_id")?, revision: row.get("revision")? })
    };
    rows.iter().map(parse_row).collect()
}

/// Removes monitors from the planning queue, unless they have changed again.
///
/// Also erases the secrets of their earlier revisions, which are no longer assigned to any agent.
pub async fn remove_unplanned(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    planned_monitors: &[UnplannedMonitor],
) -> Result<(), StoreError> {
    let dequeue = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, revision bigint],
        "DELETE FROM unplanned_monitors WHERE organisation_id = $1
            AND (monitor_id, revision) IN (SELECT monitor_id, revision FROM listed)");
    let erase_secrets = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, revision bigint],
        "UPDATE monitor_revisions SET sealed_spec = NULL
        WHERE organisation_id = $1 AND monitor_id IN (SELECT monitor_id FROM listed WHERE revision > 1)
            AND sealed_spec IS NOT NULL
            AND revision < (SELECT l.revision FROM listed l
                WHERE l.monitor_id = monitor_revisions.monitor_id)
            AND NOT EXISTS (SELECT 1 FROM assignments a WHERE a.organisation_id = $1
                AND a.monitor_id = monitor_revisions.monitor_id
                AND a.revision = monitor_revisions.revision AND a.ended_at IS NULL)");

    if planned_monitors.is_empty() {
        return Ok(());
    }

    let rows = planned_monitors
        .iter()
        .map(|monitor| json!({ "monitor_id": encode_json_uuid(monitor.monitor_id), "revision": monitor.revision }));
    let values = params![organisation_id, encode_json_rows(rows)];
    tx.execute(erase_secrets, values.clone()).await?;
    tx.execute(dequeue, values).await.map(drop)
}

/// Returns `true` if the monitor changed after `since` and the change may not have reached all of
/// its agents yet.
pub async fn is_change_propagating(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    since: Timestamp,
) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT m.id FROM monitors m
        WHERE m.organisation_id = $1 AND m.id = $2 AND m.enabled AND m.updated_at > $3
            AND EXISTS (SELECT 1 FROM agents g WHERE g.organisation_id = $1
                AND g.session_id IS NOT NULL AND g.lost_at IS NULL)
            AND (EXISTS (SELECT 1 FROM unplanned_monitors u
                    WHERE u.organisation_id = $1 AND u.monitor_id = $2)
                OR EXISTS (SELECT 1 FROM assignments a
                    JOIN agents g ON g.organisation_id = $1 AND g.id = a.agent_id
                    JOIN assignment_sets s ON s.organisation_id = $1 AND s.agent_id = a.agent_id
                    WHERE a.organisation_id = $1 AND a.monitor_id = $2 AND a.ended_at IS NULL
                        AND g.session_id IS NOT NULL AND g.lost_at IS NULL
                        AND COALESCE(g.accepted_version, 0) < s.version))";
    Ok(tx.fetch_optional(SQL, params![organisation_id, monitor_id, since]).await?.is_some())
}
