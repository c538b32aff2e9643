//! Counts each monitor's incidents and alerts.

use crate::{Row, StoreError, Tx, from_row, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::ops::Range;

/// The incidents of one monitor that started in a period.
#[derive(Debug, Clone)]
pub struct IncidentCounts {
    pub monitor_id: MonitorId,
    pub incidents: i64,
    /// The number of incidents that triggered an alert.
    pub alerts: i64,
    /// Combined duration up to the end of the period.
    pub duration_ms: i64,
    pub last_started_at: Timestamp,
}

/// Returns the counts of each monitor with an incident that started in `period`.
pub async fn count_by_monitor(
    tx: &mut Tx,
    organisation: OrganisationId,
    period: Range<Timestamp>,
) -> Result<Vec<IncidentCounts>, StoreError> {
    // The expression in `GROUP BY` stops SQLite from reading the whole history in subject order.
    const SQL: &str = "SELECT subject_id || '' AS monitor_id, COUNT(*) AS incidents,
            COUNT(CASE WHEN announced_at IS NOT NULL OR paged OR told_quietly THEN 1 END) AS alerts,
            CAST(SUM(CASE WHEN COALESCE(recovered_at, resolved_at) < $3
                THEN COALESCE(recovered_at, resolved_at) ELSE $3 END - started_at) AS BIGINT)
                AS duration_ms,
            MAX(started_at) AS last_started_at
        FROM incidents WHERE organisation_id = $1 AND started_at >= $2 AND started_at < $3
            AND subject_kind || '' = 'monitor'
        GROUP BY subject_id || ''";
    let parse_row = |row: &Row| {
        Ok(from_row!(row => IncidentCounts {
            get: incidents, alerts, duration_ms, last_started_at;
            parse: monitor_id;
        }))
    };
    tx.fetch_as(SQL, params![organisation, period.start, period.end], parse_row).await
}
