//! HTTP requests for domain checks.

use crate::probe::deadline::{Deadline, timed};
use crate::probe::failure::Failure;
use crate::probe::http::{HttpProbe, Session};
use crate::probe::{CheckId, Probe, ProbeContext};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Observation;
use std::time::Duration;

/// Sends an HTTP request and returns the response body.
pub(super) async fn body(
    context: &ProbeContext,
    check: &CheckId<'_>,
    call: &MonitorSpec,
    deadline: &mut Deadline<'_>,
    seen: &mut Observation,
) -> Result<Vec<u8>, Failure> {
    let mut session = Session::keeping_answer();
    HttpProbe::prepare(context, call)?
        .ask(context, check, None, &mut session, deadline, seen)
        .await?;
    Ok(session.take_answer().body)
}

/// Downloads the registry list from `url`. The request doesn't identify the monitor.
pub(super) async fn list(
    context: &ProbeContext,
    check: &CheckId<'_>,
    url: &str,
    patience: Duration,
) -> Result<Vec<u8>, String> {
    let mut call = MonitorSpec::http("registries", url);
    call.http.identify = false;
    let mut list = Vec::new();
    let ended = timed!(Span(patience), |deadline, seen| {
        body(context, check, &call, &mut deadline, &mut seen).await.map(|body| list = body)
    });
    ended.judged.map(|()| list).map_err(|failure| failure.message)
}
