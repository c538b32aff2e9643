//! `GET /incidents/{id}/explain`.

use super::group::load_group_at;
use super::notifications::find_pending_notification;
use super::views;
use crate::caller::Viewer;
use crate::from_stored::FromStored;
use crate::input::Id;
use crate::v1::incidents::build_incident_response;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::{Evaluation, RegionState};
use hyperverge_control_core::explain::{
    HeadlineInput, NoticeStatus, StoredDecision, incident_headline, replay_decision,
};
use hyperverge_control_core::ids::{ChannelId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::confirmations::{self, ConfirmationHistory};
use hyperverge_control_store::history::{
    self, Check, IncidentDelivery, MonitorSpan, StoredNotificationRequest, announces_opening,
};
use hyperverge_control_store::incidents::{self, Event, Incident};
use hyperverge_control_store::{StoreError, Tx, alerts, deliveries};
use std::collections::BTreeSet;

/// Maximum number of recent decisions returned, in addition to the incident's first decision.
const MAX_RECENT_EVENTS: i64 = 199;
/// Maximum number of batches of failure confirmation checks included in the explanation.
const MAX_CONFIRMATION_ROUNDS: i64 = 20;
/// Maximum clock skew between agents and the control plane.
const MAX_CLOCK_SKEW: TimeDelta = TimeDelta::from_secs(5);
/// Maximum number of checks returned per region for the start of the incident.
const MAX_CHECKS_AT_START: usize = 20;
/// Maximum number of checks returned per region for the resolution of the incident.
const MAX_CHECKS_AT_RESOLUTION: usize = 5;

/// Explains why an incident opened, who was notified and why it resolved, including the reasons for
/// each decision.
#[utoipa::path(get, path = "/incidents/{id}/explain", tag = "incidents", operation_id = "explain_incident",
    params(("id" = Uuid, Path, description = "The incident ID")),
    responses((status = 200, body = types::IncidentExplanation)))]
pub(super) async fn explain(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<IncidentId>,
) -> Result<Json<types::IncidentExplanation>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let incident = incidents::get(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("incident"))?;

    let events = load_events(&mut tx, organisation, id).await?;
    let planned_notifications =
        history::load_notification_requests(&mut tx, organisation, id).await?;
    let resolved_at = incident.resolved_at;
    let deliveries =
        history::incident_deliveries(&mut tx, organisation, id, resolved_at, Timestamp::MAX)
            .await?;
    let channels = load_delivery_channels(&mut tx, organisation, &deliveries).await?;
    let own_deliveries = filter_own_deliveries(&mut tx, organisation, id, &deliveries).await?;
    let group = load_group_at(&mut tx, organisation, &incident, Timestamp::MAX).await?;
    let checks = load_checks(&mut tx, organisation, &incident, &events).await?;
    let confirmation_history = load_confirmations(&mut tx, organisation, &incident).await?;

    let now = tx.now().await?;
    let retention_notice = resolved_at
        .filter(|_| deliveries.is_empty())
        .and_then(|at| super::notifications::retention_summary(&api, at, now));
    let incident_response =
        build_incident_response(&mut tx, organisation, incident.clone()).await?;
    drop(tx);

    Ok(Json(types::IncidentExplanation {
        left_out: truncation_notes(&incident, &events, &deliveries, &confirmation_history),
        summary: retention_notice.unwrap_or_else(|| {
            build_summary(
                &incident,
                &events,
                &planned_notifications,
                &own_deliveries,
                &channels,
                group.as_ref(),
            )
        }),
        decisions: events.into_iter().map(|event| explain_decision(event, &incident)).collect(),
        checks: checks.into_iter().map(types::ExplainedCheck::from_stored).collect(),
        bursts: confirmation_history.rounds.into_iter().map(FromStored::from_stored).collect(),
        not_asked: confirmation_history
            .skipped_rounds
            .into_iter()
            .map(FromStored::from_stored)
            .collect(),
        intents: planned_notifications
            .into_iter()
            .map(types::PlannedNotification::from_stored)
            .collect(),
        group,
        deliveries: deliveries
            .into_iter()
            .map(|delivery| views::delivery_response(delivery, &channels))
            .collect(),
        incident: incident_response,
    }))
}

/// Omits a group's deliveries to channels that were only alerted about its other incidents. Keeps
/// everything if the incident has no recorded alerts, as with those from older versions.
async fn filter_own_deliveries(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: IncidentId,
    deliveries: &[IncidentDelivery],
) -> Result<Vec<IncidentDelivery>, StoreError> {
    let mut members = alerts::load_members(tx, organisation, &[id]).await?;
    members.retain(|member| member.incident_id == id);
    let is_own = |entry: &&IncidentDelivery| {
        members.is_empty()
            || entry.delivery.notice.group.is_none()
            || members.iter().any(|member| member.key.channel_id == entry.delivery.channel_id)
    };
    Ok(deliveries.iter().filter(is_own).cloned().collect())
}

