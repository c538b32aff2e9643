//! Reads and corrects the incidents that follow a record.

use super::Claimed;
use crate::store::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::correlation::FAILURE_RATE;
use hyperverge_control_core::incident::CorrectedSpan;
use hyperverge_control_core::record::KnownIncident;
use std::ops::Range;
use uuid::Uuid;

/// How many incidents of one step are read. A step has fewer checks than they would need.
const INCIDENTS: i64 = 10_000;

/// The incidents of a monitor that touch `range`.
pub async fn known_incidents(
    tx: &mut Tx,
    claimed: &Claimed,
    range: &Range<i64>,
) -> Result<Vec<KnownIncident>, StoreError> {
    const SQL: &str = "SELECT i.id, i.started_at, i.flaps, i.cause,
            COALESCE(i.recovered_at, i.resolved_at) AS ended_at,
            (SELECT MAX(e.at) FROM incident_events e
                WHERE e.organisation_id = i.organisation_id AND e.incident_id = i.id
                    AND e.verdict = 'down' AND e.kind IN ('opened', 'widened')) AS last_down_at,
            (SELECT MIN(e.at) FROM incident_events e
                WHERE e.organisation_id = i.organisation_id AND e.incident_id = i.id
                    AND e.verdict = 'down' AND e.kind = 'paged'
                    AND (i.resolved_at IS NULL OR e.at < i.resolved_at)) AS notified_at
        FROM incidents i
        WHERE i.organisation_id = $1 AND i.subject_kind = 'monitor' AND i.subject_id = $2
            AND i.track <> 'certificate'
            AND (i.resolved_at IS NULL OR i.resolved_at >= $3) AND i.started_at <= $4
        ORDER BY i.id LIMIT $5";
    let monitor = claimed.monitor_id.to_string();
    let values = params![claimed.organisation_id, monitor, range.start, range.end, INCIDENTS];
    let read = |row: &Row| {
        Ok(from_row!(row => KnownIncident {
            get: id, started_at, ended_at, last_down_at, notified_at, flaps;
            .. is_rate: row.get::<Option<String>>("cause")?.as_deref() == Some(FAILURE_RATE),
        }))
    };
    tx.fetch_all(SQL, values).await?.iter().map(read).collect()
}

/// Gives an incident another span. Notifications that were made stay as they are.
pub async fn correct(
    tx: &mut Tx,
    organisation_id: Uuid,
    id: Uuid,
    span: &CorrectedSpan,
    now: i64,
) -> Result<(), StoreError> {
    const INCIDENT: &str = "UPDATE incidents SET started_at = $3, recovered_at = $4, summary = $5,
            last_event = last_event + $6
        WHERE organisation_id = $1 AND id = $2";
    const EVENT: &str = "INSERT INTO incident_events (organisation_id, incident_id, number, at,
            kind, verdict, scope, summary, evidence)
        SELECT organisation_id, id, last_event, $3, 'corrected', verdict, scope, $4,
            '{\"input\":{\"recorded\":true}}'
        FROM incidents WHERE organisation_id = $1 AND id = $2";
    let CorrectedSpan { started_at, recovered_at, summary, event } = span;
    let events = i64::from(event.is_some());
    let values = params![organisation_id, id, *started_at, *recovered_at, summary, events];
    tx.execute(INCIDENT, values).await?;
    let Some(event) = event else { return Ok(()) };
    tx.execute(EVENT, params![organisation_id, id, now, event]).await.map(drop)
}

/// Stores when the outage of a monitor's open incident ended, unless it is down again.
pub async fn set_recovered(tx: &mut Tx, claimed: &Claimed, at: i64) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE monitor_states SET recovered_at = $3
        WHERE organisation_id = $1 AND monitor_id = $2 AND verdict <> 'down'";
    tx.execute(SQL, params![claimed.organisation_id, claimed.monitor_id, at]).await.map(drop)
}
