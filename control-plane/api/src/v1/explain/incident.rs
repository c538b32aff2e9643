//! `GET /incidents/{id}/explain`.

use super::group::group;
use super::notifications::waiting;
use super::views;
use crate::caller::Viewer;
use crate::from_stored::FromStored;
use crate::input::Id;
use crate::v1::incidents::view;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::{Evaluation, RegionState};
use hyperverge_control_core::explain::{
    HeadlineInput, NoticeStatus, StoredDecision, stored_planner_input, replay_decision, incident_headline,
};
use hyperverge_control_core::ids::{ChannelId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::confirmations::{self, ConfirmationHistory};
use hyperverge_control_store::history::{
    self, Check, IncidentDelivery, MonitorSpan, StoredIntent, announces_opening,
};
use hyperverge_control_store::incidents::{self, Event, Incident};
use hyperverge_control_store::{StoreError, Tx, deliveries};
use std::collections::BTreeSet;

/// Maximum number of recent decisions returned, in addition to the incident's first decision.
const EVENTS: i64 = 199;
/// Maximum number of confirmation rounds returned.
const BURSTS: i64 = 20;
/// Maximum clock skew between agents and the control plane.
const BURSTS_BEFORE_MS: TimeDelta = TimeDelta::from_secs(5);
/// Maximum number of checks returned per region for the start of the incident.
const CHECKS_BEFORE: usize = 20;
/// Maximum number of checks returned per region for the resolution of the incident.
const CHECKS_END: usize = 5;

/// Explains why an incident opened, who was notified and why it resolved, including the reasons for
/// each decision.
#[utoipa::path(get, path = "/incidents/{id}/explain", tag = "incidents", operation_id = "explain_incident",
    params(("id" = Uuid, Path, description = "The incident")),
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

    let events = events_of(&mut tx, organisation, id).await?;
    let intents = history::load_intents(&mut tx, organisation, id).await?;
    let over = incident.resolved_at;
    let told =
        history::incident_deliveries(&mut tx, organisation, id, over, Timestamp::MAX).await?;
    let channels = channels_of(&mut tx, organisation, &told).await?;
    let group = group(&mut tx, organisation, &incident, Timestamp::MAX).await?;
    let checks = checks(&mut tx, organisation, &incident, &events).await?;
    let confirmation = confirmation_of(&mut tx, organisation, &incident).await?;

    let now = tx.now().await?;
    let deleted = over
        .filter(|_| told.is_empty())
        .and_then(|at| super::notifications::beyond_retention(&api, at, now));
    let shown = view(&mut tx, organisation, incident.clone()).await?;
    drop(tx);

    Ok(Json(types::IncidentExplanation {
        left_out: left_out(&incident, &events, &told, &confirmation),
        summary: deleted.unwrap_or_else(|| {
            summary(&incident, &events, &intents, (&told, &channels), group.as_ref())
        }),
        decisions: events.into_iter().map(|event| decision(event, &incident)).collect(),
        checks: checks.into_iter().map(types::ExplainedCheck::from_stored).collect(),
        bursts: confirmation.rounds.into_iter().map(FromStored::from_stored).collect(),
        not_asked: confirmation.skipped.into_iter().map(FromStored::from_stored).collect(),
        intents: intents.into_iter().map(types::PlannedNotification::from_stored).collect(),
        group,
        deliveries: told.into_iter().map(|one| views::delivery(one, &channels)).collect(),
        incident: shown,
    }))
}

fn decision(event: Event, incident: &Incident) -> types::ExplainedDecision {
    let replayed = replay_decision(&stored(&event, incident));
    let input = stored_planner_input(&event.evidence);
    let waits = input.as_ref().filter(|_| event.kind == EventKind::Delayed.as_str());
    let reasons = event.evidence.get("reasons").cloned();
    types::ExplainedDecision {
        number: event.number,
        at: ApiTimestamp::from(event.at),
        kind: event.kind,
        summary: event.summary,
        reasons: reasons
            .and_then(|reasons| serde_json::from_value(reasons).ok())
            .unwrap_or_default(),
        vote: input.as_ref().map(|input| views::vote_count(&input.evaluation)),
        flapping_until: waits
            .map(|it| ApiTimestamp::from(event.at.saturating_add(it.flap.settle))),
        replay: types::ExplainedReplay { result: replayed.result.into(), with: replayed.notes },
        input: event.evidence.get("input").cloned().unwrap_or(event.evidence),
    }
}

