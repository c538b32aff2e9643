//! Endpoints for incidents and their timelines, comments and post-mortems.

mod acknowledge;
mod comments;
mod evidence;
mod flapping;
mod follow_ups;
mod get;
mod lanes;
mod list;
mod participants;
mod post_mortem;
mod timeline;

use crate::{Api, Problem, Timestamp as ApiTimestamp};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{GroupId, OrganisationId};
use hyperverge_control_core::notification::NoticeRegion;
use hyperverge_control_core::paging::{AlertDeliveryStatus, Cause};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_store::groups::{self, StoredGroup};
use hyperverge_control_store::incidents::Incident;
use hyperverge_control_store::{Tx, alerts, teams};
use participants::UserEmails;
use std::collections::{BTreeMap, BTreeSet};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list))
        .routes(routes!(get::get))
        .routes(routes!(timeline::timeline))
        .routes(routes!(lanes::lanes))
        .routes(routes!(evidence::evidence))
        .routes(routes!(acknowledge::acknowledge, acknowledge::unacknowledge))
        .routes(routes!(follow_ups::follow_ups))
        .routes(routes!(flapping::resolve))
        .routes(routes!(comments::comments, comments::comment))
        .routes(routes!(post_mortem::post_mortem))
}

pub(super) fn incident_subject(
    kind: SubjectKind,
    id: String,
    name: String,
) -> types::IncidentSubject {
    types::IncidentSubject { kind: kind.as_str().to_owned(), id, name }
}

pub(super) fn group_cause(cause: Cause) -> types::GroupCause {
    types::GroupCause { kind: cause.kind.as_str().to_owned(), value: cause.value }
}

/// Loads the groups that `incidents` belong to.
async fn load_group_references(
    tx: &mut Tx,
    organisation: OrganisationId,
    incidents: &[Incident],
) -> Result<BTreeMap<GroupId, types::GroupReference>, Problem> {
    let ids: BTreeSet<GroupId> =
        incidents.iter().filter_map(|incident| incident.group_id).collect();
    let ids = Vec::from_iter(ids);
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }

    let groups = groups::get_many(tx, organisation, ids.clone()).await?;
    let sizes = groups::load_sizes(tx, organisation, ids.clone()).await?;
    let notified_ids = alerts::find_notified_groups(tx, organisation, ids).await?;
    let to_reference = |group: StoredGroup| {
        let size = sizes.get(&group.id).copied().unwrap_or_default();
        types::GroupReference {
            id: group.id.as_uuid(),
            state: group.state().into(),
            cause: group_cause(group.cause),
            summary: group.summary,
            lead: group.lead_incident_id.as_uuid(),
            incident_count: size.members,
            unresolved_count: size.unresolved_count,
            acknowledged_count: size.acknowledged_count,
            notified: notified_ids.contains(&group.id),
            started_at: size.started_at.map(Into::into),
            ended_at: size.ended_at.filter(|_| size.unresolved_count == 0).map(Into::into),
        }
    };
    Ok(groups.into_iter().map(|group| (group.id, to_reference(group))).collect())
}

/// Converts incidents to API responses, loading the related users and groups.
async fn build_responses(
    tx: &mut Tx,
    organisation: OrganisationId,
    incidents: Vec<Incident>,
) -> Result<Vec<types::Incident>, Problem> {
    let acknowledger_ids = incidents.iter().filter_map(|incident| incident.acknowledged_by);
    let users = UserEmails::load(tx, organisation, acknowledger_ids).await?;
    let groups = load_group_references(tx, organisation, &incidents).await?;
    let delivery_states = alerts::load_delivery_statuses(
        tx,
        organisation,
        incidents.iter().map(|incident| incident.id).collect(),
    )
    .await?;
    let mut owners = teams::for_incidents(tx, organisation, &incidents).await?;
    let mut flapping_by_incident = flapping::load_statuses(tx, organisation, &incidents).await?;

    let to_response = |incident: Incident| {
        let best_status = delivery_states
            .get(&incident.id)
            .and_then(|by_channel| by_channel.values().max().copied());
        let was_notified = incident.has_legacy_announcement()
            || best_status == Some(AlertDeliveryStatus::Accepted);
        let undelivered = !was_notified
            && incident.resolved_at.is_none()
            && best_status == Some(AlertDeliveryStatus::Failed);
        let group = incident.group_id.and_then(|id| groups.get(&id)).map(|group| {
            // Deliveries expire before their incidents do.
            types::GroupReference { notified: group.notified || was_notified, ..group.clone() }
        });
        let flapping = flapping_by_incident.remove(&incident.id);
        let team = owners.remove(&incident.id);
        let view = incident_view(incident, &users, group, was_notified);
        types::Incident { flapping, team, undelivered, ..view }
    };
    Ok(incidents.into_iter().map(to_response).collect())
}

/// Converts an incident to an API response.
pub(super) async fn build_incident_response(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: Incident,
) -> Result<types::Incident, Problem> {
    let mut views = build_responses(tx, organisation, vec![incident]).await?;
    views.pop().ok_or_else(|| Problem::not_found("incident"))
}

fn incident_view(
    incident: Incident,
    users: &UserEmails,
    group: Option<types::GroupReference>,
    was_notified: bool,
) -> types::Incident {
    types::Incident {
        recovered_at: incident.ended_at().map(ApiTimestamp::from),
        end: incident.details.end.map(Into::into),
        id: incident.id.as_uuid(),
        state: incident.state.into(),
        verdict: incident.verdict.into(),
        scope: incident.scope.into(),
        severity: incident.severity.into(),
        subject: incident_subject(
            incident.subject_kind,
            incident.subject_id,
            incident.subject_name,
        ),
        summary: incident.summary,
        regions: incident.regions.into_iter().map(region_response).collect(),
        started_at: ApiTimestamp::from(incident.started_at),
        opened_at: ApiTimestamp::from(incident.opened_at),
        resolved_at: incident.resolved_at.map(ApiTimestamp::from),
        acknowledged_at: incident.acknowledged_at.map(ApiTimestamp::from),
        acknowledged_by: incident
            .acknowledged_by
            .map(|id| types::Person { name: incident.acknowledged_as, ..users.user_response(id) }),
        cause: incident.cause,
        delivery_error: incident.details.delivery_error,
        group,
        paged: incident.paged && was_notified,
        notified: was_notified,
        undelivered: false,
        flapping: None,
        team: None,
        paths: Vec::new(),
    }
}

fn region_response(region: NoticeRegion) -> types::IncidentRegion {
    types::IncidentRegion {
        region: region.region,
        state: region.state,
        since: region.since.map(ApiTimestamp::from),
        reason: region.reason,
        message: region.message,
    }
}
