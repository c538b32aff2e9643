//! Queues requests to reconcile an incident's alerts, which avoids polling all open incidents.
//!
//! Requests (rows of `alert_marks`) are immutable. Reconciliation deletes only the requests that it
//! read before loading the incident state, so a concurrently added request is never lost.

use crate::limits::MAX_GROUP_UPDATE_DELAY;
use crate::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid, states};
use crate::{from_row, params};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{GroupId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::paging::ReconcileRequest;
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use uuid::Uuid;

/// A [`ReconcileRequest`] paired with its row ID.
pub type StoredReconcileRequest = (Uuid, ReconcileRequest);

pub async fn insert(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    requests: &[ReconcileRequest],
) -> Result<(), StoreError> {
    if requests.is_empty() {
        return Ok(());
    }

    let sql = crate::with_rows_sql!(tx, "$3", [incident_id uuid, due_at bigint, announced_since bigint],
        "INSERT INTO alert_marks (organisation_id, incident_id, id, due_at, announced_since)
        SELECT $1, incident_id, $2, due_at, announced_since FROM listed");
    let rows = requests.iter().map(|ReconcileRequest { incident_id, due_at, announced_since }| {
        json!({ "incident_id": encode_json_uuid(*incident_id), "due_at": due_at, "announced_since": announced_since })
    });
    tx.execute(sql, params![organisation_id, clock::new_id::<Uuid>(), encode_json_rows(rows)])
        .await
        .map(drop)
}

/// Queues all open incidents to have their alerts re-evaluated. A single wildcard row represents
/// all of the incidents.
///
/// Call this after changing a channel, route, suppression or SLO.
pub async fn enqueue_open_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO alert_marks (organisation_id, incident_id, id, due_at)
        SELECT organisation_id, $2, $3, 0 FROM incidents
        WHERE organisation_id = $1 AND resolved_at IS NULL LIMIT 1";
    tx.execute(SQL, params![organisation_id, IncidentId::nil(), clock::new_id::<Uuid>()])
        .await
        .map(drop)
}

/// Queues an edited monitor's open incidents to have their alerts re-evaluated.
pub async fn enqueue_monitor_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO alert_marks (organisation_id, incident_id, id, due_at)
        SELECT organisation_id, id, $3, 0 FROM incidents
        WHERE organisation_id = $1 AND subject_kind = 'monitor' AND subject_id = $2 AND resolved_at IS NULL";
    tx.execute(SQL, params![organisation_id, monitor_id.to_string(), clock::new_id::<Uuid>()])
        .await
        .map(drop)
}

/// Expands the "all open incidents" rows from [`enqueue_open_incidents`] into individual requests
/// to re-evaluate alerts. Each incident group gets one request, as does each ungrouped incident.
pub async fn expand_wildcards(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<(), StoreError> {
    const DELETE_WILDCARDS: &str =
        "DELETE FROM alert_marks WHERE organisation_id = $1 AND incident_id = $2";
    const INSERT_PER_PRIMARY_INCIDENT: &str = "INSERT INTO alert_marks (organisation_id, incident_id, id, due_at)
        SELECT $1, lead_id, $2, 0 FROM (SELECT DISTINCT COALESCE(g.lead_incident_id, i.id) AS lead_id
            FROM incidents i
            LEFT JOIN incident_groups g ON g.organisation_id = i.organisation_id AND g.id = i.group_id
            WHERE i.organisation_id = $1 AND i.resolved_at IS NULL AND i.announced_at IS NOT NULL) AS leads";
    tx.execute(DELETE_WILDCARDS, params![organisation_id, IncidentId::nil()]).await?;
    tx.execute(INSERT_PER_PRIMARY_INCIDENT, params![organisation_id, clock::new_id::<Uuid>()])
        .await
        .map(drop)
}

/// Returns the incidents whose alerts need re-evaluating at `now`, as
/// `(organisation ID, incident ID)` pairs.
///
/// An incident is included if its queued request is due, or if an older release sent its
/// notifications. Scheduled requests, such as escalation steps, come first.
///
/// While a backlog of results is being ingested, incident groups that have already paged users are
/// postponed. This lets one pass handle more changes.
pub async fn list_due(
    tx: &mut Tx,
    now: Timestamp,
    limit: i64,
) -> Result<Vec<(OrganisationId, IncidentId)>, StoreError> {
    const SELECT_DUE_REQUESTS: &str = "SELECT organisation_id, incident_id FROM alert_marks m
        WHERE due_at <= $1 AND CASE WHEN announced_since BETWEEN $3 AND $1
            THEN (SELECT 1 FROM incidents i CROSS JOIN incident_groups g
                WHERE i.organisation_id = m.organisation_id AND i.id = m.incident_id
                    AND g.organisation_id = i.organisation_id AND g.id = i.group_id AND g.paged) IS NULL
            ELSE TRUE END
        ORDER BY due_at DESC LIMIT $2";
    const SELECT_LEGACY: &str = "SELECT organisation_id, id AS incident_id FROM incidents
        WHERE resolved_at IS NULL AND announced_at IS NULL AND (paged OR told_quietly) LIMIT $1";

    let defer_from = if states::is_catching_up(tx, now).await? {
        now - MAX_GROUP_UPDATE_DELAY
    } else {
        Timestamp::MAX
    };
    let mut rows = tx.fetch_all(SELECT_DUE_REQUESTS, params![now, limit, defer_from]).await?;
    rows.extend(tx.fetch_all(SELECT_LEGACY, params![limit]).await?);
    rows.iter().map(|row| Ok((row.get("organisation_id")?, row.get("incident_id")?))).collect()
}

/// Returns the queued reconciliation requests for the given incidents.
pub async fn list_for_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_ids: &[IncidentId],
) -> Result<Vec<StoredReconcileRequest>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM alert_marks WHERE organisation_id = $1 AND incident_id ", uuids "$2", "");
    tx.fetch_as(sql, params![organisation_id, incident_ids.to_vec()], request_from_row).await
}

/// Returns the reconciliation requests created by changes to incidents in the given groups.
pub async fn list_for_groups(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    group_ids: Vec<GroupId>,
) -> Result<Vec<StoredReconcileRequest>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT m.* FROM alert_marks m CROSS JOIN incidents i
        WHERE m.due_at = 0 AND m.organisation_id = $1 AND i.organisation_id = $1 AND i.id = m.incident_id
            AND i.group_id ", uuids "$2", "");
    tx.fetch_as(sql, params![organisation_id, group_ids], request_from_row).await
}

fn request_from_row(row: &Row) -> Result<StoredReconcileRequest, StoreError> {
    Ok((
        row.get("id")?,
        from_row!(row => ReconcileRequest { get: incident_id, due_at, announced_since; }),
    ))
}

pub async fn delete(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    requests: &[StoredReconcileRequest],
) -> Result<(), StoreError> {
    if requests.is_empty() {
        return Ok(());
    }

    let sql = crate::with_rows_sql!(tx, "$2", [incident uuid, mark uuid],
        "DELETE FROM alert_marks WHERE organisation_id = $1 AND incident_id IN (SELECT incident FROM listed)
            AND (incident_id, id) IN (SELECT incident, mark FROM listed)");
    let rows = requests.iter().map(
        |(id, request)| json!({ "incident": encode_json_uuid(request.incident_id), "mark": encode_json_uuid(*id) }),
    );
    tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await.map(drop)
}
