//! `POST /backtests`.

use super::views::view;
use crate::caller::Viewer;
use crate::input::JsonBody;
use crate::limits;
use crate::v1::monitors::merge;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::backtest::BacktestParams;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::backtest::{BacktestError, backtest};
use hyperverge_control_store::{Tx, history, monitors};
use hyperverge_protocol::json::{Draft, merge_problems};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::names::to_slug;
use hyperverge_protocol::problem::FieldProblem;
use serde_json::json;

const DAY_MS: TimeDelta = TimeDelta::from_days(1);

/// Replays stored results against a proposed policy, and compares the resulting notifications with
/// those actually sent. Nothing is changed, and no notifications are sent.
#[utoipa::path(post, path = "/backtests", tag = "monitors", operation_id = "create_backtest",
    request_body = types::NewBacktest, responses((status = 200, body = types::Backtest)))]
pub(super) async fn create(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    body: JsonBody,
) -> Result<Json<types::Backtest>, Problem> {
    let Draft { value: wanted, problems } = body.draft::<types::NewBacktest>()?;
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;

    let until = wanted.to.map_or(now, Timestamp::from);
    let from = wanted.from.map_or(until.saturating_sub(DAY_MS), Timestamp::from);
    let mut broken = Vec::from_iter(span_problem(from, until, now));
    let Some((monitor_id, present)) = find(&mut tx, organisation, &wanted.monitor, now).await?
    else {
        broken.push(FieldProblem::new("monitor", "must be the id or the name of a monitor"));
        return Err(Problem::invalid(merge_problems(problems, broken)));
    };
    if present.kind == Kind::Heartbeat {
        return Err(Problem::field("monitor", "must not be a job, because no region checks it"));
    }

    let proposed = propose(&present, wanted)?;
    broken.extend(proposed.problems);
    broken.extend(unknown_regions(&mut tx, organisation, &proposed.value).await?);
    let problems = merge_problems(problems, broken);
    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }

    let proposed = proposed.value;
    let group_wait = api.shared.settings().correlator.group_wait.as_millis();
    let group_wait_ms = TimeDelta::from_millis(i64::try_from(group_wait).unwrap_or(i64::MAX));
    let question = BacktestParams { proposed, current: present, from, until, group_wait: group_wait_ms };

    let Ok(_permit) = api.shared.backtest_permits.try_acquire() else {
        return Err(Problem::unavailable("too many backtests are running; try again"));
    };
    let answer = backtest(tx, organisation, monitor_id, question.clone()).await;
    let report = answer.map_err(|error| match error {
        BacktestError::TooManyResults => {
            let most = limits::MAX_BACKTEST_RESULTS;
            Problem::field("from", format!("must leave at most {most} results until to"))
        }
        BacktestError::Store(error) => error.into(),
        BacktestError::Interrupted(error) => Problem::internal(error),
    })?;
    Ok(Json(view(monitor_id, &question, report)))
}

fn span_problem(from: Timestamp, until: Timestamp, now: Timestamp) -> Option<FieldProblem> {
    let longest = TimeDelta::from_std(limits::BACKTEST_RANGE);
    let (field, rule) = if until > now {
        ("to", "must not be in the future")
    } else if from >= until {
        ("from", "must be before to")
    } else if until.saturating_since(from) > longest {
        ("from", "must be at most 31 days before to")
    } else {
        return None;
    };
    Some(FieldProblem::new(field, rule))
}

/// Finds a monitor by ID or name. For a deleted monitor, returns its last revision.
async fn find(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitor: &str,
    now: Timestamp,
) -> Result<Option<(MonitorId, MonitorSpec)>, Problem> {
    let (id, found) = match monitor.parse() {
        Ok(id) => (id, monitors::get(tx, organisation, id).await?),
        Err(_) => {
            let name = to_slug(monitor.to_owned());
            let Some(found) = monitors::find_by_name(tx, organisation, &name).await? else {
                return Ok(None);
            };
            (found.id, Some(found))
        }
    };
    if let Some(found) = found {
        return Ok(Some((id, found.spec)));
    }

    let last = history::load_revisions(tx, organisation, id, now).await?.pop();
    Ok(last.map(|last| (id, last.spec)))
}

/// Returns the current specification with the proposed policy and regions applied.
fn propose(
    present: &MonitorSpec,
    wanted: types::NewBacktest,
) -> Result<Draft<MonitorSpec>, Problem> {
    let mut target = serde_json::to_value(present).map_err(Problem::internal)?;
    merge(&mut target, json!({ "policy": wanted.policy }));
    if let Some(regions) = wanted.regions {
        merge(&mut target, json!({ "regions": regions }));
    }

    let mut proposed: Draft<MonitorSpec> = JsonBody(target.to_string().into()).draft()?;
    proposed.problems = hyperverge_control_core::secrets::named::validate_monitor(
        &proposed.value,
        Some(&proposed.value),
        proposed.problems,
    );
    // Ignore errors in the other fields. They are unchanged, but their `__redacted__` markers can
    // fail validation.
    proposed.problems.retain(|problem| {
        ["policy", "regions"].iter().any(|section| problem.field.starts_with(section))
    });
    Ok(proposed)
}

/// Returns an error for each unknown region. Retired regions are allowed, because their results are
/// still stored.
async fn unknown_regions(
    tx: &mut Tx,
    organisation: OrganisationId,
    proposed: &MonitorSpec,
) -> Result<Vec<FieldProblem>, Problem> {
    let places = history::load_regions(tx, organisation).await?;
    let is_known = |name: &str| name == "*" || places.iter().any(|place| place.name == name);
    let unknown = proposed.regions.iter().enumerate().filter(|(_, name)| !is_known(name));
    Ok(unknown
        .map(|(index, _)| {
            FieldProblem::new(format!("regions[{index}]"), "names a region that never existed")
        })
        .collect())
}
