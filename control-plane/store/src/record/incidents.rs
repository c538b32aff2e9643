//! Loads incidents and corrects them to match recalculated verdict history.

use super::ClaimedRecalculation;
use crate::history::{MonitorSpan, group_by_monitor, spans_to_json};
use crate::{
    Row, StoreError, Tx, encode_json_rows, encode_json_uuid, from_row, params, to_json_column,
};
use hyperverge_control_core::correlation::FAILURE_RATE;
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::CorrectedSpan;
use hyperverge_control_core::record::ExistingIncident;
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::BTreeMap;

/// Maximum number of incidents loaded per monitor in one recalculation step. A step has too few
/// checks to reach this limit.
const MAX_INCIDENTS: i64 = 10_000;

/// Returns the incidents that overlap the given spans, keyed by monitor ID.
///
/// An event with the verdict `unknown` and the scope `local` reports an unconfirmed outage.
pub async fn load_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    spans: &[MonitorSpan],
) -> Result<BTreeMap<MonitorId, Vec<ExistingIncident>>, StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, subject_id text, from_at bigint, until_at bigint],
        "SELECT * FROM (SELECT l.monitor_id, i.id, i.started_at, i.flaps, i.cause,
            ROW_NUMBER() OVER (PARTITION BY l.monitor_id ORDER BY i.id) AS place,
            COALESCE(i.recovered_at, i.resolved_at) AS ended_at,
            (SELECT MAX(e.at) FROM incident_events e
                WHERE e.organisation_id = i.organisation_id AND e.incident_id = i.id
                    AND (e.verdict = 'down' OR (e.verdict = 'unknown' AND e.scope = 'local'))
                    AND e.kind IN ('opened', 'widened')) AS last_down_at,
            (SELECT MIN(e.at) FROM incident_events e
                WHERE e.organisation_id = i.organisation_id AND e.incident_id = i.id
                    AND e.verdict = 'down' AND e.kind = 'paged'
                    AND (i.resolved_at IS NULL OR e.at < i.resolved_at)) AS notified_at,
            NOT EXISTS (SELECT 1 FROM incident_events e
                WHERE e.organisation_id = i.organisation_id AND e.incident_id = i.id
                    AND e.verdict <> 'up') AS is_local
        FROM listed l CROSS JOIN incidents i
        WHERE i.organisation_id = $1 AND i.subject_kind = 'monitor' AND i.subject_id = l.subject_id
            AND i.track <> 'certificate'
            AND COALESCE(i.resolved_at, l.from_at) >= l.from_at AND +i.started_at <= l.until_at) k
        WHERE place <= $3 ORDER BY place");
    let values = params![organisation_id, spans_to_json(spans), MAX_INCIDENTS];
    let parse_row = |row: &Row| {
        Ok(from_row!(row => ExistingIncident {
            get: id, started_at, ended_at, last_down_at, notified_at, flaps, is_local;
            .. is_rate: row.get::<Option<String>>("cause")?.as_deref() == Some(FAILURE_RATE),
        }))
    };
    group_by_monitor(&tx.fetch_all(sql, values).await?, parse_row)
}

/// Updates an incident's start and recovery times. Existing notifications are not changed.
pub async fn correct_incident(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: IncidentId,
    span: &CorrectedSpan,
    now: Timestamp,
) -> Result<(), StoreError> {
    const UPDATE_INCIDENT: &str =
        "UPDATE incidents SET started_at = $3, recovered_at = $4, summary = $5,
            last_event = last_event + $6, details = $7
        WHERE organisation_id = $1 AND id = $2";
    const INSERT_EVENT: &str =
        "INSERT INTO incident_events (organisation_id, incident_id, number, at,
            kind, verdict, scope, summary, evidence)
        SELECT organisation_id, id, last_event, $3, 'corrected', verdict, scope, $4,
            '{\"input\":{\"recorded\":true}}'
        FROM incidents WHERE organisation_id = $1 AND id = $2";

    let CorrectedSpan { started_at, recovered_at, summary, details, event } = span;
    let event_count = i64::from(event.is_some());
    let details = to_json_column("details", details)?;
    let values =
        params![organisation_id, id, *started_at, *recovered_at, summary, event_count, details];
    tx.execute(UPDATE_INCIDENT, values).await?;
    let Some(event) = event else { return Ok(()) };
    tx.execute(INSERT_EVENT, params![organisation_id, id, now, event]).await.map(drop)
}

/// Sets or clears the recovery time of a monitor's open incident, unless the monitor is down again.
pub async fn set_recovered_at(
    tx: &mut Tx,
    claim: &ClaimedRecalculation,
    recovered_at: Option<Timestamp>,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE monitor_states SET recovered_at = $3
        WHERE organisation_id = $1 AND monitor_id = $2 AND verdict <> 'down'";
    tx.execute(SQL, params![claim.organisation_id, claim.monitor_id, recovered_at]).await.map(drop)
}

/// Makes each monitor's flapping incident resolve by the given time, if it is waiting for longer.
pub async fn shorten_settling(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    deadlines: &BTreeMap<MonitorId, Timestamp>,
) -> Result<(), StoreError> {
    if deadlines.is_empty() {
        return Ok(());
    }

    let sql = crate::with_rows_sql!(tx, "$2", [id uuid, until_at bigint],
        "UPDATE monitor_states SET hold_until = l.until_at, unchanged_until = 0 FROM listed l
        WHERE organisation_id = $1 AND monitor_id = l.id AND +hold_until > l.until_at",
        hint "monitor_id IN (SELECT id FROM listed)");
    let rows =
        deadlines.iter().map(|(id, at)| json!({ "id": encode_json_uuid(*id), "until_at": at }));
    tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await.map(drop)
}
