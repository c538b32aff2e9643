//! Counts each monitor's incidents and alerts.

use crate::alerts::reception_sql;
use crate::{Row, StoreError, Tx, from_row, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::ops::Range;

/// The incidents of one monitor that started in a period.
#[derive(Debug, Clone)]
pub struct IncidentCounts {
    pub monitor_id: MonitorId,
    pub incidents: i64,
    /// The number of incidents whose alert reached a channel.
    pub alerts: i64,
    /// How long any of them was ongoing, up to the end of the period.
    pub duration_ms: i64,
    pub last_started_at: Timestamp,
}

/// Returns the counts of each monitor with an incident that started in `period`.
pub async fn count_by_monitor(
    tx: &mut Tx,
    organisation: OrganisationId,
    period: Range<Timestamp>,
) -> Result<Vec<IncidentCounts>, StoreError> {
    // The expression for `monitor_id` stops SQLite from reading the whole history in subject order.
    // Older versions sent alerts without recording an announcement.
    const SQL: &str = concat!(
        "WITH spans AS (
            SELECT i.id, subject_id || '' AS monitor_id, started_at,
                CASE WHEN COALESCE(recovered_at, resolved_at) < $3
                    THEN COALESCE(recovered_at, resolved_at) ELSE $3 END AS ended_at,
                (announced_at IS NULL AND (paged OR told_quietly)) OR EXISTS (SELECT 1 FROM ",
        reception_sql!(tables),
        " WHERE m.organisation_id = $1 AND m.incident_id = i.id AND ",
        reception_sql!(status),
        " = 2) AS has_alerted
            FROM incidents i WHERE organisation_id = $1 AND started_at >= $2 AND started_at < $3
                AND subject_kind || '' = 'monitor'
        ), ordered AS (
            SELECT *, MAX(ended_at) OVER (PARTITION BY monitor_id ORDER BY started_at, id
                ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS covered_until FROM spans
        )
        SELECT monitor_id, COUNT(*) AS incidents, COUNT(CASE WHEN has_alerted THEN 1 END) AS alerts,
            CAST(SUM(CASE WHEN covered_until >= ended_at THEN 0
                WHEN covered_until > started_at THEN ended_at - covered_until
                ELSE ended_at - started_at END) AS BIGINT) AS duration_ms,
            MAX(started_at) AS last_started_at
        FROM ordered GROUP BY monitor_id"
    );
    let parse_row = |row: &Row| {
        Ok(from_row!(row => IncidentCounts {
            get: incidents, alerts, duration_ms, last_started_at;
            parse: monitor_id;
        }))
    };
    tx.fetch_as(SQL, params![organisation, period.start, period.end], parse_row).await
}