fn explain_decision(event: Event, incident: &Incident) -> types::ExplainedDecision {
    let replay_result = replay_decision(&to_stored_decision(&event, incident));
    let input = event.planner_input();
    let delayed_input = input.as_ref().filter(|_| event.kind == EventKind::Delayed.as_str());
    let reasons = event.evidence_at("/reasons").unwrap_or_default();
    types::ExplainedDecision {
        number: event.number,
        at: ApiTimestamp::from(event.at),
        kind: event.kind,
        summary: event.summary,
        reasons,
        vote: input.as_ref().map(|input| views::vote_count(&input.evaluation)),
        flapping_until: delayed_input
            .map(|input| ApiTimestamp::from(event.at.saturating_add(input.flap.settle))),
        replay: types::ExplainedReplay {
            result: replay_result.result.into(),
            with: replay_result.notes,
        },
        input: event.evidence.get("input").cloned().unwrap_or(event.evidence),
    }
}

fn to_stored_decision<'a>(event: &'a Event, incident: &'a Incident) -> StoredDecision<'a> {
    StoredDecision {
        kind: &event.kind,
        at: event.at,
        verdict: event.verdict,
        scope: event.scope,
        summary: &event.summary,
        evidence: &event.evidence,
        subject: &incident.subject_name,
        started_at: incident.started_at,
    }
}

/// Returns the evaluation of region states that triggered `event`.
fn event_evaluation(event: &Event) -> Option<Evaluation> {
    event.planner_input().map(|input| input.evaluation)
}

/// Loads the channels used by `deliveries`, skipping deleted channels.
pub(super) async fn load_delivery_channels(
    tx: &mut Tx,
    organisation: OrganisationId,
    deliveries: &[IncidentDelivery],
) -> Result<Vec<Channel>, StoreError> {
    let ids: BTreeSet<ChannelId> =
        deliveries.iter().map(|entry| entry.delivery.channel_id).collect();
    let mut loaded_channels = Vec::new();
    for id in ids {
        loaded_channels.extend(channels::get(tx, organisation, id).await?);
    }
    Ok(loaded_channels)
}

/// Returns the ID of the incident's monitor, or `None` if its subject is not a monitor.
fn subject_monitor_id(incident: &Incident) -> Option<MonitorId> {
    let is_monitor = incident.subject_kind == SubjectKind::Monitor;
    if is_monitor { incident.subject_id.parse().ok() } else { None }
}

/// Loads the incident's first event, followed by its most recent events.
async fn load_events(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: IncidentId,
) -> Result<Vec<Event>, StoreError> {
    let recent_events =
        incidents::latest_events(tx, organisation, incident, Timestamp::MAX, MAX_RECENT_EVENTS)
            .await?;
    let mut events = match recent_events.first() {
        Some(event) if event.number > 1 => {
            incidents::timeline(tx, organisation, incident, 0, 1).await?
        }
        _ => Vec::new(),
    };
    events.extend(recent_events);
    Ok(events)
}

/// Loads the confirmation checks that ran or were skipped between the incident's first failure and
/// its resolution.
async fn load_confirmations(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: &Incident,
) -> Result<ConfirmationHistory, StoreError> {
    let Some(monitor_id) = subject_monitor_id(incident) else {
        return Ok(ConfirmationHistory::default());
    };
    let from = incident.started_at.min(incident.opened_at).saturating_sub(MAX_CLOCK_SKEW);
    let until = incident.resolved_at.unwrap_or(Timestamp::MAX);
    confirmations::load_history(
        tx,
        organisation,
        monitor_id,
        (from, until),
        MAX_CONFIRMATION_ROUNDS,
    )
    .await
}

/// Describes the parts of the explanation that were truncated to stay within size limits.
fn truncation_notes(
    incident: &Incident,
    events: &[Event],
    incident_deliveries: &[IncidentDelivery],
    confirmation_history: &ConfirmationHistory,
) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(second_event) = events.get(1).filter(|event| event.number > 2) {
        let last_omitted_number = second_event.number - 1;
        let id = incident.id;
        notes.push(format!(
            "decisions 2 to {last_omitted_number}: see GET /api/v1/incidents/{id}/timeline"
        ));
    }
    if incident_deliveries.len()
        >= usize::try_from(deliveries::MAX_INCIDENT_DELIVERIES).unwrap_or(usize::MAX)
    {
        notes.push(format!("deliveries after the first {}", deliveries::MAX_INCIDENT_DELIVERIES));
    }
    if confirmation_history.has_more {
        notes.push(format!(
            "confirmation checks older than the latest {MAX_CONFIRMATION_ROUNDS} rounds"
        ));
    }
    notes
}

