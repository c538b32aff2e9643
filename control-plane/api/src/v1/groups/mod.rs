//! Endpoints for incident groups, which combine incidents with a common cause into a single
//! notification.

mod get;
mod list;

use super::incidents::{group_cause, incident_subject};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{GroupId, OrganisationId};
use hyperverge_control_core::paging::GroupState;
use hyperverge_control_store::groups::{self, GroupSize, StoredGroup};
use hyperverge_control_store::incidents::{self, Incident};
use hyperverge_control_store::{Tx, alerts};
use serde::Serialize;
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list::list)).routes(routes!(get::get))
}

/// A group of incidents that share a cause.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Group)]
struct GroupView {
    id: Uuid,
    cause: types::GroupCause,
    /// A one-sentence description of the cause.
    summary: String,
    /// `open` until every incident in the group has resolved, then `resolved`.
    state: GroupState,
    opened_at: ApiTimestamp,
    resolved_at: Option<ApiTimestamp>,
    /// The ID of the primary incident, which sends notifications on behalf of the group.
    lead: Uuid,
    /// Whether a notification for the group has been delivered.
    paged: bool,
    /// The number of incidents in the group.
    member_count: u32,
    /// The number of unresolved incidents in the group.
    unresolved_count: u32,
    /// The incidents in the group, ordered by first failure. Limited to 200, or to 20 in list
    /// responses. Use `GET /incidents?group=` to list every member.
    members: Vec<types::GroupMember>,
}

/// Converts groups to API responses, each listing up to `max_members` incidents.
async fn build_responses(
    tx: &mut Tx,
    organisation: OrganisationId,
    groups: Vec<StoredGroup>,
    max_members: i64,
) -> Result<Vec<GroupView>, Problem> {
    let ids: Vec<GroupId> = groups.iter().map(|group| group.id).collect();
    if ids.is_empty() {
        return Ok(Vec::new());
    }

    let sizes = groups::load_sizes(tx, organisation, ids.clone()).await?;
    let mut members: BTreeMap<GroupId, Vec<types::GroupMember>> = BTreeMap::new();
    for incident in incidents::list_earliest_in_groups(tx, organisation, ids, max_members).await? {
        if let Some(group) = incident.group_id {
            members.entry(group).or_default().push(to_group_member(incident));
        }
    }

    let lead_incident_ids = groups.iter().map(|group| group.lead_incident_id).collect();
    let undelivered_ids = alerts::find_undelivered(tx, organisation, lead_incident_ids).await?;
    let responses = groups.into_iter().map(|mut group| {
        group.paged &= !undelivered_ids.contains(&group.lead_incident_id);
        let size = sizes.get(&group.id).copied().unwrap_or_default();
        let members = members.remove(&group.id).unwrap_or_default();
        GroupView::new(group, size, members)
    });
    Ok(responses.collect())
}

impl GroupView {
    fn new(group: StoredGroup, size: GroupSize, members: Vec<types::GroupMember>) -> Self {
        Self {
            id: group.id.as_uuid(),
            state: group.state(),
            cause: group_cause(group.cause),
            summary: group.summary,
            opened_at: ApiTimestamp::from(group.opened_at),
            resolved_at: group.resolved_at.map(ApiTimestamp::from),
            lead: group.lead_incident_id.as_uuid(),
            paged: group.paged,
            member_count: size.members,
            unresolved_count: size.unresolved_count,
            members,
        }
    }
}

pub(super) fn to_group_member(incident: Incident) -> types::GroupMember {
    types::GroupMember {
        id: incident.id.as_uuid(),
        end: incident.details.end.map(Into::into),
        state: incident.state.into(),
        verdict: incident.verdict.into(),
        scope: incident.scope.into(),
        severity: incident.severity.into(),
        started_at: ApiTimestamp::from(incident.started_at),
        resolved_at: incident.resolved_at.map(ApiTimestamp::from),
        recovered_at: incident.recovered_at.or(incident.resolved_at).map(ApiTimestamp::from),
        subject: incident_subject(
            incident.subject_kind,
            incident.subject_id,
            incident.subject_name,
        ),
    }
}
