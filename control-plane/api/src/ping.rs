//! `/ping/{key}`: receives the reports of jobs. They can use GET or POST.

use super::{Api, Problem};
use crate::limits::{JOB_LOG_BYTES, JOB_LOG_READ_BYTES};
use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::routing::get;
use http_body_util::BodyExt;
use hyperverge_control_base::clock;
use hyperverge_control_core::heartbeat::{Report, redact_log};
use hyperverge_control_services::evaluation::{LockedJob, evaluate_jobs, lock_job};
use hyperverge_control_store::heartbeats::{self, JobReport};

/// The rule for the end of the path.
const ENDINGS: &str = "must be start, fail, log or an exit code";

pub(super) fn router() -> Router<Api> {
    Router::new()
        .route("/ping/{key}", get(succeeded).post(succeeded))
        .route("/ping/{key}/{what}", get(reported).post(reported))
}

async fn succeeded(api: State<Api>, Path(key): Path<String>, body: Body) -> Answer {
    take(api, &key, (Report::Success, None), body).await
}

async fn reported(
    api: State<Api>,
    Path((key, what)): Path<(String, String)>,
    body: Body,
) -> Answer {
    let report = match (what.to_ascii_lowercase().as_str(), what.parse::<i64>()) {
        ("start", _) => (Report::Start, None),
        ("fail", _) => (Report::Failure, None),
        ("log", _) => (Report::Log, None),
        (_, Ok(0)) => (Report::Success, Some(0)),
        (_, Ok(code)) => (Report::Failure, Some(code)),
        (_, Err(_)) => return Err(Problem::malformed(format!("the end of the path {ENDINGS}"))),
    };
    take(api, &key, report, body).await
}

type Answer = Result<&'static str, Problem>;

/// Stores the report, and evaluates the job at once.
async fn take(
    State(api): State<Api>,
    key: &str,
    (kind, exit_code): (Report, Option<i64>),
    body: Body,
) -> Answer {
    let log = end_of(body).await;
    // An unknown key must not make other writers wait.
    let found = heartbeats::by_key(&mut api.shared.store.read().await?, key).await?;
    let job @ (organisation, _) = found.ok_or_else(|| Problem::not_found("job"))?;
    let log = redact_log(&log, key);
    let mut tx = api.shared.store.begin().await?;
    let wait = api.shared.settings().correlator.group_wait_ms();
    let LockedJob { locked, spec, mut reported, summary: mut turned } =
        lock_job(&mut tx, job, wait).await?.ok_or_else(|| Problem::not_found("job"))?;
    let now = tx.now().await?;
    reported.take(&spec, kind, exit_code, now);
    let report = JobReport { id: clock::new_id(), at: now, kind, exit_code, log };
    heartbeats::add(&mut tx, job, &report, &reported).await?;
    turned.add(evaluate_jobs(&mut tx, organisation, locked, wait, now).await?);
    tx.commit().await?;
    turned.count(&api.shared.metrics);
    if turned.intents > 0 {
        api.shared.wake.correlator.notify_one();
    }
    Ok("OK\n")
}

/// The last bytes of the log, which usually have the error. A log that is too long is cut, and the
/// report still counts.
async fn end_of(mut body: Body) -> String {
    let (mut kept, mut read) = (Vec::new(), 0);
    while let Some(Ok(frame)) = body.frame().await {
        let Some(data) = frame.data_ref() else { continue };
        read += data.len();
        kept.extend_from_slice(data);
        kept.drain(..kept.len().saturating_sub(JOB_LOG_BYTES));
        if read > JOB_LOG_READ_BYTES {
            break;
        }
    }
    let text = String::from_utf8_lossy(&kept);
    // The first character may be incomplete, and the database refuses NUL.
    text.trim_start_matches(char::REPLACEMENT_CHARACTER).replace('\0', " ")
}
