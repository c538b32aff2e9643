//! Stores the alerts sent to each channel, as input to `hyperverge_control_core::paging::compare`.
//!
//! The `alert_members` table lists the incidents in each alert, and `deliveries` records whether
//! the alert was delivered.

mod destinations;
pub mod marks;
mod reception;

pub use destinations::{load_reached_recipients, record_channel_edit};
pub(crate) use reception::reception_sql;
pub use reception::{find_notified_groups, find_undelivered, load_delivery_statuses};

use super::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid, to_json_column};
use crate::{from_row, params};
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::paging::{AlertKey, AlertMembership, Outbox};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::BTreeMap;

/// Maximum number of rows written per statement.
const UPSERT_BATCH_SIZE: usize = 5_000;

/// Returns the alerts that each of the given incidents belongs to.
///
/// An alert can cover several incidents. Passing an open alert's primary incident also returns the
/// entries for its other incidents.
pub async fn load_members(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_ids: &[IncidentId],
) -> Result<Vec<AlertMembership>, StoreError> {
    let select_by_incident = crate::in_list_sql!(tx, "SELECT * FROM alert_members
        WHERE organisation_id = $1 AND incident_id ", uuids "$2", "");
    let select_by_primary_incident = crate::in_list_sql!(tx, "SELECT * FROM alert_members
        WHERE organisation_id = $1 AND NOT is_ended AND incident_id <> lead_id AND lead_id ", uuids "$2", "");

    let mut members = tx
        .fetch_as(
            select_by_incident,
            params![organisation_id, incident_ids.to_vec()],
            member_from_row,
        )
        .await?;
    members.extend(
        tx.fetch_as(
            select_by_primary_incident,
            params![organisation_id, incident_ids.to_vec()],
            member_from_row,
        )
        .await?,
    );
    Ok(members)
}

/// Inserts or replaces alert memberships.
pub async fn upsert_members(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    members: &[AlertMembership],
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2",
        [incident_id uuid, channel_id uuid, lead_id uuid, level text, event_number bigint, is_ended boolean],
        "INSERT INTO alert_members (organisation_id, incident_id, channel_id, lead_id, level, event_number, is_ended)
        SELECT $1, incident_id, channel_id, lead_id, level, event_number, is_ended FROM listed WHERE TRUE
        ON CONFLICT (organisation_id, incident_id, channel_id) DO UPDATE SET lead_id = excluded.lead_id,
            level = excluded.level, event_number = excluded.event_number, is_ended = excluded.is_ended");

    let to_json = |member: &AlertMembership| {
        Ok(json!({
            "incident_id": encode_json_uuid(member.incident_id),
            "channel_id": encode_json_uuid(member.key.channel_id),
            "lead_id": encode_json_uuid(member.key.lead),
            "level": to_json_column("level", &member.level)?,
            "event_number": member.event_number,
            "is_ended": member.is_ended,
        }))
    };

    for batch in members.chunks(UPSERT_BATCH_SIZE) {
        let rows: Vec<_> = batch.iter().map(to_json).collect::<Result<_, StoreError>>()?;
        tx.execute(sql, params![organisation_id, encode_json_rows(rows.into_iter())]).await?;
    }
    Ok(())
}

/// Summarises the deliveries of the given alerts. Alerts are selected by the ID of their primary
/// incident.
///
/// Acknowledging an incident cancels its reminders. These reminders are left out, so that they
/// become due again if the acknowledgement is undone.
pub async fn load_outboxes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    primary_incident_ids: Vec<IncidentId>,
) -> Result<BTreeMap<AlertKey, Outbox>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT incident_id, channel_id,
            COALESCE(MAX(CASE WHEN kind <> 'reminder' OR state <> 'superseded' OR outcome_unknown
                OR summary_id IS NOT NULL THEN created_at END), MIN(created_at)) AS at,
            MIN(event_number) AS first_event, MIN(created_at) AS first_at,
            MAX(CASE WHEN kind = 'resolved' THEN created_at END) AS ended_at,
            MAX(CASE WHEN kind = 'resolved' THEN event_number END) AS end_event,
            COUNT(CASE WHEN state = 'pending' THEN 1 END) AS pending
        FROM deliveries WHERE organisation_id = $1 AND incident_id ", uuids "$2",
        " GROUP BY incident_id, channel_id");

    let mut outboxes = BTreeMap::new();
    for row in &tx.fetch_all(sql, params![organisation_id, primary_incident_ids]).await? {
        let is_resolved = row.get::<Option<Timestamp>>("ended_at")? == Some(row.get("at")?);
        let outbox = from_row!(row => Outbox {
            get: at, first_event, first_at;
            .. end_event: row.get::<Option<i64>>("end_event")?.filter(|_| is_resolved),
            is_pending: row.get::<i64>("pending")? > 0,
        });
        outboxes.insert(
            AlertKey { lead: row.get("incident_id")?, channel_id: row.get("channel_id")? },
            outbox,
        );
    }
    Ok(outboxes)
}

fn member_from_row(row: &Row) -> Result<AlertMembership, StoreError> {
    Ok(from_row!(row => AlertMembership {
        get: incident_id, event_number, is_ended;
        json: level;
        .. key: AlertKey { lead: row.get("lead_id")?, channel_id: row.get("channel_id")? },
    }))
}
