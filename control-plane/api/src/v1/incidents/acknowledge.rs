//! `POST` and `DELETE /incidents/{id}/acknowledge`.

use super::build_incident_response;
use crate::caller::TeamEditor;
use crate::input::Id;
use crate::{Api, Problem, teams};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::incidents::{self, AlertMembers, Incident};
use hyperverge_control_store::{Tx, audit};

/// Acknowledges an incident, showing others that you are handling it and stopping reminders and
/// escalation. An existing acknowledgement is kept until it is removed. Acknowledging a group's
/// primary incident acknowledges the whole group. A resolved incident can only be acknowledged if
/// it is the primary incident of a group that is still open. A team editor only acknowledges their
/// teams' incidents in the group.
#[utoipa::path(post, path = "/incidents/{id}/acknowledge", tag = "incidents", operation_id = "acknowledge_incident",
    params(("id" = Uuid, Path, description = "The incident ID")),
    responses((status = 200, body = types::Incident), (status = 409, description = "The incident is already resolved")))]
pub(super) async fn acknowledge(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<IncidentId>,
) -> Result<Json<types::Incident>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let members = load_own_members(&mut tx, caller, id).await?;
    incidents::acknowledge(&mut tx, organisation, members, caller.actor, now).await?;
    let incident = load_unresolved_incident(&mut tx, organisation, id).await?;
    let audit_target = ("incident", id, incident.subject_name.as_str());
    audit::record_action(&mut tx, &caller, "acknowledged", audit_target).await?;
    let view = build_incident_response(&mut tx, organisation, incident).await?;
    tx.commit().await?;
    Ok(Json(view))
}

/// Removes the acknowledgement from an incident or, for a group's primary incident, from the whole
/// group. Reminders and escalation resume, and overdue steps run immediately.
#[utoipa::path(delete, path = "/incidents/{id}/acknowledge", tag = "incidents", operation_id = "unacknowledge_incident",
    params(("id" = Uuid, Path, description = "The incident ID")),
    responses((status = 200, body = types::Incident), (status = 409, description = "The incident is already resolved")))]
pub(super) async fn unacknowledge(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<IncidentId>,
) -> Result<Json<types::Incident>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let ids = load_own_members(&mut tx, caller, id).await?.ids;
    let is_changed =
        incidents::unacknowledge(&mut tx, organisation, ids, caller.actor, now).await?;
    let incident = load_unresolved_incident(&mut tx, organisation, id).await?;
    if is_changed {
        let audit_target = ("incident", id, incident.subject_name.as_str());
        audit::record_action(&mut tx, &caller, "unacknowledged", audit_target).await?;
    }
    let view = build_incident_response(&mut tx, organisation, incident).await?;
    tx.commit().await?;
    Ok(Json(view))
}

async fn load_own_members(
    tx: &mut Tx,
    caller: Caller,
    id: IncidentId,
) -> Result<AlertMembers, Problem> {
    let members = incidents::list_alert_members(tx, caller.organisation, id).await?;
    Ok(AlertMembers::new(id, &teams::select_own_incidents(tx, caller, members).await?))
}

/// Loads an incident, returning an error if it is resolved. As an exception, a group's primary
/// incident is accepted while any incident in the group is open.
async fn load_unresolved_incident(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: IncidentId,
) -> Result<Incident, Problem> {
    let incident = incidents::get(tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("incident"))?;
    if incident.state == IncidentState::Resolved
        && incidents::find_open_member(tx, organisation, id).await?.is_none()
    {
        return Err(Problem::conflict("the incident is already resolved"));
    }
    Ok(incident)
}
