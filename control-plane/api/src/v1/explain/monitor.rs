//! `GET /monitors/{id}/explain`: explains a monitor's state at a given time, and why notifications
//! were or were not sent.

use super::notifications::{Then, then};
use super::views;
use crate::caller::Viewer;
use crate::from_stored::FromStored;
use crate::input::{Id, Params};
use crate::limits::{EXPLAIN_MISSED, EXPLAIN_RESULTS};
use crate::v1::incidents::view;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_api_types::{ExplanationSource, timestamp};
use hyperverge_control_core::backtest::InputStats;
use hyperverge_control_core::correlation::{Evaluation, MonitorRegion, Scope};
use hyperverge_control_core::explain::{MonitorAtTime, explain_notification_state};
use hyperverge_control_core::history::{History, Replay, ReplayPolicy};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::severity;
use hyperverge_control_core::notification::route::IncidentAttributes;
use hyperverge_control_core::notification::suppression::matching_suppression;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::time_text::format_utc;
use hyperverge_control_store::history::{self, Check, LoadOptions, MonitorSpan};
use hyperverge_control_store::{StoreError, Tx, confirmations, monitors, record, suppressions};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use serde::Deserialize;

/// Maximum number of checks returned per region.
const CHECKS: usize = 5;
/// Maximum number of confirmation rounds returned.
const BURSTS: i64 = 20;
/// How far before the requested time to search for confirmation rounds.
const BURSTS_MS: TimeDelta = TimeDelta::from_mins(10);
/// Limits on the history loaded to reconstruct the monitor's state.
const DEPTH: LoadOptions = LoadOptions { max_results: EXPLAIN_RESULTS, max_missed_ranges: EXPLAIN_MISSED, include_messages: true };

/// Query parameters for explaining a monitor's state.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct MomentQuery {
    /// The point in time to explain. Defaults to the current time.
    #[param(format = DateTime)]
    at: Option<String>,
}

/// Explains a monitor's state at a given time, and why notifications were or were not sent.
#[utoipa::path(get, path = "/monitors/{id}/explain", tag = "monitors", operation_id = "explain_monitor",
    params(("id" = Uuid, Path, description = "The monitor"), MomentQuery),
    responses((status = 200, body = types::MomentExplanation)))]
pub(super) async fn explain(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(monitor_id): Id<MonitorId>,
    Params(query): Params<MomentQuery>,
) -> Result<Json<types::MomentExplanation>, Problem> {
    let organisation_id = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    if !monitors::ever_existed(&mut tx, organisation_id, monitor_id).await? {
        return Err(Problem::not_found("monitor"));
    }

    let now = tx.now().await?;
    let at = moment(query.at.as_deref(), now)?;
    let (span, history, read) =
        history::load_as_of(&mut tx, organisation_id, monitor_id, at, DEPTH).await?;
    let then = then(&mut tx, span).await?;
    let mut replay = Replay::new(&history, ReplayPolicy::Historical);
    replay.run_until(at);

    let days = api.shared.settings().retention.results_days;
    let forgotten = now - at > TimeDelta::from_days(i64::from(days));
    // Heartbeat monitors have no regional checks to replay.
    let is_job = replay.spec().is_some_and(|spec| spec.kind == Kind::Heartbeat);
    let forgotten = forgotten || is_job;
    let rebuilt = replay.evaluation().filter(|_| !forgotten);
    let stored = then.decided.as_ref().map(|(_, evaluation)| evaluation);
    let evaluation = stored.or(rebuilt.as_ref());

    let checks = checks(&mut tx, span, replay.regions()).await?;
    let asked = (at.saturating_sub(BURSTS_MS), at);
    let confirmation =
        confirmations::load_history(&mut tx, organisation_id, monitor_id, asked, BURSTS).await?;
    let incident = match then.incident.clone() {
        Some(incident) => Some(view(&mut tx, organisation_id, incident).await?),
        None => None,
    };
    let hold = hold(&mut tx, organisation_id, &replay, evaluation, at).await?;
    let corrected = record::correction_at(&mut tx, organisation_id, monitor_id, at).await?;
    drop(tx);

    let deleted = super::notifications::beyond_retention(&api, at, now);
    let unknown = unknown(&read, (forgotten && !is_job).then_some(days));
    let rebuilt_from = match rebuilt {
        Some(_) if stored.is_none() => rebuilt_from(&history, &read, span),
        _ => Vec::new(),
    };

    Ok(Json(types::MomentExplanation {
        summary: deleted.unwrap_or_else(|| summary(&history, &replay, evaluation, &then, at)),
        at: ApiTimestamp::from(at),
        source: match (stored, forgotten) {
            (Some(_), _) => ExplanationSource::Stored.into(),
            (None, false) => ExplanationSource::Rebuilt.into(),
            (None, true) => ExplanationSource::Forgotten.into(),
        },
        decided_at: then.decided.as_ref().map(|(at, _)| ApiTimestamp::from(*at)),
        rebuilt_from,
        corrected: corrected.map(|(correction, at)| correction.describe(at)),
        unknown,
        monitor: monitor(monitor_id, &history, at),
        vote: evaluation.map(views::vote_count),
        seats: if forgotten { Vec::new() } else { seats(&replay) },
        hold,
        checks: checks.into_iter().map(types::ExplainedCheck::from_stored).collect(),
        bursts: confirmation.rounds.into_iter().map(FromStored::from_stored).collect(),
        not_asked: confirmation.skipped.into_iter().map(FromStored::from_stored).collect(),
        intents: then.intents.into_iter().map(types::PlannedNotification::from_stored).collect(),
        deliveries: then
            .deliveries
            .into_iter()
            .map(|delivery| views::delivery(delivery, &then.channels))
            .collect(),
        incident,
        group: then.group,
    }))
}

