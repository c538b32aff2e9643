//! Endpoints for incidents and their timelines, comments and post-mortems.

mod acknowledge;
mod comments;
mod evidence;
mod flapping;
mod follow_ups;
mod get;
mod lanes;
mod list;
mod people;
mod post_mortem;
mod timeline;

use crate::{Api, Problem, Timestamp as ApiTimestamp};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{GroupId, OrganisationId};
use hyperverge_control_core::notification::NoticeRegion;
use hyperverge_control_core::paging::{Cause, AlertDeliveryStatus};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_store::groups::{self, StoredGroup};
use hyperverge_control_store::incidents::Incident;
use hyperverge_control_store::{Tx, alerts};
use people::People;
use std::collections::BTreeSet;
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

pub(super) fn subject(kind: SubjectKind, id: String, name: String) -> types::IncidentSubject {
    types::IncidentSubject { kind: kind.as_str().to_owned(), id, name }
}

pub(super) fn group_cause(cause: Cause) -> types::GroupCause {
    types::GroupCause { kind: cause.kind.as_str().to_owned(), value: cause.value }
}

fn group_reference(group: StoredGroup) -> types::GroupReference {
    types::GroupReference {
        id: group.id.as_uuid(),
        state: group.state().into(),
        cause: group_cause(group.cause),
        summary: group.summary,
    }
}

/// Converts incidents to API responses, loading the related users and groups.
async fn views(
    tx: &mut Tx,
    organisation: OrganisationId,
    incidents: Vec<Incident>,
) -> Result<Vec<types::Incident>, Problem> {
    let handlers = incidents.iter().filter_map(|incident| incident.acknowledged_by);
    let people = People::of(tx, organisation, handlers).await?;
    let named: BTreeSet<GroupId> =
        incidents.iter().filter_map(|incident| incident.group_id).collect();
    let groups = match named.is_empty() {
        true => Vec::new(),
        false => groups::get_many(tx, organisation, named.into_iter().collect()).await?,
    };
    let receptions =
        alerts::load_delivery_statuses(tx, organisation, incidents.iter().map(|it| it.id).collect()).await?;
    let mut flapping = flapping::of(tx, organisation, &incidents).await?;

    let view = |incident: Incident| {
        let mut of_channels = receptions.get(&incident.id).into_iter().flat_map(|it| it.values());
        let notified =
            incident.has_legacy_announcement() || of_channels.any(|it| *it == AlertDeliveryStatus::Accepted);
        let of_it = |group: &&StoredGroup| Some(group.id) == incident.group_id;
        let group = groups.iter().find(of_it).cloned().map(group_reference);
        let flapping = flapping.remove(&incident.id);
        types::Incident { flapping, ..incident_view(incident, &people, group, notified) }
    };
    Ok(incidents.into_iter().map(view).collect())
}

/// Converts an incident to an API response.
pub(super) async fn view(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: Incident,
) -> Result<types::Incident, Problem> {
    let mut views = views(tx, organisation, vec![incident]).await?;
    views.pop().ok_or_else(|| Problem::not_found("incident"))
}

fn incident_view(
    incident: Incident,
    people: &People,
    group: Option<types::GroupReference>,
    notified: bool,
) -> types::Incident {
    types::Incident {
        recovered_at: incident.ended_at().map(ApiTimestamp::from),
        end: incident.details.end.map(Into::into),
        id: incident.id.as_uuid(),
        state: incident.state.into(),
        verdict: incident.verdict.into(),
        scope: incident.scope.into(),
        severity: incident.severity.into(),
        subject: subject(incident.subject_kind, incident.subject_id, incident.subject_name),
        summary: incident.summary,
        regions: incident.regions.into_iter().map(region).collect(),
        started_at: ApiTimestamp::from(incident.started_at),
        opened_at: ApiTimestamp::from(incident.opened_at),
        resolved_at: incident.resolved_at.map(ApiTimestamp::from),
        acknowledged_at: incident.acknowledged_at.map(ApiTimestamp::from),
        acknowledged_by: incident
            .acknowledged_by
            .map(|id| types::Person { name: incident.acknowledged_as, ..people.person(id) }),
        cause: incident.cause,
        delivery_error: incident.details.delivery_error,
        group,
        paged: incident.paged && notified,
        notified,
        flapping: None,
        paths: Vec::new(),
    }
}

fn region(region: NoticeRegion) -> types::IncidentRegion {
    types::IncidentRegion {
        region: region.region,
        state: region.state,
        since: region.since.map(ApiTimestamp::from),
        reason: region.reason,
        message: region.message,
    }
}
