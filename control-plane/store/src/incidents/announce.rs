//! Applies the results of notification decisions to incidents.

use crate::params;
use crate::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid};
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::incident::{Announcement, Finding};
use hyperverge_control_core::paging::SeverityChange;
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::BTreeMap;

pub async fn record_announcements(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    announcements: &BTreeMap<IncidentId, Announcement>,
) -> Result<(), StoreError> {
    if announcements.is_empty() {
        return Ok(());
    }

    let sql = crate::with_rows_sql!(tx, "$2", [id uuid, made_at bigint, finding text, is_outage boolean],
        "UPDATE incidents SET announced_at = l.made_at, announced_as = l.finding,
            paged = incidents.paged OR l.is_outage
        FROM listed l WHERE incidents.organisation_id = $1 AND incidents.id = l.id",
        hint "incidents.id IN (SELECT id FROM listed)");
    let rows = announcements.iter().map(|(id, Announcement { at, finding })| {
        json!({ "id": encode_json_uuid(*id), "made_at": at, "finding": finding, "is_outage": *finding == Finding::Down })
    });
    tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await.map(drop)
}

/// Records that a low-priority notification was sent for these incidents, which keeps them at
/// warning level. Skips incidents that have already paged users.
pub async fn pin_as_warnings(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: Vec<IncidentId>,
) -> Result<(), StoreError> {
    if ids.is_empty() {
        return Ok(());
    }
    let sql = crate::in_list_sql!(tx, "UPDATE incidents SET told_quietly = TRUE
        WHERE organisation_id = $1 AND NOT paged AND id ", uuids "$2", "");
    tx.execute(sql, params![organisation_id, ids]).await.map(drop)
}

pub async fn update_severities(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &[SeverityChange],
    now: Timestamp,
) -> Result<(), StoreError> {
    const SET_SEVERITY: &str = "UPDATE incidents SET severity = $3
        WHERE organisation_id = $1 AND id = $2 AND resolved_at IS NULL";
    const REOPEN: &str =
        "UPDATE incidents SET state = 'open', announced_at = $3, acknowledged_at = NULL,
            acknowledged_by = NULL, acknowledged_as = NULL
        WHERE organisation_id = $1 AND id = $2 AND resolved_at IS NULL";

    for SeverityChange { incident_id, severity, needs_acknowledgement, .. } in changes {
        tx.execute(SET_SEVERITY, params![organisation_id, *incident_id, severity.as_str()]).await?;
        if *needs_acknowledgement {
            tx.execute(REOPEN, params![organisation_id, *incident_id, now]).await?;
        }
    }
    Ok(())
}

/// An incident's `(last event number, start time, recovery time)`, used to detect changes.
///
/// The event number alone isn't enough, because recalculating a monitor's history can change the
/// times without adding an event.
pub type IncidentVersion = (i64, Timestamp, Option<Timestamp>);

/// Returns the versions of the given incidents without locking them.
pub async fn load_versions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: Vec<IncidentId>,
) -> Result<BTreeMap<IncidentId, IncidentVersion>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, last_event, started_at, recovered_at FROM incidents
        WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation_id, ids]).await?;
    let parse_row = |row: &Row| {
        Ok((
            row.get("id")?,
            (row.get("last_event")?, row.get("started_at")?, row.get("recovered_at")?),
        ))
    };
    rows.iter().map(parse_row).collect()
}

/// Locks the given incidents until the transaction ends, and returns their latest event numbers.
pub async fn lock(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: Vec<IncidentId>,
) -> Result<BTreeMap<IncidentId, i64>, StoreError> {
    let select = crate::in_list_sql!(tx, "SELECT id, last_event FROM incidents WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let select_for_update = crate::in_list_sql!(tx, "SELECT id, last_event FROM incidents WHERE organisation_id = $1 AND id ",
        uuids "$2", " ORDER BY id FOR UPDATE");
    let sql = tx.for_update(select, select_for_update);
    let rows = tx.fetch_all(sql, params![organisation_id, ids]).await?;
    rows.iter().map(|row| Ok((row.get("id")?, row.get("last_event")?))).collect()
}
