//! HTTP requests for domain checks.

use crate::probe::deadline::{Deadline, with_deadline};
use crate::probe::failure::Failure;
use crate::probe::http::{HttpProbe, Session};
use crate::probe::{CheckId, Probe, ProbeContext};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Observation;
use std::time::Duration;

/// Sends an HTTP request and returns the response body.
pub(super) async fn get_body(
    context: &ProbeContext,
    check: &CheckId<'_>,
    request_spec: &MonitorSpec,
    deadline: &mut Deadline<'_>,
    observation: &mut Observation,
) -> Result<Vec<u8>, Failure> {
    let mut session = Session::with_response_capture();
    HttpProbe::prepare(context, request_spec)?
        .send(context, check, None, &mut session, deadline, observation)
        .await?;
    Ok(session.take_response().body)
}

/// Downloads the registry list from `url`. The request doesn't identify the monitor.
pub(super) async fn get_registry_list(
    context: &ProbeContext,
    check: &CheckId<'_>,
    url: &str,
    timeout: Duration,
) -> Result<Vec<u8>, String> {
    let mut request_spec = MonitorSpec::http("registries", url);
    request_spec.http.identify = false;
    let mut list = Vec::new();
    let output = with_deadline!(Span(timeout), |deadline, observation| {
        get_body(context, check, &request_spec, &mut deadline, &mut observation)
            .await
            .map(|body| list = body)
    });
    output.result.map(|()| list).map_err(|failure| failure.message)
}
