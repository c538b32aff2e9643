//! Finds open incidents whose start time may still be corrected by late results.

use super::recoveries::{find_with_late_results, prioritise_recalculation};
use crate::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid, from_row, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::record::UncertainStart;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::wire::Outcome;
use serde_json::json;

/// Time allowed for a check to start after it is due.
const START_TOLERANCE: TimeDelta = TimeDelta::from_secs(2);

/// Returns the monitors' open incidents that start after unprocessed late results.
///
/// A start is certain, despite such results, if a failing region passed a check just before it.
pub async fn load_uncertain_starts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<Vec<UncertainStart>, StoreError> {
    // Late results are rare, and the query below is expensive even to plan.
    let monitor_ids = find_with_late_results(tx, organisation_id, monitor_ids.to_vec()).await?;
    if monitor_ids.is_empty() {
        return Ok(Vec::new());
    }

    let sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, subject_id text],
        "SELECT i.id AS incident_id, l.monitor_id,
            MIN(COALESCE(g.complete_through, a.assigned_at)) AS complete_through,
            EXISTS (SELECT 1 FROM page_intents p
                WHERE p.organisation_id = $1 AND p.incident_id = i.id AND +p.settled_at IS NULL
                    AND p.kind = 'opened' AND NOT p.quiet AND p.hold_reason IS NULL) AS is_alert_waiting
        FROM listed l CROSS JOIN outdated_records o CROSS JOIN incidents i
            CROSS JOIN region_states r CROSS JOIN assignments a CROSS JOIN agents g
        WHERE o.organisation_id = $1 AND o.monitor_id = l.monitor_id AND o.cause = 'late'
            AND i.organisation_id = $1 AND i.subject_kind = 'monitor' AND i.subject_id = l.subject_id
            AND i.resolved_at IS NULL AND i.track <> 'certificate' AND +i.started_at > o.from_at
            AND r.organisation_id = $1 AND r.monitor_id = l.monitor_id AND r.state = 'down'
            AND a.organisation_id = $1 AND a.monitor_id = l.monitor_id AND a.region_id = r.region_id
            AND a.ended_at IS NULL AND g.id = a.agent_id
        GROUP BY i.id, l.monitor_id
        HAVING COUNT((SELECT 1 FROM series s CROSS JOIN checks c
            WHERE s.organisation_id = $1 AND s.monitor_id = l.monitor_id AND s.region_id = r.region_id
                AND c.series = s.id AND c.outcome IN ($3, $4) AND c.due_us < i.started_at * 1000
                AND c.due_us >= (i.started_at - a.interval_ms - $5) * 1000 LIMIT 1)) = 0");

    let rows = monitor_ids
        .keys()
        .map(|id| json!({ "monitor_id": encode_json_uuid(*id), "subject_id": id }));
    let passed = i64::from(i32::from(Outcome::Ok));
    let degraded = i64::from(i32::from(Outcome::Degraded));
    let values =
        params![organisation_id, encode_json_rows(rows), passed, degraded, START_TOLERANCE];
    tx.fetch_as(sql, values, start_from_row).await
}

fn start_from_row(row: &Row) -> Result<UncertainStart, StoreError> {
    Ok(from_row!(row => UncertainStart {
        get: incident_id, monitor_id, is_alert_waiting, complete_through;
    }))
}

/// Recalculates the history of monitors that are about to alert first, if their start is uncertain.
pub async fn prioritise_uncertain_starts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<(), StoreError> {
    let starts = load_uncertain_starts(tx, organisation_id, monitor_ids).await?;
    if starts.is_empty() {
        return Ok(());
    }
    let monitor_ids = starts.iter().map(|start| start.monitor_id).collect();
    prioritise_recalculation(tx, organisation_id, monitor_ids).await
}