fn stored<'a>(event: &'a Event, incident: &'a Incident) -> StoredDecision<'a> {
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
fn evaluation(event: &Event) -> Option<Evaluation> {
    stored_planner_input(&event.evidence).map(|input| input.evaluation)
}

/// Loads the channels used by `deliveries`, skipping deleted channels.
pub(super) async fn channels_of(
    tx: &mut Tx,
    organisation: OrganisationId,
    told: &[IncidentDelivery],
) -> Result<Vec<Channel>, StoreError> {
    let ids: BTreeSet<ChannelId> = told.iter().map(|one| one.delivery.channel_id).collect();
    let mut found = Vec::new();
    for id in ids {
        found.extend(channels::get(tx, organisation, id).await?);
    }
    Ok(found)
}

/// Returns the ID of the incident's monitor, or `None` if its subject is not a monitor.
fn monitor_of(incident: &Incident) -> Option<MonitorId> {
    let is_monitor = incident.subject_kind == SubjectKind::Monitor;
    if is_monitor { incident.subject_id.parse().ok() } else { None }
}

/// Loads the incident's first event, followed by its most recent events.
async fn events_of(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: IncidentId,
) -> Result<Vec<Event>, StoreError> {
    let newest = incidents::latest_events(tx, organisation, incident, Timestamp::MAX, EVENTS).await?;
    let mut events = match newest.first() {
        Some(event) if event.number > 1 => {
            incidents::timeline(tx, organisation, incident, 0, 1).await?
        }
        _ => Vec::new(),
    };
    events.extend(newest);
    Ok(events)
}

/// Loads the confirmation checks that ran or were skipped between the incident's first failure and
/// its resolution.
async fn confirmation_of(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: &Incident,
) -> Result<ConfirmationHistory, StoreError> {
    let Some(monitor_id) = monitor_of(incident) else { return Ok(ConfirmationHistory::default()) };
    let from = incident.started_at.min(incident.opened_at).saturating_sub(BURSTS_BEFORE_MS);
    let until = incident.resolved_at.unwrap_or(Timestamp::MAX);
    confirmations::load_history(tx, organisation, monitor_id, (from, until), BURSTS).await
}

/// Describes the parts of the explanation that were truncated to stay within size limits.
fn left_out(
    incident: &Incident,
    events: &[Event],
    told: &[IncidentDelivery],
    confirmation: &ConfirmationHistory,
) -> Vec<String> {
    let mut said = Vec::new();
    if let Some(next) = events.get(1).filter(|event| event.number > 2) {
        let (last, id) = (next.number - 1, incident.id);
        said.push(format!("decisions 2 to {last}: see GET /api/v1/incidents/{id}/timeline"));
    }
    if told.len() >= usize::try_from(deliveries::MAX_INCIDENT_DELIVERIES).unwrap_or(usize::MAX) {
        said.push(format!("deliveries after the first {}", deliveries::MAX_INCIDENT_DELIVERIES));
    }
    if confirmation.has_more {
        said.push(format!("confirmation checks before the newest {BURSTS} rounds"));
    }
    said
}

/// Loads each failing region's checks from around the start and resolution of the incident, in
/// chronological order.
async fn checks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident: &Incident,
    events: &[Event],
) -> Result<Vec<Check>, StoreError> {
    let Some(monitor_id) = monitor_of(incident) else { return Ok(Vec::new()) };
    let revisions = history::load_revisions(tx, organisation_id, monitor_id, incident.opened_at).await?;
    let interval = revisions.last().map_or(0, |revision| revision.spec.interval.as_millis());
    let before = i64::try_from(interval).unwrap_or(i64::MAX).saturating_mul(3);

    let mut found = Vec::new();
    for region in hurting(events) {
        let first = events.iter().find(|event| says_hurt(event, &region));
        let until = first.map_or(incident.opened_at, |event| event.at);
        let from = incident
            .started_at
            .min(incident.opened_at)
            .saturating_sub(TimeDelta::from_millis(before));
        let span = MonitorSpan { organisation_id, monitor_id, from, until };
        let mut of_region = history::load_checks(tx, span, &region, CHECKS_BEFORE).await?;
        if let Some(until) = incident.resolved_at {
            let span = MonitorSpan { until, ..span };
            of_region.extend(history::load_checks(tx, span, &region, CHECKS_END).await?);
        }

        of_region.sort_by_key(|check| (check.started, check.slot, check.confirmation_index));
        of_region.dedup();
        found.extend(of_region);
    }
    Ok(found)
}

