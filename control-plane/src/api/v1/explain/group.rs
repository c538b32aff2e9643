//! The group of an explained incident: its cause, and the incident whose notifications cover the
//! group.

use crate::api::v1::groups::MemberView;
use crate::api::v1::incidents::CauseView;
use crate::api::{Problem, Timestamp};
use crate::limits::GROUP_MEMBERS_IN_LIST;
use crate::store::Tx;
use crate::store::groups;
use crate::store::history::{self, Joined};
use crate::store::incidents::{self, Incident};
use hyperverge_control_core::explain::{Role, in_company};
use serde::Serialize;
use uuid::Uuid;

/// The group of the incident. Its members share a cause.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = ExplainedGroup)]
pub(super) struct GroupView {
    id: Uuid,
    cause: CauseView,
    /// The cause in one sentence.
    summary: String,
    /// `open` or `resolved`.
    state: &'static str,
    opened_at: Timestamp,
    resolved_at: Option<Timestamp>,
    /// `lead`: its notifications cover the group. `member`: people were notified of it with the
    /// group. `listed`: it depends on another monitor, and its own notification waits.
    role: &'static str,
    /// When the incident joined the group.
    joined_at: Timestamp,
    /// How people were notified of the incident, in words.
    told: String,
    /// The incident whose notifications cover the group.
    lead: LeadView,
    /// Whether people were notified of the group.
    paged: bool,
    member_count: u32,
    /// The number of members that are not resolved.
    unresolved_count: u32,
    /// The first 20 members, by the time of their first failure. `GET /incidents?group=` returns
    /// all.
    members: Vec<MemberView>,
}

impl GroupView {
    /// The name of the monitor, agent or region that the lead incident is about.
    pub(super) fn lead(&self) -> &str {
        &self.lead.name
    }
}

/// The incident whose notifications cover the group.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = ExplainedLead)]
struct LeadView {
    id: Uuid,
    /// The name of the monitor, agent or region that the incident is about.
    name: String,
}

/// The group of the incident at the time `at`.
pub(super) async fn group(
    tx: &mut Tx,
    organisation: Uuid,
    incident: &Incident,
    at: i64,
) -> Result<Option<GroupView>, Problem> {
    let joined = history::joins(tx, organisation, incident.id, at).await?.pop();
    let led = groups::led_by(tx, organisation, incident.id).await?;
    let led = led.filter(|led| led.opened_at <= at);
    let (group, role, joined_at) = match (led, joined) {
        (Some(led), joined) if joined.as_ref().is_none_or(|other| other.at <= led.opened_at) => {
            let since = led.opened_at;
            (led, Role::Lead, since)
        }
        (_, Some(joined)) if stays(&joined, incident, at) => {
            let Some(group) = groups::get(tx, organisation, joined.group).await? else {
                return Ok(None);
            };
            let role = if joined.suppressed { Role::Listed } else { Role::Member };
            (group, role, joined.at)
        }
        _ => return Ok(None),
    };
    let (id, lead) = (group.id, group.lead_incident_id);
    let size = groups::sizes(tx, organisation, vec![id]).await?.remove(&id).unwrap_or_default();
    let members = incidents::of_groups(tx, organisation, vec![id], GROUP_MEMBERS_IN_LIST).await?;
    let name = history::subject_name(tx, organisation, lead).await?.unwrap_or_default();
    Ok(Some(GroupView {
        id,
        summary: group.summary.clone(),
        state: group.state(),
        opened_at: Timestamp(group.opened_at),
        resolved_at: group.resolved_at.map(Timestamp),
        role: role.as_str(),
        joined_at: Timestamp(joined_at),
        told: in_company(role, &name, group.paged),
        lead: LeadView { id: lead, name },
        paged: group.paged,
        member_count: size.members,
        unresolved_count: size.failing,
        members: members.into_iter().map(MemberView::from).collect(),
        cause: group.cause.into(),
    }))
}

/// Whether the incident was still in the group that it joined last. The database has only the
/// present group. For an earlier time, a listed incident left when its own notification was
/// decided.
fn stays(joined: &Joined, incident: &Incident, at: i64) -> bool {
    let left = at == i64::MAX || joined.suppressed && joined.moved_on;
    incident.group_id == Some(joined.group) || !left
}
