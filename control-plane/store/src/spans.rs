//! Database support for OpenTelemetry: resource names and the trace context of incident events.

use super::incidents::EventKey;
use super::{StoreError, Tx, encode_json_rows, encode_json_uuid};
use crate::params;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use serde_json::json;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Stores the `traceparent` of each event.
pub async fn set_traceparents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    events: &[(EventKey, String)],
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [incident_id uuid, number bigint, traceparent text],
        "UPDATE incident_events SET traceparent = l.traceparent FROM listed l
        WHERE incident_events.organisation_id = $1 AND incident_events.incident_id = l.incident_id
            AND incident_events.number = l.number",
        hint "incident_events.incident_id IN (SELECT incident_id FROM listed)");
    let rows = events.iter().map(|(event, traceparent)| {
        let incident_id = encode_json_uuid(event.incident_id);
        json!({ "incident_id": incident_id, "number": event.number, "traceparent": traceparent })
    });
    tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await.map(drop)
}

/// Returns the `traceparent` of `event`, falling back to the closest earlier event that has one.
pub async fn find_traceparent(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    event: EventKey,
) -> Result<Option<String>, StoreError> {
    const SQL: &str = "SELECT traceparent FROM incident_events
        WHERE organisation_id = $1 AND incident_id = $2 AND number <= $3 AND traceparent IS NOT NULL
        ORDER BY number DESC LIMIT 1";
    let values = params![organisation_id, event.incident_id, event.number];
    tx.fetch_optional_as(SQL, values, |row| row.get("traceparent")).await
}

/// Returns the names of the given monitors and of all regions, keyed by ID.
pub async fn load_names(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<Uuid, String>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, name FROM monitors WHERE organisation_id = $1 AND id ",
        uuids "$2", " UNION ALL SELECT id, name FROM regions WHERE organisation_id = $1");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?;
    rows.iter().map(|row| Ok((row.get("id")?, row.get("name")?))).collect()
}
