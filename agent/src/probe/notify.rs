//! Sends fallback messages with the HTTP probe, so that the host's egress policy, proxy and trusted
//! CAs apply to them.

use super::deadline::with_deadline;
use super::failure::Failure;
use super::http::{CapturedResponse, HttpProbe, Session};
use super::{CheckId, Probe, ProbeContext};
use crate::limits::FALLBACK_REQUEST_TIMEOUT;
use ::http::header::RETRY_AFTER;
use hyperverge_agent_core::fallback::{SendError, SendErrorKind};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Method, MonitorSpec, StatusRange};
use hyperverge_protocol::outcome::{Outcome, Reason};
use hyperverge_protocol::wire::RequestTemplate;
use serde_json::Value;

/// Connects to the server of `url` without sending a request.
pub(crate) async fn test_connection(context: &ProbeContext, url: &str) -> Result<(), SendError> {
    let probe =
        HttpProbe::prepare(context, &MonitorSpec::http("fallback", url)).map_err(to_send_error)?;
    let output = with_deadline!(Span(FALLBACK_REQUEST_TIMEOUT), |deadline, observation| {
        probe.connect(context, &mut deadline, &mut observation).await
    });
    output.result.map_err(to_send_error)
}

/// Sends one request. It succeeds on a 2xx response whose JSON field `success_field` isn't false.
pub(crate) async fn send(
    context: &ProbeContext,
    request: RequestTemplate,
    success_field: &str,
) -> Result<(), SendError> {
    let probe = HttpProbe::prepare(context, &request_spec(request)).map_err(to_send_error)?;
    let check = CheckId { monitor_name: "", region: "", slot: 0, trace: None };
    let mut session = Session::with_response_capture();
    let output = with_deadline!(Span(FALLBACK_REQUEST_TIMEOUT), |deadline, observation| {
        probe.send(context, &check, None, &mut session, &mut deadline, &mut observation).await
    });

    // Once there is a status, it decides, even if the body couldn't be read.
    match output.observation.status {
        Some(status) => check_response(status, &session.take_response(), success_field),
        None => output.result.map_err(to_send_error),
    }
}

fn request_spec(request: RequestTemplate) -> MonitorSpec {
    let mut spec = MonitorSpec::http("fallback", &request.url);
    spec.http.method = match request.method.as_str() {
        "PUT" => Method::Put,
        "PATCH" => Method::Patch,
        _ => Method::Post,
    };
    spec.http.headers = request.headers;
    spec.http.headers.insert("content-type".to_owned(), request.content_type);
    spec.http.body = Some(request.body);
    // A redirect could pass the credentials to another host.
    spec.http.redirects = 0;
    spec.http.identify = false;
    spec.expect.status = vec![StatusRange { first: 200, last: 599 }];
    spec
}

fn check_response(
    status: u16,
    response: &CapturedResponse,
    success_field: &str,
) -> Result<(), SendError> {
    let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    let message = match status {
        200..=299 if body[success_field].as_bool() != Some(false) => return Ok(()),
        200..=299 => "the receiver rejected the message".to_owned(),
        _ => format!("HTTP {status}"),
    };
    let retry_after = response.headers.get(RETRY_AFTER);
    let retry_after_s = retry_after.and_then(|value| value.to_str().ok()?.parse::<u32>().ok());
    Err(SendError {
        kind: SendErrorKind::from_status(status),
        message,
        // A proxy may report these after it has forwarded the request.
        may_have_arrived: matches!(status, 502 | 504),
        retry_after_ms: i64::from(retry_after_s.unwrap_or(0)) * 1_000,
    })
}

/// Describes a failure by its reason alone, because its message may quote the URL.
fn to_send_error(failure: Failure) -> SendError {
    let reason = failure.reason;
    let message = match reason.short_label() {
        _ if failure.outcome == Outcome::Policy => {
            "the agent's egress policy blocks the receiver; allow it under [egress] in the agent's \
             configuration"
                .to_owned()
        }
        Some(label) => label.to_owned(),
        None => reason.as_str().replace('_', " "),
    };
    let may_have_arrived = matches!(
        reason,
        Reason::TimeoutProcessing | Reason::ResetProcessing | Reason::HttpMalformed
    );
    SendError { kind: SendErrorKind::Connection, message, may_have_arrived, retry_after_ms: 0 }
}
