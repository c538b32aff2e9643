//! Acknowledges and unacknowledges incidents.
//!
//! A group notification identifies only the group's primary incident, so acknowledging that
//! incident acknowledges the whole group.

use super::{Incident, incident_from_row, insert_user_event};
use crate::alerts::marks;
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::ids::{IncidentId, OrganisationId, UserId};
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::paging::ReconcileRequest;
use hyperverge_control_core::time::Timestamp;

/// SQL condition that matches a group's open incidents that users have been notified about. `$2` is
/// the ID of the group's primary incident.
macro_rules! notified_members_condition {
    () => {
        "resolved_at IS NULL AND (paged OR told_quietly) AND group_id IN (SELECT g.id
            FROM incident_groups g WHERE g.organisation_id = $1 AND g.lead_incident_id = $2
                AND g.state = 'open')"
    };
}

/// The actor who acknowledges an incident.
#[derive(Debug, Clone, Copy)]
pub struct Acknowledger<'a> {
    /// ID of the user, the API token, or the channel whose acknowledgement link was used.
    pub id: UserId,
    /// How the actor is shown in the timeline.
    pub description: &'a str,
    /// The name entered by an actor who has no account.
    pub name: Option<&'a str>,
}

/// Returns the display name of a user or API token, for use in a timeline.
pub async fn describe_actor(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: UserId,
) -> Result<String, StoreError> {
    const SQL: &str = "SELECT COALESCE(
        (SELECT email FROM users WHERE organisation_id = $1 AND id = $2),
        (SELECT 'token ' || name FROM api_tokens WHERE organisation_id = $1 AND id = $2),
        'somebody') AS name";
    let row = tx.fetch_optional(SQL, params![organisation_id, id]).await?;
    row.map_or_else(|| Ok(String::new()), |row| row.get("name"))
}

/// Acknowledges an incident on behalf of a user.
///
/// Returns `false` if the incident is resolved, is already acknowledged or does not exist.
pub async fn acknowledge(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: IncidentId,
    user_id: UserId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    let description = describe_actor(tx, organisation_id, user_id).await?;
    let acknowledger = Acknowledger { id: user_id, description: &description, name: None };
    acknowledge_as(tx, organisation_id, id, acknowledger, now).await
}

/// Like [`acknowledge`], but for any kind of actor. Pending reminders are cancelled.
pub async fn acknowledge_as(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: IncidentId,
    acknowledger: Acknowledger<'_>,
    now: Timestamp,
) -> Result<bool, StoreError> {
    const ACKNOWLEDGE: &str = concat!(
        "UPDATE incidents SET state = 'acknowledged', acknowledged_at = $3, acknowledged_by = $4,
            acknowledged_as = $5, last_event = last_event + 1
        WHERE organisation_id = $1 AND resolved_at IS NULL AND state = 'open' AND (id = $2 OR (",
        notified_members_condition!(),
        ")) RETURNING id"
    );
    const CANCEL_REMINDERS: &str = "UPDATE deliveries SET state = 'superseded', settled_at = $3
        WHERE organisation_id = $1 AND incident_id = $2 AND kind = 'reminder' AND state = 'pending'
            AND lease_until IS NULL";

    let values =
        params![organisation_id, id, now, acknowledger.id, acknowledger.name.map(str::to_owned)];
    let rows = tx.fetch_all(ACKNOWLEDGE, values).await?;

    let summary = format!("{} takes care of it", acknowledger.description);
    for row in &rows {
        insert_user_event(
            tx,
            organisation_id,
            row.get("id")?,
            acknowledger.id,
            "acknowledged",
            &summary,
            now,
        )
        .await?;
    }

    tx.execute(CANCEL_REMINDERS, params![organisation_id, id, now]).await?;
    Ok(!rows.is_empty())
}

/// Removes an incident's acknowledgement. For a group's primary incident, this applies to the whole
/// group. Returns `false` if nothing was acknowledged.
///
/// Escalations and reminders that are due are sent the next time alerts are evaluated.
pub async fn unacknowledge(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: IncidentId,
    user_id: UserId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    const SQL: &str = concat!(
        "UPDATE incidents SET state = 'open', acknowledged_at = NULL, acknowledged_by = NULL,
            acknowledged_as = NULL, last_event = last_event + 1
        WHERE organisation_id = $1 AND resolved_at IS NULL AND state = 'acknowledged'
            AND (id = $2 OR (",
        notified_members_condition!(),
        ")) RETURNING id"
    );

    let ids: Vec<IncidentId> =
        tx.fetch_as(SQL, params![organisation_id, id], |row| row.get("id")).await?;

    let actor = describe_actor(tx, organisation_id, user_id).await?;
    let summary = format!("{actor} undid the acknowledgement");
    for id in &ids {
        insert_user_event(
            tx,
            organisation_id,
            *id,
            user_id,
            EventKind::Unacknowledged.as_str(),
            summary.as_str(),
            now,
        )
        .await?;
    }

    let to_reconcile_request = |id: &IncidentId| ReconcileRequest {
        incident_id: *id,
        due_at: Timestamp::UNIX_EPOCH,
        announced_since: None,
    };
    marks::insert(tx, organisation_id, &Vec::from_iter(ids.iter().map(to_reconcile_request)))
        .await?;
    Ok(!ids.is_empty())
}

/// Returns an open incident from the group with the given primary incident, preferring
/// unacknowledged incidents.
pub async fn find_open_member(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    primary_incident_id: IncidentId,
) -> Result<Option<Incident>, StoreError> {
    const SQL: &str = concat!(
        "SELECT * FROM incidents WHERE organisation_id = $1 AND ",
        notified_members_condition!(),
        " ORDER BY state DESC, id LIMIT 1"
    );
    tx.fetch_optional(SQL, params![organisation_id, primary_incident_id])
        .await?
        .as_ref()
        .map(incident_from_row)
        .transpose()
}
