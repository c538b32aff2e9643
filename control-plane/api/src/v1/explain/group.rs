//! Describes an incident's group, including the shared cause and the primary incident, which sends
//! notifications on the group's behalf.

use crate::limits::MAX_GROUP_MEMBERS_IN_LIST;
use crate::v1::groups::to_group_member;
use crate::v1::incidents::group_cause;
use crate::{Problem, Timestamp as ApiTimestamp};
use hyperverge_api_types as types;
use hyperverge_control_core::explain::{Role, membership_clause};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::history::{self, GroupMembership};
use hyperverge_control_store::incidents::{self, Incident};
use hyperverge_control_store::{Tx, alerts, groups};

/// Loads the group that `incident` belonged to at time `at`.
pub(super) async fn load_group_at(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: &Incident,
    at: Timestamp,
) -> Result<Option<types::ExplainedGroup>, Problem> {
    let latest_membership =
        history::load_memberships(tx, organisation, incident.id, at).await?.pop();
    let owned_group = groups::find_by_primary_incident(tx, organisation, incident.id).await?;
    let owned_group = owned_group.filter(|owned_group| owned_group.opened_at <= at);
    let (group, role, joined_at) = match (owned_group, latest_membership) {
        (Some(group), latest_membership)
            if latest_membership
                .as_ref()
                .is_none_or(|membership| membership.joined_at <= group.opened_at) =>
        {
            let opened_at = group.opened_at;
            (group, Role::Lead, opened_at)
        }
        (_, Some(membership)) if is_still_member(&membership, incident, at) => {
            let Some(group) = groups::get(tx, organisation, membership.group_id).await? else {
                return Ok(None);
            };
            let role = if membership.is_suppressed { Role::Listed } else { Role::Member };
            (group, role, membership.joined_at)
        }
        _ => return Ok(None),
    };

    let id = group.id;
    let lead_incident_id = group.lead_incident_id;
    let size =
        groups::load_sizes(tx, organisation, vec![id]).await?.remove(&id).unwrap_or_default();
    let members =
        incidents::list_earliest_in_groups(tx, organisation, vec![id], MAX_GROUP_MEMBERS_IN_LIST)
            .await?;
    let name = history::subject_name(tx, organisation, lead_incident_id).await?.unwrap_or_default();
    let was_notified = group.paged
        && alerts::find_undelivered(tx, organisation, vec![lead_incident_id]).await?.is_empty();

    Ok(Some(types::ExplainedGroup {
        id: id.as_uuid(),
        summary: group.summary.clone(),
        state: group.state().into(),
        opened_at: ApiTimestamp::from(group.opened_at),
        resolved_at: group.resolved_at.map(ApiTimestamp::from),
        role: role.into(),
        joined_at: ApiTimestamp::from(joined_at),
        told: membership_clause(role, &name, was_notified),
        lead: types::ExplainedLead { id: lead_incident_id.as_uuid(), name },
        paged: was_notified,
        member_count: size.members,
        unresolved_count: size.unresolved_count,
        members: members.into_iter().map(to_group_member).collect(),
        cause: group_cause(group.cause),
    }))
}

/// Returns `true` if, at time `at`, the incident was still in the group that it last joined.
///
/// Only current membership is stored. For earlier times, an incident whose notification was
/// suppressed is considered to have left the group once a later decision was made about that
/// notification.
fn is_still_member(membership: &GroupMembership, incident: &Incident, at: Timestamp) -> bool {
    let has_left =
        at == Timestamp::MAX || membership.is_suppressed && membership.has_later_decision;
    incident.group_id == Some(membership.group_id) || !has_left
}
