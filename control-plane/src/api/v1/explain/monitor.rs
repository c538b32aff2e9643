//! `GET /monitors/{id}/explain`: explains the state of a monitor at a time, and why people were
//! notified or not.

use super::bursts::{BurstView, NotAskedView};
use super::group::GroupView;
use super::told::{Then, then};
use super::views::{CheckView, DeliveryView, EvaluationView, IntentView};
use crate::api::caller::Viewer;
use crate::api::v1::incidents::{IncidentView, view};
use crate::api::{Api, Problem, Timestamp, input::Id, input::Params, timestamp};
use crate::limits::{EXPLAIN_MISSED, EXPLAIN_RESULTS};
use crate::store::history::{self, Check, Depth, Span};
use crate::store::{StoreError, Tx, confirmations, monitors, suppressions};
use axum::Json;
use axum::extract::State;
use hyperverge_control_core::backtest::Read;
use hyperverge_control_core::correlation::{Evaluation, Scope, Seat};
use hyperverge_control_core::explain::{At, why_at};
use hyperverge_control_core::history::{History, Replay, ReplayPolicy};
use hyperverge_control_core::incident::severity;
use hyperverge_control_core::notification::route::Facts;
use hyperverge_control_core::notification::suppression::matching_suppression;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time_text::utc;
use hyperverge_protocol::monitor::{Kind, MonitorSpec, Policy};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// How many checks of each region are shown.
const CHECKS: usize = 5;
/// How many bursts are shown, and from how many milliseconds before the time.
const BURSTS: i64 = 20;
/// See [`BURSTS`].
const BURSTS_MS: i64 = 600_000;
/// How much data is read to rebuild the state.
const DEPTH: Depth = Depth { results: EXPLAIN_RESULTS, ranges: EXPLAIN_MISSED, messages: true };

/// Parameters of the explanation.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct MomentQuery {
    /// The time to explain. The default is now.
    #[param(format = DateTime)]
    at: Option<String>,
}

/// The state of a monitor at a time, and why people were notified or not.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = MomentExplanation)]
pub(super) struct MomentExplanationView {
    /// Why people were notified or not, in one sentence.
    summary: String,
    at: Timestamp,
    /// Where the answer comes from. `stored`: an incident was open, and this is its newest decision
    /// at that time. `rebuilt`: no incident was open, so the state is counted from the results that
    /// had arrived. `forgotten`: the results are deleted, or the monitor is a job, which has none.
    source: &'static str,
    /// When the stored decision was made.
    decided_at: Option<Timestamp>,
    /// What a rebuilt answer is based on, in sentences.
    rebuilt_from: Vec<String>,
    /// What is not known about that time, in sentences.
    unknown: Vec<String>,
    monitor: MomentMonitorView,
    /// The state of the regions. Null if the monitor was disabled or did not exist, or if `source`
    /// is `forgotten`.
    vote: Option<EvaluationView>,
    /// The agent of each region, and its latest checks. Rebuilt from the results.
    seats: Vec<SeatView>,
    /// The silence or maintenance window that suppressed notifications. If there were several, the
    /// one that ends last.
    hold: Option<HoldView>,
    /// The newest checks of each region that had arrived by then.
    checks: Vec<CheckView>,
    /// The confirmation checks of the ten minutes before, with all answers until now.
    bursts: Vec<BurstView>,
    /// Failures of the ten minutes before without confirmation checks, with the reason.
    not_asked: Vec<NotAskedView>,
    /// The present state of the incident that was open.
    incident: Option<IncidentView>,
    /// The present state of the group that the incident was in.
    group: Option<GroupView>,
    /// The notifications that were planned by then, and what happened to them later.
    intents: Vec<IntentView>,
    /// The notifications to each recipient by then, and what happened to them later.
    deliveries: Vec<DeliveryView>,
}

/// The monitor at that time.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = MomentMonitor)]
struct MomentMonitorView {
    id: Uuid,
    name: String,
    /// The revision at that time. Null if there was none.
    revision: Option<i64>,
    enabled: bool,
    policy: Option<Policy>,
}

