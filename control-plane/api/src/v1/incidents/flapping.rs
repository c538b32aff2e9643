//! Reports how long a flapping monitor must stay up before its incident resolves, and handles
//! `POST /incidents/{id}/resolve`, which skips that wait.

use super::build_incident_response;
use crate::caller::TeamEditor;
use crate::input::Id;
use crate::{Api, Problem, Timestamp as ApiTimestamp, teams};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_services::evaluation;
use hyperverge_control_store::incidents::{self, Incident};
use hyperverge_control_store::{StoreError, Tx, audit, monitors, states};
use hyperverge_protocol::monitor::Flap;
use std::collections::BTreeMap;

/// Resolves a flapping incident immediately, without waiting for the monitor to stay up for its
/// `settle` period. Checks must show that the monitor has recovered. The recovery time becomes the
/// incident's end time, and the incident's channels are notified.
#[utoipa::path(post, path = "/incidents/{id}/resolve", tag = "incidents", operation_id = "resolve_flapping_incident",
    params(("id" = Uuid, Path, description = "The incident ID")),
    responses((status = 200, body = types::Incident),
        (status = 409, description = "The incident is already resolved, is not flapping, or has not recovered")))]
pub(super) async fn resolve(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<IncidentId>,
) -> Result<Json<types::Incident>, Problem> {
    let organisation = caller.organisation;
    let not_found = || Problem::not_found("incident");
    let mut tx = api.shared.store.begin().await?;
    let incident = incidents::get(&mut tx, organisation, id).await?.ok_or_else(not_found)?;
    teams::authorise(&mut tx, caller, &incident).await?;
    if incident.resolved_at.is_some() {
        return Err(Problem::conflict("the incident is already resolved"));
    }

    let resolved_by = incidents::describe_actor(&mut tx, organisation, caller.actor).await?;
    let group_wait = api.shared.settings().correlator.group_wait();
    let summary =
        evaluation::resolve_flapping(&mut tx, organisation, &incident, &resolved_by, group_wait)
            .await?;
    let summary = summary.map_err(|error| Problem::conflict(error.to_string()))?;
    audit::record_action(&mut tx, &caller, "resolved", ("incident", id, &incident.subject_name))
        .await?;

    let incident = incidents::get(&mut tx, organisation, id).await?.ok_or_else(not_found)?;
    let view = build_incident_response(&mut tx, organisation, incident).await?;
    tx.commit().await?;

    summary.record_metrics(&api.shared.metrics);
    api.shared.wake_signals.correlator.notify_one();
    Ok(Json(view))
}

/// Loads the flapping status of each open, flapping incident, keyed by incident ID.
pub(super) async fn load_statuses(
    tx: &mut Tx,
    organisation: OrganisationId,
    incidents: &[Incident],
) -> Result<BTreeMap<IncidentId, types::Flapping>, StoreError> {
    let flapping_incidents =
        incidents.iter().filter(|incident| incident.flaps && incident.resolved_at.is_none());
    let ids: Vec<MonitorId> = flapping_incidents.clone().filter_map(Incident::monitor_id).collect();
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }

    let open_incidents = incidents::list_open_for_monitors(tx, organisation, &ids).await?;
    let states = states::load_verdicts(tx, organisation, ids.clone()).await?;
    let specs = monitors::latest_specs(tx, organisation, ids).await?;

    let flapping_status = |incident: &Incident| {
        let monitor_id = incident.monitor_id()?;
        let Flap { changes, within, settle } = specs.get(&monitor_id)?.policy.flap;
        let resolves_at = states.get(&monitor_id)?.settle_until.map(ApiTimestamp::from);
        // A warning incident is suspended while the same monitor has an open outage.
        let is_suspended = open_incidents
            .iter()
            .any(|other| other.subject_id == incident.subject_id && other.track > incident.track);
        (!is_suspended && (changes > 0 || resolves_at.is_some()))
            .then_some((incident.id, types::Flapping { changes, within, settle, resolves_at }))
    };
    Ok(flapping_incidents.filter_map(flapping_status).collect())
}