fn moment(text: Option<&str>, now: Timestamp) -> Result<Timestamp, Problem> {
    let Some(text) = text else { return Ok(now) };
    let at = timestamp::parse(text).ok_or_else(|| Problem::field("at", timestamp::RULE))?;
    if at > now.as_millis() {
        Err(Problem::field("at", "must not be in the future"))
    } else {
        Ok(Timestamp::from_millis(at))
    }
}

async fn checks(
    tx: &mut Tx,
    span: MonitorSpan,
    seats: &[MonitorRegion],
) -> Result<Vec<Check>, StoreError> {
    let mut found = Vec::new();
    for seat in seats {
        let mut of_region = history::load_checks(tx, span, &seat.region, CHECKS).await?;
        of_region.reverse();
        found.extend(of_region);
    }
    Ok(found)
}

/// Loads the silence or maintenance window that suppressed the monitor's notifications at time
/// `at`.
async fn hold(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    replay: &Replay<'_>,
    evaluation: Option<&Evaluation>,
    at: Timestamp,
) -> Result<Option<types::MomentSuppression>, StoreError> {
    let (Some(spec), Some(evaluation)) = (replay.spec(), evaluation) else { return Ok(None) };
    let suppressions = suppressions::list_historical(tx, organisation_id, at).await?;
    let scope = evaluation.scope.unwrap_or(Scope::Local);
    let facts = IncidentAttributes {
        subject: SubjectKind::Monitor,
        name: spec.name.clone(),
        labels: spec.labels.clone(),
        severity: severity(evaluation.verdict, scope, &spec.labels),
        verdict: evaluation.verdict,
        scope,
    };
    let hold = matching_suppression(&suppressions, &facts, at);
    Ok(hold.map(|hold| types::MomentSuppression {
        kind: hold.kind.as_str().to_owned(),
        id: hold.id.as_uuid(),
        name: hold.name,
        until: ApiTimestamp::from(hold.until),
    }))
}

fn summary(
    history: &History,
    replay: &Replay<'_>,
    evaluation: Option<&Evaluation>,
    then: &Then,
    at: Timestamp,
) -> String {
    let named = history.revisions.iter().rfind(|revision| revision.created_at <= at);
    let name = named.map_or("the monitor", |revision| &revision.spec.name);
    let (spec, seats) = (replay.spec(), replay.regions());
    explain_notification_state(&MonitorAtTime { name, spec, evaluation, regions: seats, notification_state: then.told() })
}

fn monitor(id: MonitorId, history: &History, at: Timestamp) -> types::MomentMonitor {
    let revision = history.revision_at(at);
    let spec: Option<&MonitorSpec> = revision.map(|revision| &revision.spec);
    let last = history.revisions.last().map(|revision| revision.spec.name.clone());
    types::MomentMonitor {
        id: id.as_uuid(),
        name: spec.map(|spec| spec.name.clone()).or(last).unwrap_or_default(),
        revision: revision.map(|revision| revision.number),
        enabled: spec.is_some_and(|spec| spec.enabled),
        policy: spec.map(|spec| spec.policy.clone().into()),
    }
}

fn seats(replay: &Replay<'_>) -> Vec<types::MomentRegion> {
    let seats = replay.regions().iter().zip(replay.agent_ids());
    seats
        .map(|(seat, holder)| {
            let through = seat.assignment.as_ref().and_then(|held| held.complete_through);
            let row = seat.row.as_ref();
            types::MomentRegion {
                region: seat.region.clone(),
                agent_id: holder.map(str::to_owned),
                complete_through: through.map(ApiTimestamp::from),
                failures: row.map_or(0, |row| row.failures),
                successes: row.map_or(0, |row| row.successes),
                streak_began: row.and_then(|row| row.streak_started_at).map(ApiTimestamp::from),
            }
        })
        .collect()
}

fn rebuilt_from(history: &History, read: &InputStats, span: MonitorSpan) -> Vec<String> {
    let mut said = vec![format!(
        "{} checks and {} ranges of missed checks since {}, as far as they had arrived by then",
        read.results,
        read.missed_ranges,
        format_utc(span.from)
    )];
    if let Some(revision) = history.revision_at(span.until) {
        let since = format_utc(revision.created_at);
        said.push(format!("revision {} of the monitor, of {since}", revision.number));
    }
    said.push(format!("{} assignments of that time", history.assignments.len()));
    said.push("the time up to which each agent had sent its results".to_owned());
    said
}

fn unknown(read: &InputStats, forgotten_after: Option<u32>) -> Vec<String> {
    let mut said = vec!["Whether the control plane was running then is not stored.".to_owned()];
    if let Some(days) = forgotten_after {
        said.push(format!("Results are deleted after {days} days, also those of that time."));
    }
    if read.results as usize >= EXPLAIN_RESULTS {
        said.push(format!("Only the first {EXPLAIN_RESULTS} checks were read."));
    }
    if read.undated > 0 {
        said.push(format!("{} checks without a known time are left out.", read.undated));
    }
    said
}