/// Returns the names of the regions that were down or degraded in any of `events`.
fn hurting(events: &[Event]) -> BTreeSet<String> {
    let votes = events.iter().filter_map(evaluation);
    votes.flat_map(|vote| names(&vote).map(str::to_owned).collect::<Vec<_>>()).collect()
}

fn says_hurt(event: &Event, region: &str) -> bool {
    evaluation(event).is_some_and(|vote| names(&vote).any(|name| name == region))
}

fn names(vote: &Evaluation) -> impl Iterator<Item = &str> {
    let hurt = vote.regions_in(RegionState::Down).chain(vote.regions_in(RegionState::Degraded));
    hurt.map(|region| region.region.as_str())
}

fn summary(
    incident: &Incident,
    events: &[Event],
    intents: &[StoredIntent],
    (told, channels): (&[IncidentDelivery], &[Channel]),
    group: Option<&types::ExplainedGroup>,
) -> String {
    let notices: Vec<NoticeStatus<'_>> = told
        .iter()
        .filter(|telling| announces_opening(&telling.delivery.notice))
        .map(|IncidentDelivery { delivery, group_lead_id: through, is_low_priority: quiet, .. }| {
            let channel = channels.iter().find(|channel| channel.id == delivery.channel_id);
            NoticeStatus {
                channel: channel.map_or("a deleted channel", |channel| &channel.name),
                state: delivery.state,
                created_at: delivery.created_at,
                settled_at: delivery.settled_at,
                last_error: delivery.last_error.as_deref(),
                group_lead: through.and_then(|_| group.map(|group| group.lead.name.as_str())),
                is_low_priority: *quiet,
            }
        })
        .collect();

    let worst = events.iter().filter_map(evaluation).max_by_key(|vote| (vote.down, vote.degraded));
    let all: Vec<&StoredIntent> =
        intents.iter().filter(|intent| intent.kind != "resolved").collect();
    let outages: Vec<&StoredIntent> = all.iter().copied().filter(|intent| !intent.quiet).collect();

    // Once a notification has been sent, ignore pending low-priority ones. Only a pending outage
    // notification is worth reporting.
    let waits = waiting(intents, incident.verdict, Timestamp::MAX)
        .filter(|intent| !intent.quiet || notices.is_empty());
    let settled =
        |intents: &[&StoredIntent]| intents.iter().rev().find_map(|intent| intent.outcome.clone());
    let nobody = match waits {
        Some(intent) => Some(
            intent
                .suppression_reason
                .clone()
                .unwrap_or_else(|| "its notification waits".to_owned()),
        ),
        None if outages.is_empty() && !notices.is_empty() => None,
        None if all.is_empty() => Some("it needed no notification".to_owned()),
        None => settled(&outages).or_else(|| settled(&all)),
    };

    incident_headline(&HeadlineInput {
        summary: &incident.summary,
        started_at: incident.started_at,
        opened_at: incident.opened_at,
        resolved_at: incident.ended_at(),
        vote_summary: worst.map(|vote| vote.describe_votes()),
        notices: &notices,
        not_notified_reason: nobody.as_deref(),
    })
}
