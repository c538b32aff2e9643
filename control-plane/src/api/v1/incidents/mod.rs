//! Incidents, with their timelines, comments and post-mortems.

mod acknowledge;
mod comments;
mod get;
mod lanes;
mod list;
mod people;
mod post_mortem;
mod timeline;

use crate::api::{Api, Problem, Timestamp};
use crate::store::Tx;
use crate::store::groups::{self, StoredGroup};
use crate::store::incidents::Incident;
use hyperverge_control_core::notification::NoticeRegion;
use hyperverge_control_core::paging::Cause;
use hyperverge_control_core::subject::SubjectKind;
use people::{People, PersonView};
use serde::Serialize;
use std::collections::BTreeSet;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list))
        .routes(routes!(get::get))
        .routes(routes!(timeline::timeline))
        .routes(routes!(lanes::lanes))
        .routes(routes!(acknowledge::acknowledge))
        .routes(routes!(comments::comments, comments::comment))
        .routes(routes!(post_mortem::post_mortem))
}

/// An incident.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Incident)]
pub(super) struct IncidentView {
    id: Uuid,
    /// `open`, `acknowledged` or `resolved`.
    state: &'static str,
    verdict: &'static str,
    /// `local`, `regional` or `global`.
    scope: &'static str,
    /// `critical`, `warning` or `info`.
    severity: &'static str,
    subject: SubjectView,
    /// The incident in one sentence.
    summary: String,
    /// The state in each region at the last change of the incident.
    regions: Vec<IncidentRegionView>,
    /// When the quorum was reached. Below the quorum, when the first region failed.
    started_at: Timestamp,
    /// When HyperVerge opened the incident.
    opened_at: Timestamp,
    resolved_at: Option<Timestamp>,
    acknowledged_at: Option<Timestamp>,
    acknowledged_by: Option<PersonView>,
    /// The reason that most regions give, as a code.
    cause: Option<String>,
    /// The group, if the incident shares a cause with others.
    group: Option<GroupRefView>,
    /// Whether people were notified that the incident began.
    paged: bool,
}

/// What an incident is about.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = IncidentSubject)]
pub(super) struct SubjectView {
    /// `monitor`, `agent`, `region`, `database` or `channel`.
    kind: &'static str,
    id: String,
    name: String,
}

impl SubjectView {
    pub(super) fn of(kind: SubjectKind, id: String, name: String) -> Self {
        Self { kind: kind.as_str(), id, name }
    }
}

/// The likeliest common cause of a group.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = GroupCause)]
pub(super) struct CauseView {
    /// `parent` (a monitor that the members depend on), `certificate`, `host`, `address`, `network`
    /// or `region`.
    kind: &'static str,
    value: String,
}

impl From<Cause> for CauseView {
    fn from(cause: Cause) -> Self {
        Self { kind: cause.kind.as_str(), value: cause.value }
    }
}

/// The group of an incident.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = GroupReference)]
struct GroupRefView {
    id: Uuid,
    cause: CauseView,
    /// The cause in one sentence.
    summary: String,
    /// `open` or `resolved`.
    state: &'static str,
}

impl From<StoredGroup> for GroupRefView {
    fn from(group: StoredGroup) -> Self {
        Self {
            id: group.id,
            state: group.state(),
            cause: group.cause.into(),
            summary: group.summary,
        }
    }
}

/// The state in one region.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = IncidentRegion)]
struct IncidentRegionView {
    region: String,
    state: String,
    since: Option<Timestamp>,
    reason: Option<String>,
    message: Option<String>,
}

/// Converts incidents to answers, with their people and groups.
async fn views(
    tx: &mut Tx,
    organisation: Uuid,
    incidents: Vec<Incident>,
) -> Result<Vec<IncidentView>, Problem> {
    let handlers = incidents.iter().filter_map(|incident| incident.acknowledged_by);
    let people = People::of(tx, organisation, handlers).await?;
    let named: BTreeSet<Uuid> = incidents.iter().filter_map(|incident| incident.group_id).collect();
    let groups = match named.is_empty() {
        true => Vec::new(),
        false => groups::some(tx, organisation, named.into_iter().collect()).await?,
    };
    let view = |incident: Incident| {
        let of_it = |group: &&StoredGroup| Some(group.id) == incident.group_id;
        let group = groups.iter().find(of_it).cloned().map(GroupRefView::from);
        IncidentView::new(incident, &people, group)
    };
    Ok(incidents.into_iter().map(view).collect())
}

/// Converts an incident to an answer.
pub(super) async fn view(
    tx: &mut Tx,
    organisation: Uuid,
    incident: Incident,
) -> Result<IncidentView, Problem> {
    let mut views = views(tx, organisation, vec![incident]).await?;
    views.pop().ok_or_else(|| Problem::not_found("incident"))
}

impl IncidentView {
    fn new(incident: Incident, people: &People, group: Option<GroupRefView>) -> Self {
        Self {
            id: incident.id,
            state: incident.state.as_str(),
            verdict: incident.verdict.as_str(),
            scope: incident.scope.as_str(),
            severity: incident.severity.as_str(),
            subject: SubjectView::of(
                incident.subject_kind,
                incident.subject_id,
                incident.subject_name,
            ),
            summary: incident.summary,
            regions: incident.regions.into_iter().map(IncidentRegionView::from).collect(),
            started_at: Timestamp(incident.started_at),
            opened_at: Timestamp(incident.opened_at),
            resolved_at: incident.resolved_at.map(Timestamp),
            acknowledged_at: incident.acknowledged_at.map(Timestamp),
            acknowledged_by: incident.acknowledged_by.map(|id| people.person(id)),
            cause: incident.cause,
            group,
            paged: incident.paged,
        }
    }
}

impl From<NoticeRegion> for IncidentRegionView {
    fn from(region: NoticeRegion) -> Self {
        Self {
            region: region.region,
            state: region.state,
            since: region.since_ms.map(Timestamp),
            reason: region.reason,
            message: region.message,
        }
    }
}
