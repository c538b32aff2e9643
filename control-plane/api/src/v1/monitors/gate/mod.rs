//! `POST /tests`: checks many monitors on demand, for use as a deployment gate. Results are not
//! recorded.
//!
//! Each monitor is a separate test run. Runs are paced per host, and agents limit concurrent runs
//! (see `store/src/trials/orders.rs`).

mod advice;
mod progress;
mod selection;

use super::pending_check::{NDJSON_CONTENT_TYPE, accepts_ndjson};
use super::trial::{MINUTE, authorise, select_agents, to_time_delta};
use super::{secrets, validate_draft};
use crate::caller::TeamEditor;
use crate::input::JsonBody;
use crate::limits::{
    MAX_PACING_DELAY, MAX_STREAMED_TEST_DELAY, MAX_TESTED_MONITORS_PER_MINUTE, TEST_QUEUE_TIMEOUT,
    TEST_RUN_GRACE_PERIOD,
};
use crate::problem::ErrorBudget;
use crate::v1::secrets::resolve_ephemeral_secrets;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use hyperverge_api_types::{NewTest, TestResult, TestedMonitor};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::secrets::named::NamedSecrets;
use hyperverge_control_core::secrets::redact_target;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::trial::retarget_monitor;
use hyperverge_control_store::trials::{self, NewTrial};
use hyperverge_control_store::{Tx, assignments};
use hyperverge_protocol::egress::{UrlPrefix, parse_url};
use hyperverge_protocol::monitor::{Kind, MonitorSpec, split_url_credentials};
use hyperverge_protocol::pacing::check_cost;
use hyperverge_protocol::redaction::MASK;
use progress::{PendingMonitor, TestProgress};
use selection::{SelectedMonitor, select_monitors};

/// Checks monitors immediately, once from each of their regions, without affecting stored results,
/// incidents or uptime.
///
/// With `Accept: application/x-ndjson`, the response is streamed, and each line lists the monitors
/// that finished since the previous line. Without streaming, the test must finish within 57
/// seconds.
#[utoipa::path(post, path = "/tests", tag = "monitors", operation_id = "test_monitors",
    request_body = NewTest,
    responses((status = 200, body = TestResult), (status = 429, description = "Too many monitors were tested in one minute")))]