/// Loads each failing region's checks from around the start and resolution of the incident, in
/// chronological order.
async fn load_checks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident: &Incident,
    events: &[Event],
) -> Result<Vec<Check>, StoreError> {
    let Some(monitor_id) = subject_monitor_id(incident) else { return Ok(Vec::new()) };
    let revisions =
        history::load_revisions(tx, organisation_id, monitor_id, incident.opened_at).await?;
    let interval = revisions.last().map_or(0, |revision| revision.spec.interval.as_millis());
    let lookback = i64::try_from(interval).unwrap_or(i64::MAX).saturating_mul(3);

    let mut all_checks = Vec::new();
    for region in affected_regions(events) {
        let first_failure = events.iter().find(|event| is_region_failing(event, &region));
        let until = first_failure.map_or(incident.opened_at, |event| event.at);
        let from = incident
            .started_at
            .min(incident.opened_at)
            .saturating_sub(TimeDelta::from_millis(lookback));
        let span = MonitorSpan { organisation_id, monitor_id, from, until };
        let mut region_checks =
            history::load_checks(tx, span, &region, MAX_CHECKS_AT_START).await?;
        if let Some(until) = incident.resolved_at {
            let span = MonitorSpan { until, ..span };
            region_checks
                .extend(history::load_checks(tx, span, &region, MAX_CHECKS_AT_RESOLUTION).await?);
        }

        region_checks.sort_by_key(|check| (check.started_at, check.slot, check.confirmation_index));
        region_checks.dedup();
        all_checks.extend(region_checks);
    }
    Ok(all_checks)
}

/// Returns the names of the regions that were down or degraded in any of `events`.
fn affected_regions(events: &[Event]) -> BTreeSet<String> {
    let evaluations = events.iter().filter_map(event_evaluation);
    evaluations
        .flat_map(|evaluation| {
            failing_region_names(&evaluation).map(str::to_owned).collect::<Vec<_>>()
        })
        .collect()
}

fn is_region_failing(event: &Event, region: &str) -> bool {
    event_evaluation(event)
        .is_some_and(|evaluation| failing_region_names(&evaluation).any(|name| name == region))
}

fn failing_region_names(evaluation: &Evaluation) -> impl Iterator<Item = &str> {
    let failing_regions = evaluation
        .regions_in(RegionState::Down)
        .chain(evaluation.regions_in(RegionState::Degraded));
    failing_regions.map(|region| region.region.as_str())
}

fn build_summary(
    incident: &Incident,
    events: &[Event],
    planned_notifications: &[StoredNotificationRequest],
    deliveries: &[IncidentDelivery],
    channels: &[Channel],
    group: Option<&types::ExplainedGroup>,
) -> String {
    let notices: Vec<NoticeStatus<'_>> = deliveries
        .iter()
        .filter(|entry| announces_opening(&entry.delivery.notice))
        .map(|IncidentDelivery { delivery, primary_incident_id, is_low_priority, .. }| {
            let channel = channels.iter().find(|channel| channel.id == delivery.channel_id);
            NoticeStatus {
                channel: channel.map_or("a deleted channel", |channel| &channel.name),
                state: delivery.state,
                created_at: delivery.created_at,
                settled_at: delivery.settled_at,
                last_error: delivery.last_error.as_deref(),
                group_lead: primary_incident_id
                    .and_then(|_| group.map(|group| group.lead.name.as_str())),
                is_low_priority: *is_low_priority,
            }
        })
        .collect();

    let worst_evaluation = events
        .iter()
        .filter_map(event_evaluation)
        .max_by_key(|evaluation| (evaluation.down, evaluation.degraded));
    let failure_notifications: Vec<&StoredNotificationRequest> =
        planned_notifications.iter().filter(|intent| intent.kind != "resolved").collect();
    let outage_notifications: Vec<&StoredNotificationRequest> =
        failure_notifications.iter().copied().filter(|intent| !intent.quiet).collect();

    // If a notification has already been sent, only report a pending notification if it is about an
    // outage. Ignore low-priority ones.
    let pending_notification =
        find_pending_notification(planned_notifications, incident.verdict, Timestamp::MAX)
            .filter(|intent| !intent.quiet || notices.is_empty());
    let last_outcome = |intents: &[&StoredNotificationRequest]| {
        intents.iter().rev().find_map(|intent| intent.outcome.clone())
    };
    let not_notified_reason = match pending_notification {
        Some(intent) => Some(
            intent.suppression_reason.clone().unwrap_or_else(|| "the alert is pending".to_owned()),
        ),
        None if outage_notifications.is_empty() && !notices.is_empty() => None,
        None if failure_notifications.is_empty() => Some("no alert was required".to_owned()),
        None => {
            last_outcome(&outage_notifications).or_else(|| last_outcome(&failure_notifications))
        }
    };

    incident_headline(&HeadlineInput {
        summary: &incident.summary,
        started_at: incident.started_at,
        opened_at: incident.opened_at,
        resolved_at: incident.ended_at(),
        vote_summary: worst_evaluation.map(|evaluation| evaluation.describe_votes()),
        notices: &notices,
        not_notified_reason: not_notified_reason.as_deref(),
    })
}
