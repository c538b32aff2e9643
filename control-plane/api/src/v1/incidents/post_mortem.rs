//! `GET /incidents/{id}/post-mortem`.

use super::participants::UserEmails;
use crate::caller::Viewer;
use crate::input::Id;
use crate::{Api, Problem, limits};
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::header::CONTENT_TYPE;
use hyperverge_control_core::ids::{ChannelId, GroupId, IncidentId, OrganisationId};
use hyperverge_control_core::notification::explain_reason;
use hyperverge_control_core::post_mortem::{
    self, Comment, DeliveryRecord, Group, Member, PostMortemData, render,
};
use hyperverge_control_core::recovery::EndKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::history::{self, IncidentDelivery};
use hyperverge_control_store::incidents::{self, Event, Incident};
use hyperverge_control_store::{Tx, channels, comments, deliveries, groups, notices};
use std::collections::{BTreeMap, BTreeSet};

/// Returns a Markdown post-mortem containing the incident's summary, impact, timeline,
/// notifications and comments. The root cause and action items are left for you to fill in.
#[utoipa::path(get, path = "/incidents/{id}/post-mortem", tag = "incidents", operation_id = "get_incident_post_mortem",
    params(("id" = Uuid, Path, description = "The incident ID")),
    responses((status = 200, content_type = "text/markdown", body = String)))]
pub(super) async fn post_mortem(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<IncidentId>,
) -> Result<Response, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let incident = incidents::get(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("incident"))?;
    let data = load_post_mortem_data(&mut tx, organisation, incident).await?;
    let markdown = render(&data, now);
    Ok(([(CONTENT_TYPE, "text/markdown; charset=utf-8")], markdown).into_response())
}

async fn load_post_mortem_data(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: Incident,
) -> Result<PostMortemData, Problem> {
    let id = incident.id;
    let mut truncated_sections = Vec::new();
    let limit = limits::MAX_POST_MORTEM_EVENTS;
    let mut events = incidents::timeline(tx, organisation, id, 0, limit + 1).await?;
    if events.len() > usize::try_from(limit).unwrap_or(usize::MAX) {
        events.pop();
        truncated_sections.push("events");
    }

    let stored_comments =
        comments::list_page(tx, organisation, id, 0, limits::MAX_COMMENTS).await?;
    let deliveries =
        load_deliveries(tx, organisation, &incident, &events, &mut truncated_sections).await?;
    let authors = stored_comments.iter().map(|comment| comment.author_id);
    let acknowledged_by = incident.acknowledged_by;
    let users = UserEmails::load(tx, organisation, authors.chain(acknowledged_by)).await?;
    let target =
        notices::monitor_target(tx, organisation, incident.subject_kind, &incident.subject_id)
            .await?;
    let group = match incident.group_id {
        Some(group) => load_group(tx, organisation, group, &mut truncated_sections).await?,
        None => None,
    };
    let evidence = super::evidence::load_evidence(tx, organisation, &incident).await?.comparison();
    let flapping_by_incident =
        super::flapping::load_statuses(tx, organisation, std::slice::from_ref(&incident)).await?;

    Ok(PostMortemData {
        id: id.to_string(),
        subject: (incident.subject_kind.to_string(), incident.subject_name),
        target,
        state: incident.state.to_string(),
        verdict: incident.verdict.to_string(),
        scope: incident.scope.to_string(),
        severity: incident.severity.to_string(),
        cause: incident.cause.as_deref().map(|cause| explain_reason(cause).to_owned()),
        summary: incident.summary,
        started_at: incident.started_at,
        opened_at: incident.opened_at,
        resolved_at: incident.recovered_at.or(incident.resolved_at),
        has_recovered: incident.details.end.is_some_and(|end| end.kind == EndKind::Recovered),
        is_duration_estimated: incident.details.is_duration_estimated(),
        is_settling: flapping_by_incident
            .get(&id)
            .is_some_and(|status| status.resolves_at.is_some()),
        acknowledged: incident.acknowledged_at.map(|at| {
            let user_name = acknowledged_by.map(|id| users.display_name(id));
            (at, incident.acknowledged_as.clone().or(user_name).unwrap_or_default())
        }),
        events: events.into_iter().map(to_post_mortem_event).collect(),
        evidence,
        deliveries,
        comments: stored_comments
            .into_iter()
            .map(|comment| Comment {
                at: comment.created_at,
                author: users.display_name(comment.author_id),
                text: comment.text,
            })
            .collect(),
        group,
        truncated_sections,
    })
}

async fn load_group(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: GroupId,
    truncated_sections: &mut Vec<&'static str>,
) -> Result<Option<Group>, Problem> {
    let Some(group) = groups::get(tx, organisation, id).await? else { return Ok(None) };
    let max_members = limits::MAX_GROUP_MEMBERS;
    let mut members =
        incidents::list_earliest_in_groups(tx, organisation, vec![id], max_members + 1).await?;
    if members.len() > usize::try_from(max_members).unwrap_or(usize::MAX) {
        members.pop();
        truncated_sections.push("related incidents");
    }

    let to_member = |incident: Incident| Member {
        name: incident.subject_name,
        state: incident.state.to_string(),
        scope: incident.scope.to_string(),
        started_at: incident.started_at,
        resolved_at: incident.recovered_at.or(incident.resolved_at),
    };
    let members = members.into_iter().map(to_member).collect();
    Ok(Some(Group { summary: group.summary, members }))
}

fn to_post_mortem_event(event: Event) -> post_mortem::Event {
    post_mortem::Event {
        regions: event.evidence_at("/input/evaluation/regions").unwrap_or_default(),
        number: event.number,
        at: event.at,
        kind: event.kind,
        verdict: event.verdict.to_string(),
        scope: event.scope.to_string(),
        summary: event.summary,
    }
}

async fn load_deliveries(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: &Incident,
    events: &[Event],
    truncated_sections: &mut Vec<&'static str>,
) -> Result<Vec<DeliveryRecord>, Problem> {
    let resolved_at = incident.resolved_at;
    let entries =
        history::incident_deliveries(tx, organisation, incident.id, resolved_at, Timestamp::MAX)
            .await?;
    if entries.len() >= usize::try_from(deliveries::MAX_INCIDENT_DELIVERIES).unwrap_or(usize::MAX) {
        truncated_sections.push("notices");
    }

    let mut channel_names: BTreeMap<ChannelId, String> = BTreeMap::new();
    for id in entries.iter().map(|entry| entry.delivery.channel_id).collect::<BTreeSet<_>>() {
        let channel = channels::get(tx, organisation, id).await?;
        channel_names.extend(channel.map(|channel| (id, channel.name)));
    }

    let mut deliveries = Vec::with_capacity(entries.len());
    for IncidentDelivery { delivery, created_at, primary_incident_id, .. } in entries {
        let channel = channel_names.get(&delivery.channel_id).cloned();
        let mut channel = channel.unwrap_or_else(|| "a deleted channel".to_owned());
        if primary_incident_id.is_some() {
            channel.push_str(" (grouped alert)");
        }
        // Attribute a group notification to this incident's latest event at the time of the
        // notification.
        let latest_event =
            events.iter().rfind(|event| event.at <= created_at).map_or(0, |event| event.number);
        deliveries.push(DeliveryRecord {
            event_number: primary_incident_id
                .map_or(delivery.notice.event_number, |_| latest_event),
            kind: delivery.notice.kind.to_string(),
            channel,
            recipient: delivery.recipient,
            created_at,
            state: delivery.state.to_string(),
            settled_at: delivery.settled_at,
            error: delivery.last_error,
        });
    }
    Ok(deliveries)
}
