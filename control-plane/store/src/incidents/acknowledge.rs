//! Acknowledges and unacknowledges incidents.
//!
//! An editor who acknowledges a group's primary incident acknowledges the whole group. A link in a
//! notification acknowledges only the members that belong to its channel.

use super::{Incident, incident_from_row, insert_user_event};
use crate::alerts::marks;
use crate::{StoreError, Tx, params};
use hyperverge_control_core::ids::{ActorId, IncidentId, OrganisationId};
use hyperverge_control_core::incident::Details;
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::paging::{InheritedAcknowledgement, ReconcileRequest};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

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
    pub id: ActorId,
    /// How the actor is shown in the timeline.
    pub description: &'a str,
    /// The name entered by an actor who has no account.
    pub name: Option<&'a str>,
}

/// Some or all of the incidents in an alert.
#[derive(Debug, Clone)]
pub struct AlertMembers {
    /// The incident that identifies the alert. It is only a member if it is also in `ids`.
    pub primary_incident_id: IncidentId,
    pub ids: Vec<IncidentId>,
}

impl AlertMembers {
    pub fn new(primary_incident_id: IncidentId, members: &[Incident]) -> Self {
        Self { primary_incident_id, ids: members.iter().map(|member| member.id).collect() }
    }
}

/// Returns the display name of a user or API token, for use in a timeline.
pub async fn describe_actor(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: ActorId,
) -> Result<String, StoreError> {
    const SQL: &str = "SELECT COALESCE(
        (SELECT email FROM users WHERE organisation_id = $1 AND id = $2),
        (SELECT 'token ' || name FROM api_tokens WHERE organisation_id = $1 AND id = $2),
        'somebody') AS name";
    let row = tx.fetch_optional(SQL, params![organisation_id, id]).await?;
    row.map_or_else(|| Ok(String::new()), |row| row.get("name"))
}

/// Returns the unresolved incidents that acknowledging `id` applies to. For a group's primary
/// incident, these are all members that users have been notified about.
pub async fn list_alert_members(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: IncidentId,
) -> Result<Vec<Incident>, StoreError> {
    const SQL: &str = concat!(
        "SELECT * FROM incidents WHERE organisation_id = $1 AND resolved_at IS NULL AND (id = $2 OR (",
        notified_members_condition!(),
        "))"
    );
    tx.fetch_as(SQL, params![organisation_id, id], incident_from_row).await
}

/// Returns an incident and, if it is a group's primary incident, the group's unresolved members.
pub async fn list_with_group(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: IncidentId,
) -> Result<Vec<Incident>, StoreError> {
    const SQL: &str = "SELECT * FROM incidents WHERE organisation_id = $1 AND id = $2
        UNION ALL SELECT * FROM incidents WHERE organisation_id = $1 AND id <> $2
            AND resolved_at IS NULL AND group_id IN (SELECT g.id FROM incident_groups g
                WHERE g.organisation_id = $1 AND g.lead_incident_id = $2 AND g.state = 'open')";
    tx.fetch_as(SQL, params![organisation_id, id], incident_from_row).await
}

/// Acknowledges incidents on behalf of a user. Returns `false` if none of them was open.
pub async fn acknowledge(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    members: AlertMembers,
    actor_id: ActorId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    let description = describe_actor(tx, organisation_id, actor_id).await?;
    let acknowledger = Acknowledger { id: actor_id, description: &description, name: None };
    acknowledge_as(tx, organisation_id, members, acknowledger, now).await
}

/// Acknowledges exactly the given incidents, and returns `false` if none of them was open.
///
/// Pending reminders are cancelled on the channels whose alert has no unacknowledged member left.
pub async fn acknowledge_as(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    members: AlertMembers,
    acknowledger: Acknowledger<'_>,
    now: Timestamp,
) -> Result<bool, StoreError> {
    const CANCEL_REMINDERS: &str = "UPDATE deliveries SET state = 'superseded', settled_at = $3
        WHERE organisation_id = $1 AND incident_id = $2 AND kind = 'reminder' AND state = 'pending'
            AND lease_until IS NULL
            AND NOT EXISTS (SELECT 1 FROM alert_members m CROSS JOIN incidents i
                WHERE m.organisation_id = $1 AND m.lead_id = $2 AND NOT m.is_ended
                    AND m.channel_id = deliveries.channel_id
                    AND i.organisation_id = $1 AND i.id = m.incident_id AND i.state = 'open')";
    let sql = crate::in_list_sql!(tx, "UPDATE incidents SET state = 'acknowledged', acknowledged_at = $3,
            acknowledged_by = $4, acknowledged_as = $5, last_event = last_event + 1
        WHERE organisation_id = $1 AND resolved_at IS NULL AND state = 'open' AND id ", uuids "$2",
        " RETURNING id");

    let name = acknowledger.name.map(str::to_owned);
    let values = params![organisation_id, members.ids, now, acknowledger.id, name];
    let rows = tx.fetch_all(sql, values).await?;

    let summary = format!("Acknowledged by {}", acknowledger.description);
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

    tx.execute(CANCEL_REMINDERS, params![organisation_id, members.primary_incident_id, now])
        .await?;
    Ok(!rows.is_empty())
}

/// Stores the acknowledgements that later members of an alert took over. The caller writes their
/// timeline events.
pub async fn inherit_acknowledgements(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    acknowledgements: &[InheritedAcknowledgement],
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE incidents SET state = 'acknowledged', acknowledged_at = $3,
            acknowledged_by = $4, acknowledged_as = $5
        WHERE organisation_id = $1 AND id = $2 AND state = 'open'";

    for InheritedAcknowledgement { incident_id, acknowledged_by, acknowledged_as, .. } in
        acknowledgements
    {
        let name = acknowledged_as.clone();
        tx.execute(SQL, params![organisation_id, *incident_id, now, *acknowledged_by, name])
            .await?;
    }
    Ok(())
}

/// Stores the details of later members that are exempt from their group's silence. The caller must
/// have locked the incidents, and writes their timeline events.
pub async fn exempt_from_silences(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    exemptions: &BTreeMap<IncidentId, Details>,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE incidents SET details = $3 WHERE organisation_id = $1 AND id = $2";
    for (id, details) in exemptions {
        tx.execute(SQL, params![organisation_id, *id, crate::to_json_column("details", details)?])
            .await?;
    }
    Ok(())
}

/// Removes the incidents' acknowledgements. Returns `false` if nothing was acknowledged.
///
/// Escalations and reminders that are due are sent the next time alerts are evaluated.
pub async fn unacknowledge(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: Vec<IncidentId>,
    actor_id: ActorId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    let sql = crate::in_list_sql!(tx,
        "UPDATE incidents SET state = 'open', acknowledged_at = NULL, acknowledged_by = NULL,
            acknowledged_as = NULL, last_event = last_event + 1
        WHERE organisation_id = $1 AND resolved_at IS NULL AND state = 'acknowledged'
            AND id ", uuids "$2", " RETURNING id");

    let ids: Vec<IncidentId> =
        tx.fetch_as(sql, params![organisation_id, ids], |row| row.get("id")).await?;

    let actor = describe_actor(tx, organisation_id, actor_id).await?;
    let summary = format!("Unacknowledged by {actor}");
    for id in &ids {
        insert_user_event(
            tx,
            organisation_id,
            *id,
            actor_id,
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
    tx.fetch_optional_as(SQL, params![organisation_id, primary_incident_id], incident_from_row)
        .await
}