/// A region with its agent.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = MomentSeat)]
struct SeatView {
    region: String,
    /// The agent that checked the monitor. Null if there was none.
    agent_id: Option<String>,
    /// All results of the agent up to this time had arrived.
    complete_through: Option<Timestamp>,
    /// The number of failures in a row, or of checks in a row that say nothing about the target.
    failures: u32,
    /// The number of successful checks in a row.
    successes: u32,
    /// When the present row of equal results began.
    streak_began: Option<Timestamp>,
}

/// A silence or maintenance window that suppressed notifications.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = MomentHold)]
struct HoldView {
    /// `silence` or `maintenance`.
    kind: &'static str,
    id: Uuid,
    /// The name of the maintenance window, or the comment of the silence.
    name: String,
    until: Timestamp,
}

/// Explains the state of a monitor at a time, and why people were notified or not.
#[utoipa::path(get, path = "/monitors/{id}/explain", tag = "monitors", operation_id = "explain_monitor",
    params(("id" = Uuid, Path, description = "The monitor"), MomentQuery),
    responses((status = 200, body = MomentExplanationView)))]
pub(super) async fn explain(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(monitor_id): Id,
    Params(query): Params<MomentQuery>,
) -> Result<Json<MomentExplanationView>, Problem> {
    let organisation_id = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    if !monitors::existed(&mut tx, organisation_id, monitor_id).await? {
        return Err(Problem::not_found("monitor"));
    }
    let now = tx.now().await?;
    let at = moment(query.at.as_deref(), now)?;
    let (span, history, read) =
        history::moment(&mut tx, organisation_id, monitor_id, at, DEPTH).await?;
    let then = then(&mut tx, span).await?;
    let mut replay = Replay::new(&history, ReplayPolicy::AsThen);
    replay.go_through(at);
    let days = api.shared.settings().retention.results_days;
    let forgotten = now - at > i64::from(days) * 86_400_000;
    // No region checked a job.
    let is_job = replay.spec().is_some_and(|spec| spec.kind == Kind::Heartbeat);
    let forgotten = forgotten || is_job;
    let rebuilt = replay.evaluation().filter(|_| !forgotten);
    let stored = then.decided.as_ref().map(|(_, evaluation)| evaluation);
    let evaluation = stored.or(rebuilt.as_ref());
    let checks = checks(&mut tx, span, replay.seats()).await?;
    let asked = (at.saturating_sub(BURSTS_MS), at);
    let confirmation =
        confirmations::confirmation(&mut tx, organisation_id, monitor_id, asked, BURSTS).await?;
    let incident = match then.incident.clone() {
        Some(incident) => Some(view(&mut tx, organisation_id, incident).await?),
        None => None,
    };
    let hold = hold(&mut tx, organisation_id, &replay, evaluation, at).await?;
    drop(tx);
    let unknown = unknown(&read, (forgotten && !is_job).then_some(days));
    let rebuilt_from = match rebuilt {
        Some(_) if stored.is_none() => rebuilt_from(&history, &read, span),
        _ => Vec::new(),
    };
    Ok(Json(MomentExplanationView {
        summary: summary(&history, &replay, evaluation, &then, at),
        at: Timestamp(at),
        source: match (stored, forgotten) {
            (Some(_), _) => "stored",
            (None, false) => "rebuilt",
            (None, true) => "forgotten",
        },
        decided_at: then.decided.as_ref().map(|(at, _)| Timestamp(*at)),
        rebuilt_from,
        unknown,
        monitor: monitor(monitor_id, &history, at),
        vote: evaluation.map(EvaluationView::from),
        seats: if forgotten { Vec::new() } else { seats(&replay) },
        hold,
        checks: checks.into_iter().map(CheckView::from).collect(),
        bursts: confirmation.rounds.into_iter().map(BurstView::from).collect(),
        not_asked: confirmation.kept.into_iter().map(NotAskedView::from).collect(),
        intents: then.intents.into_iter().map(IntentView::from).collect(),
        deliveries: then
            .deliveries
            .into_iter()
            .map(|delivery| DeliveryView::new(delivery, &then.channels))
            .collect(),
        incident,
        group: then.group,
    }))
}

