//! `POST /tests`: checks many monitors on demand, for use as a deployment gate. Results are not
//! recorded.
//!
//! Each monitor is a separate test run. Agents limit concurrent test runs, so the rest are queued
//! (see `store/src/trials/orders.rs`).

mod advice;
mod progress;
mod selection;

use super::asked::{LINES, takes_lines};
use super::trial::{MINUTE, choose, millis};
use super::{judge, secrets};
use crate::caller::Editor;
use crate::input::JsonBody;
use crate::limits::{TEST_QUEUE, TESTED_A_MINUTE, TRIAL_GRACE};
use crate::v1::secrets::unstored;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use hyperverge_api_types::{NewTest, TestResult, TestedMonitor};
use hyperverge_control_base::clock;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::secrets::named::NamedSecrets;
use hyperverge_control_core::secrets::redact_target;
use hyperverge_control_core::trial::retarget_monitor;
use hyperverge_control_store::trials::{self, NewTrial};
use hyperverge_control_store::{Tx, assignments};
use hyperverge_protocol::egress::UrlPrefix;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use progress::{Progress, Waiting};
use selection::{Selected, select};

/// Checks monitors immediately, once from each of their regions, without affecting stored results,
/// incidents or uptime.
///
/// With `Accept: application/x-ndjson`, the response is streamed, and each line lists the monitors
/// that finished since the previous line. Without streaming, the test must finish within 30
/// seconds.
#[utoipa::path(post, path = "/tests", tag = "monitors", operation_id = "test_monitors",
    request_body = NewTest,
    responses((status = 200, body = TestResult), (status = 429, description = "Too many monitors in this minute")))]
pub(super) async fn test(
    State(api): State<Api>,
    Editor(caller): Editor,
    headers: HeaderMap,
    body: JsonBody,
) -> Result<Response, Problem> {
    let mut wanted: NewTest = body.read()?;
    let base = wanted.base_url.as_deref().map(str::parse::<UrlPrefix>).transpose();
    let base = base.map_err(|rule| Problem::field("base_url", rule))?;
    let (organisation, test_id) = (caller.organisation, clock::new_id());
    let given = unstored(&api, caller, std::mem::take(&mut wanted.secrets)).await?;

    let (_bulk, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
    let selected = select(&mut tx, &api, organisation, wanted).await?;
    let (now, total) = (tx.now().await?, selected.len());
    let recent = trials::count_recent_automated(&mut tx, organisation, now - millis(MINUTE)).await?;
    if recent + i64::try_from(total).unwrap_or(TESTED_A_MINUTE) > TESTED_A_MINUTE {
        return Err(Problem::too_many_requests(MINUTE / 4));
    }
    trials::delete_expired(&mut tx, organisation, now - millis(MINUTE)).await?;

    let fleet = assignments::load_fleet(&mut tx, organisation).await?;
    let (mut ended, mut waiting) = (Vec::new(), Vec::new());
    for one in selected {
        let (item, spec) = prepare(&mut tx, &api, caller, one, (base.as_ref(), &given)).await?;
        let Some(spec) = spec else {
            ended.push(item);
            continue;
        };

        let (agents, missing) = choose(&fleet, &spec);
        let new = NewTrial {
            organisation_id: organisation,
            id: clock::new_id(),
            requested_by: caller.user,
            requested_at: now,
            expires_at: now + millis(TEST_QUEUE),
            test: Some((test_id, millis(spec.max_check_duration() + TRIAL_GRACE))),
            preview: false,
            spec_json: &serde_json::to_string(&spec).map_err(Problem::internal)?,
        };
        trials::enqueue(&mut tx, &api.shared.keys, &new, &agents).await?;
        waiting.push(Waiting {
            id: new.id,
            item,
            quorum: spec.policy.quorum,
            trace_url: spec.trace_url,
            missing,
        });
    }
    tx.commit().await?;
    api.shared.wake.trials.notify_one();

    let progress = Progress { api: api.clone(), organisation, test_id, total, ended, waiting };
    Ok(match takes_lines(&headers) {
        true => ([(CONTENT_TYPE, LINES)], progress.lines()).into_response(),
        false => Json(progress.all().await?).into_response(),
    })
}

/// Prepares a monitor for testing. Returns its result entry and, if the monitor can be checked, its
/// specification with secrets resolved.
async fn prepare(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    Selected { name, draft, stored }: Selected,
    (base, given): (Option<&UrlPrefix>, &NamedSecrets),
) -> Result<(TestedMonitor, Option<MonitorSpec>), Problem> {
    let mut item = TestedMonitor {
        name,
        target: String::new(),
        check: None,
        errors: Vec::new(),
        skipped: None,
    };
    let mut draft = match draft {
        Ok(draft) => draft,
        Err(errors) => return Ok((TestedMonitor { errors, ..item }, None)),
    };

    let is_moved = base.is_none_or(|base| retarget_monitor(&mut draft.value, base));
    item.target = redact_target(&draft.value.target);
    let skipped = match &draft.value {
        _ if !draft.problems.is_empty() => None,
        spec if !spec.enabled => Some("it is paused"),
        spec if spec.kind == Kind::Heartbeat => Some("it is a job, which reports itself"),
        _ => (!is_moved).then_some("none of its requests can move to the base URL"),
    };
    if let Some(why) = skipped {
        return Ok((TestedMonitor { skipped: Some(why.to_owned()), ..item }, None));
    }

    let stored = stored.as_ref().map(|(id, spec)| (*id, spec));
    let filled = match judge(draft, stored.map(|(_, spec)| spec)).into_result(Vec::new()) {
        Ok(spec) => secrets::require_with(tx, api, caller, &spec, (stored, given)).await,
        Err(problems) => Err(Problem::invalid(problems)),
    };
    Ok(match filled {
        Ok(filled) => (item, Some(filled.spec)),
        Err(problem) => {
            let errors = problem.into_errors()?.into_iter().map(advice::added).collect();
            (TestedMonitor { errors, ..item }, None)
        }
    })
}
