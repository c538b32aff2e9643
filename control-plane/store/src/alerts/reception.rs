//! Determines whether users were notified of an incident.
//!
//! A notification counts only once the receiver has accepted it.

use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::ids::{ChannelId, GroupId, IncidentId, OrganisationId};
use hyperverge_control_core::paging::AlertDeliveryStatus;
use std::collections::{BTreeMap, BTreeSet};

/// SQL for the status of each message about an alert's member `m`: 0 if it failed, 1 if it is pending,
/// or 2 if it was accepted.
macro_rules! reception_sql {
    (status) => {
        "CASE WHEN m.event_number IS NULL OR COALESCE(s.state, d.state) = 'pending' THEN 1
            WHEN d.state = 'superseded' AND NOT d.outcome_unknown THEN 0
            WHEN COALESCE(s.state, d.state) IN ('dead', 'discarded') THEN 0
            ELSE 2 END"
    };
    (tables) => {
        "alert_members m
        LEFT JOIN deliveries d ON d.organisation_id = m.organisation_id AND d.incident_id = m.lead_id
            AND d.event_number >= m.event_number AND d.channel_id = m.channel_id
        LEFT JOIN deliveries s ON s.organisation_id = d.organisation_id AND s.id = d.summary_id"
    };
}
pub(crate) use reception_sql;

/// Returns delivery statuses, keyed by incident ID and then by channel ID.
///
/// If a notification was merged into a summary message, the summary's status is used. A delivery
/// that is no longer stored counts as accepted, because cleanup never deletes pending or
/// dead-lettered deliveries.
pub async fn load_delivery_statuses(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_ids: Vec<IncidentId>,
) -> Result<BTreeMap<IncidentId, BTreeMap<ChannelId, AlertDeliveryStatus>>, StoreError> {
    let sql = crate::in_list_sql!(tx, concat!("SELECT m.incident_id, m.channel_id, MAX(CAST(",
        reception_sql!(status), " AS BIGINT)) AS reception FROM ", reception_sql!(tables), "
        WHERE m.organisation_id = $1 AND m.incident_id "), uuids "$2", " GROUP BY m.incident_id, m.channel_id");

    let mut statuses: BTreeMap<IncidentId, BTreeMap<ChannelId, AlertDeliveryStatus>> =
        BTreeMap::new();
    if incident_ids.is_empty() {
        return Ok(statuses);
    }

    for row in &tx.fetch_all(sql, params![organisation_id, incident_ids]).await? {
        let status = match row.get::<i64>("reception")? {
            0 => AlertDeliveryStatus::Failed,
            1 => AlertDeliveryStatus::Pending,
            _ => AlertDeliveryStatus::Accepted,
        };
        statuses.entry(row.get("incident_id")?).or_default().insert(row.get("channel_id")?, status);
    }
    Ok(statuses)
}

/// Returns the groups in `group_ids` in which any incident has a delivered notification.
pub async fn find_notified_groups(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    group_ids: Vec<GroupId>,
) -> Result<BTreeSet<GroupId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT DISTINCT i.group_id FROM incidents i
        CROSS JOIN deliveries d
        LEFT JOIN deliveries s ON s.organisation_id = d.organisation_id AND s.id = d.summary_id
        WHERE i.organisation_id = $1 AND i.group_id ", uuids "$2", " AND d.organisation_id = $1
            AND d.incident_id = i.id AND COALESCE(s.state, d.state) = 'delivered'");
    let rows = tx.fetch_all(sql, params![organisation_id, group_ids]).await?;
    rows.iter().map(|row| row.get("group_id")).collect()
}

/// Returns the incidents in `incident_ids` that have deliveries, none of which was accepted.
pub async fn find_undelivered(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_ids: Vec<IncidentId>,
) -> Result<BTreeSet<IncidentId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT d.incident_id FROM deliveries d
        LEFT JOIN deliveries s ON s.organisation_id = d.organisation_id AND s.id = d.summary_id
        WHERE d.organisation_id = $1 AND d.incident_id ", uuids "$2", " GROUP BY d.incident_id
        HAVING COUNT(CASE WHEN d.state = 'delivered' OR (d.state = 'superseded' AND d.outcome_unknown
            AND COALESCE(s.state, 'delivered') = 'delivered') THEN 1 END) = 0");
    let rows = tx.fetch_all(sql, params![organisation_id, incident_ids]).await?;
    rows.iter().map(|row| row.get("incident_id")).collect()
}