fn moment(text: Option<&str>, now: i64) -> Result<i64, Problem> {
    let Some(text) = text else { return Ok(now) };
    let at = timestamp::parse(text).ok_or_else(|| Problem::field("at", timestamp::RULE))?;
    if at > now { Err(Problem::field("at", "must not be in the future")) } else { Ok(at) }
}

async fn checks(tx: &mut Tx, span: Span, seats: &[Seat]) -> Result<Vec<Check>, StoreError> {
    let mut found = Vec::new();
    for seat in seats {
        let mut of_region = history::checks(tx, span, &seat.region, CHECKS).await?;
        of_region.reverse();
        found.extend(of_region);
    }
    Ok(found)
}

/// The silence or maintenance window that suppressed notifications of the monitor at `at`.
async fn hold(
    tx: &mut Tx,
    organisation_id: Uuid,
    replay: &Replay<'_>,
    evaluation: Option<&Evaluation>,
    at: i64,
) -> Result<Option<HoldView>, StoreError> {
    let (Some(spec), Some(evaluation)) = (replay.spec(), evaluation) else { return Ok(None) };
    let suppressions = suppressions::active(tx, organisation_id, at).await?;
    let scope = evaluation.scope.unwrap_or(Scope::Local);
    let facts = Facts {
        subject: SubjectKind::Monitor,
        name: spec.name.clone(),
        labels: spec.labels.clone(),
        severity: severity(evaluation.verdict, scope, &spec.labels),
        verdict: evaluation.verdict,
        scope,
    };
    let hold = matching_suppression(&suppressions, &facts, at);
    Ok(hold.map(|hold| HoldView {
        kind: hold.kind.as_str(),
        id: hold.id,
        name: hold.name,
        until: Timestamp(hold.until),
    }))
}

fn summary(
    history: &History,
    replay: &Replay<'_>,
    evaluation: Option<&Evaluation>,
    then: &Then,
    at: i64,
) -> String {
    let named = history.revisions.iter().rfind(|revision| revision.created_at <= at);
    let name = named.map_or("the monitor", |revision| &revision.spec.name);
    let (spec, seats) = (replay.spec(), replay.seats());
    why_at(&At { name, spec, evaluation, seats, notified: then.told() })
}

fn monitor(id: Uuid, history: &History, at: i64) -> MomentMonitorView {
    let revision = history.in_force(at);
    let spec: Option<&MonitorSpec> = revision.map(|revision| &revision.spec);
    let last = history.revisions.last().map(|revision| revision.spec.name.clone());
    MomentMonitorView {
        id,
        name: spec.map(|spec| spec.name.clone()).or(last).unwrap_or_default(),
        revision: revision.map(|revision| revision.number),
        enabled: spec.is_some_and(|spec| spec.enabled),
        policy: spec.map(|spec| spec.policy.clone()),
    }
}

fn seats(replay: &Replay<'_>) -> Vec<SeatView> {
    let seats = replay.seats().iter().zip(replay.holders());
    seats
        .map(|(seat, holder)| {
            let through = seat.held.as_ref().and_then(|held| held.complete_through);
            let row = seat.row.as_ref();
            SeatView {
                region: seat.region.clone(),
                agent_id: holder.map(str::to_owned),
                complete_through: through.map(Timestamp),
                failures: row.map_or(0, |row| row.failures),
                successes: row.map_or(0, |row| row.successes),
                streak_began: row.and_then(|row| row.streak_began).map(Timestamp),
            }
        })
        .collect()
}

fn rebuilt_from(history: &History, read: &Read, span: Span) -> Vec<String> {
    let mut said = vec![format!(
        "{} checks and {} ranges of missed checks since {}, as far as they had arrived by then",
        read.results,
        read.missed_ranges,
        utc(span.from)
    )];
    if let Some(revision) = history.in_force(span.until) {
        let since = utc(revision.created_at);
        said.push(format!("revision {} of the monitor, of {since}", revision.number));
    }
    said.push(format!("{} assignments of that time", history.tenures.len()));
    said.push("the time up to which each agent had sent its results".to_owned());
    said
}

fn unknown(read: &Read, forgotten_after: Option<u32>) -> Vec<String> {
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