pub(super) async fn test(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    headers: HeaderMap,
    body: JsonBody,
) -> Result<Response, Problem> {
    let mut request: NewTest = body.parse()?;
    let base_url = request.base_url.as_deref().map(str::parse::<UrlPrefix>).transpose();
    let base_url = base_url.map_err(|error| Problem::invalid_field("base_url", error))?;
    let organisation = caller.organisation;
    let test_id = clock::new_id();
    let is_streaming = accepts_ndjson(&headers);
    let max_delay = if is_streaming { MAX_STREAMED_TEST_DELAY } else { MAX_PACING_DELAY };
    let inline_secrets =
        resolve_ephemeral_secrets(&api, caller, std::mem::take(&mut request.secrets)).await?;

    let (_bulk_permit, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
    let selected_monitors = select_monitors(&mut tx, &api, organisation, request).await?;
    let now = tx.now().await?;
    let total = selected_monitors.len();
    enforce_rate_limit(&mut tx, organisation, total, now).await?;
    trials::delete_expired(&mut tx, organisation, now - to_time_delta(MINUTE)).await?;

    let fleet = assignments::load_fleet(&mut tx, organisation).await?;
    let mut finished_monitors = Vec::new();
    let mut pending_monitors = Vec::new();
    let mut error_budget = ErrorBudget::default();
    for monitor in selected_monitors {
        let (item, spec) =
            prepare_for_test(&mut tx, &api, caller, monitor, base_url.as_ref(), &inline_secrets)
                .await?;
        let Some(spec) = spec else {
            finished_monitors
                .push(TestedMonitor { errors: error_budget.admit(item.errors), ..item });
            continue;
        };

        let (agents, missing_regions) = select_agents(&fleet, &spec);
        let timeout = spec.max_check_duration() + TEST_RUN_GRACE_PERIOD;
        let test_run = NewTrial {
            organisation_id: organisation,
            id: clock::new_id(),
            requested_by: caller.actor,
            requested_at: now,
            expires_at: now + to_time_delta(TEST_QUEUE_TIMEOUT),
            target_host: spec.target_host(),
            cost: check_cost(&spec),
            start_by: now + to_time_delta(max_delay),
            response_timeout: to_time_delta(timeout),
            test_id: Some(test_id),
            wants_preview: false,
            spec_json: &serde_json::to_string(&spec).map_err(Problem::internal)?,
        };
        trials::enqueue(&mut tx, &api.shared.keys, &test_run, &agents).await?;
        pending_monitors.push(PendingMonitor {
            id: test_run.id,
            item,
            quorum: spec.policy.quorum,
            trace_url: spec.trace_url,
            missing_regions,
        });
    }
    tx.commit().await?;
    api.shared.wake_signals.confirmations.notify_one();

    let progress = TestProgress {
        api: api.clone(),
        organisation,
        test_id,
        total,
        finished_monitors,
        pending_monitors,
    };
    Ok(if is_streaming {
        ([(CONTENT_TYPE, NDJSON_CONTENT_TYPE)], progress.into_ndjson_stream()).into_response()
    } else {
        Json(progress.wait_for_all().await?).into_response()
    })
}

async fn enforce_rate_limit(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitor_count: usize,
    now: Timestamp,
) -> Result<(), Problem> {
    let recent_count =
        trials::count_recent_automated_runs(tx, organisation, now - to_time_delta(MINUTE)).await?;
    if recent_count + i64::try_from(monitor_count).unwrap_or(MAX_TESTED_MONITORS_PER_MINUTE)
        > MAX_TESTED_MONITORS_PER_MINUTE
    {
        return Err(Problem::too_many_requests(MINUTE / 4));
    }
    Ok(())
}

/// Redacts a target that hasn't been validated, and so may still contain a password.
fn display_target(target: &str) -> String {
    if let Some((bare_url, _)) = split_url_credentials(target) {
        return redact_target(&bare_url);
    }
    match parse_url(target) {
        Err(_) if target.contains('@') => MASK.to_owned(),
        _ => redact_target(target),
    }
}

/// Prepares a monitor for testing. Returns its result entry and, if the monitor can be checked, its
/// specification with secrets resolved.
async fn prepare_for_test(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    SelectedMonitor { name, draft, stored_monitor: stored }: SelectedMonitor,
    base_url: Option<&UrlPrefix>,
    inline_secrets: &NamedSecrets,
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

    draft.value.move_url_credentials();
    let is_retargeted = base_url.is_none_or(|base| retarget_monitor(&mut draft.value, base));
    item.target = display_target(&draft.value.target);
    let skip_reason = match &draft.value {
        _ if !draft.problems.is_empty() => None,
        spec if !spec.enabled => Some("the monitor is paused"),
        spec if spec.kind == Kind::Heartbeat => Some("heartbeat monitors cannot be tested"),
        _ => (!is_retargeted)
            .then_some("the base URL does not apply to any of the monitor's requests"),
    };
    if let Some(reason) = skip_reason {
        return Ok((TestedMonitor { skipped: Some(reason.to_owned()), ..item }, None));
    }

    let stored_monitor = stored.as_ref().map(|(id, spec)| (*id, spec));
    let resolve_result = match validate_draft(draft, stored_monitor.map(|(_, spec)| spec))
        .into_result(Vec::new())
    {
        Ok(spec) => {
            authorise(tx, caller, stored_monitor.map(|(_, spec)| spec), &spec).await?;
            secrets::resolve_with_overrides(tx, api, caller, &spec, stored_monitor, inline_secrets)
                .await
        }
        Err(problems) => Err(Problem::invalid(problems)),
    };
    Ok(match resolve_result {
        Ok(resolved_spec) => (item, Some(resolved_spec.spec)),
        Err(problem) if caller.is_team_editor && problem.is_forbidden() => return Err(problem),
        Err(problem) => {
            let errors =
                problem.into_field_errors()?.into_iter().map(advice::append_hint).collect();
            (TestedMonitor { errors, ..item }, None)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn displayed_target_has_no_password() {
        for (target, expected) in [
            ("http://ann:hunter22@a.test/", "http://a.test/"),
            ("http://ann:p@ss/word@a.test/", MASK),
            ("http://a.test/@me", "http://a.test/@me"),
        ] {
            assert_eq!(display_target(target), expected);
        }
    }
}
