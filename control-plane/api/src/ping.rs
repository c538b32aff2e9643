//! `/ping/{key}`, which receives heartbeat pings from jobs by GET or POST.

use super::{Api, Problem};
use crate::limits::{JOB_LOG_BYTES, JOB_LOG_READ_BYTES};
use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::routing::get;
use http_body_util::BodyExt;
use hyperverge_control_base::clock;
use hyperverge_control_core::heartbeat::{PingKind, redact_log};
use hyperverge_control_services::evaluation::record_ping;
use hyperverge_control_store::heartbeats::{self, JobReport};
use hyperverge_control_store::job_spool::{JobSpool, SpooledReport};

const ACCEPTED: &str = "OK\n";
/// The error message for an unrecognised final path segment.
const ENDINGS: &str = "must be start, fail, log or an exit code";

pub(super) fn router() -> Router<Api> {
    Router::new()
        .route("/ping/{key}", get(succeeded).post(succeeded))
        .route("/ping/{key}/{what}", get(reported).post(reported))
}

async fn succeeded(api: State<Api>, Path(key): Path<String>, body: Body) -> Answer {
    take(api, &key, (PingKind::Success, None), body).await
}

async fn reported(
    api: State<Api>,
    Path((key, what)): Path<(String, String)>,
    body: Body,
) -> Answer {
    let report = match (what.to_ascii_lowercase().as_str(), what.parse::<i64>()) {
        ("start", _) => (PingKind::Start, None),
        ("fail", _) => (PingKind::Failure, None),
        ("log", _) => (PingKind::Log, None),
        (_, Ok(0)) => (PingKind::Success, Some(0)),
        (_, Ok(code)) => (PingKind::Failure, Some(code)),
        (_, Err(_)) => return Err(Problem::malformed(format!("the end of the path {ENDINGS}"))),
    };
    take(api, &key, report, body).await
}

type Answer = Result<&'static str, Problem>;

/// Stores a ping and evaluates the monitor immediately, unless the ping has to be spooled to disk.
async fn take(
    State(api): State<Api>,
    key: &str,
    (kind, exit_code): (PingKind, Option<i64>),
    body: Body,
) -> Answer {
    let log = end_of(body).await;

    // Look up the key in a read transaction, so that unknown keys never block writers.
    let mut read = api.shared.store.read().await?;
    let found = heartbeats::find_by_key(&mut read, key).await?;
    let job @ (organisation_id, monitor_id) = found.ok_or_else(|| Problem::not_found("job"))?;
    let (at, log) = (read.now().await?, redact_log(&log, key));
    drop(read);

    let report = JobReport { id: clock::new_id(), at, kind, exit_code, log };
    let spooled = |report| SpooledReport { organisation_id, monitor_id, report };
    let mut tx = match api.shared.store.job_spool() {
        None => api.shared.store.begin().await?,
        Some(spool) if spool.has_reports_for(monitor_id).await? => {
            return defer(&api, &spool, spooled(report)).await;
        }
        Some(spool) => tokio::select! {
            () = api.bulk_writes.wait_for_bulk_writer() => return defer(&api, &spool, spooled(report)).await,
            tx = api.shared.store.begin() => tx?,
        },
    };

    let wait = api.shared.settings().correlator.group_wait();
    let summary = record_ping(&mut tx, job, &report, wait).await?;
    let summary = summary.ok_or_else(|| Problem::not_found("job"))?;
    tx.commit().await?;

    summary.record_metrics(&api.shared.metrics);
    if summary.intents > 0 {
        api.shared.wake.correlator.notify_one();
    }
    Ok(ACCEPTED)
}

/// Spools the ping for the `job_reports` task to process later.
async fn defer(api: &Api, spool: &JobSpool, report: SpooledReport) -> Answer {
    if !spool.add(report).await? {
        return Err(Problem::unavailable("too many reports wait for the database; try again"));
    }
    api.shared.wake.job_reports.notify_one();
    Ok(ACCEPTED)
}

/// Returns the end of the job's log, which usually contains the error. An oversized log is
/// truncated rather than failing the ping.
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
    // Drop any partial character left by truncation, and replace NUL bytes, which the database
    // rejects.
    text.trim_start_matches(char::REPLACEMENT_CHARACTER).replace('\0', " ")
}
