//! The gRPC probe (`kind: grpc`).
//!
//! Calls `grpc.health.v1.Health/Check`, which is an HTTP/2 request with a short binary body.

use super::deadline::timed;
use super::failure::Failure;
use super::http::{HttpProbe, LastAnswer, Session};
use super::{CheckId, Ended, Probe, ProbeContext};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{HttpOptions, HttpVersion, Kind, Method, MonitorSpec};
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::probes::grpc;
use hyperverge_protocol::redaction::excerpt;
use percent_encoding::percent_decode;
use prost::Message;

/// Maximum number of characters of the server's `grpc-message` to quote in a failure.
const WORDS: usize = 200;
/// Size of the gRPC message prefix, which holds the compression flag and the message length.
const PREFIX_BYTES: usize = 5;
/// Space-separated names of the `grpc-status` codes, in numeric order starting at 0.
const CODES: &str = "OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND \
    ALREADY_EXISTS PERMISSION_DENIED RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE \
    UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS UNAUTHENTICATED";

/// The `grpc.health.v1.HealthCheckResponse` message.
#[derive(Message)]
struct Health {
    #[prost(int32, tag = "1")]
    status: i32,
}

/// A probe that calls a gRPC server's health service.
#[derive(Debug)]
pub struct GrpcProbe {
    call: HttpProbe,
    timeout: Span,
    /// Name used for the checked service in failure messages.
    shown: String,
}

impl Probe for GrpcProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let service = spec.grpc.service.as_deref().unwrap_or_default();
        let scheme = if spec.grpc.tls { "https" } else { "http" };

        let mut call = spec.clone();
        call.kind = Kind::Http;
        call.target = format!("{scheme}://{}/grpc.health.v1.Health/Check", spec.target);
        let own = [("content-type", "application/grpc"), ("te", "trailers")];
        let own = own.map(|(name, value)| (name.to_owned(), value.to_owned()));
        call.http = HttpOptions {
            method: Method::Post,
            headers: spec.grpc.metadata.clone().into_iter().chain(own).collect(),
            body: Some(question(service)),
            redirects: 0,
            version: HttpVersion::Http2,
            ..spec.http.shared()
        };

        let shown = if service.is_empty() { spec.target.clone() } else { service.to_owned() };
        Ok(Self { call: HttpProbe::prepare(context, &call)?, timeout: spec.timeout(), shown })
    }

    async fn run(&self, context: &ProbeContext, check: &CheckId<'_>) -> Ended {
        let mut session = Session::keeping_answer();
        let mut ended = timed!(self.timeout, |deadline, seen| {
            let asked = self.call.ask(context, check, None, &mut session, &mut deadline, &mut seen);
            let (asked, answer) = (asked.await, session.take_answer());
            // An error reported by the server takes precedence over an exceeded limit.
            if answer.fields.is_empty() { asked } else { self.judge(&answer).and(asked) }
        });

        // Drop the HTTP details and the binary body, which aren't useful to users.
        if let Some(details) = &mut ended.seen.details {
            details.http = None;
        }
        ended.seen.sample = Vec::new();
        ended
    }
}

impl GrpcProbe {
    fn judge(&self, answer: &LastAnswer) -> Result<(), Failure> {
        let field = |name| answer.fields.get(name).map(|value| value.as_bytes());
        let code = field("grpc-status").map_or("0".into(), String::from_utf8_lossy);
        let name =
            code.parse().ok().and_then(|code| CODES.split(' ').nth(code)).unwrap_or("UNKNOWN");
        let (reason, what) = match name {
            "OK" => return self.judge_health(&answer.body),
            "UNAUTHENTICATED" | "PERMISSION_DENIED" => (&grpc::LOGIN, "refuses the call"),
            "UNIMPLEMENTED" => (&grpc::NOT_SERVING, "has no health service"),
            "NOT_FOUND" => (&grpc::NOT_SERVING, "is not known to the health service"),
            _ => (&grpc::NOT_SERVING, "answers with an error"),
        };

        let words = percent_decode(field("grpc-message").unwrap_or_default()).decode_utf8_lossy();
        let said = format!("{name}: {}", excerpt(&words, WORDS));
        let message = format!("{} {what} ({})", self.shown, said.trim_end_matches([':', ' ']));
        Err(Failure::target(Reason::Of(reason), message))
    }

    fn judge_health(&self, body: &[u8]) -> Result<(), Failure> {
        let health = body.get(PREFIX_BYTES..).and_then(|message| Health::decode(message).ok());
        let what = match health.map(|health| health.status) {
            Some(1) => return Ok(()),
            Some(2) => "says that it is not serving (NOT_SERVING)",
            Some(3) => "is not known to the health service (SERVICE_UNKNOWN)",
            _ => "does not say that it is serving",
        };
        Err(Failure::target(Reason::Of(&grpc::NOT_SERVING), format!("{} {what}", self.shown)))
    }
}

/// Encodes an uncompressed, length-prefixed `HealthCheckRequest`, omitting `service` if it is
/// empty.
fn question(service: &str) -> String {
    let length = |bytes: usize| char::from(u8::try_from(bytes).unwrap_or(0));
    if service.is_empty() {
        return "\0\0\0\0\0".to_owned();
    }
    let name = service.len();
    format!("\0\0\0\0{}\n{}{service}", length(name + 2), length(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_names_the_service() {
        assert_eq!(question("").as_bytes(), [0; 5]);
        assert_eq!(question("a.B").as_bytes(), b"\0\0\0\0\x05\n\x03a.B");
        let longest = question(&"x".repeat(grpc::MAX_SERVICE_BYTES));
        assert_eq!(longest.len(), 7 + grpc::MAX_SERVICE_BYTES, "each length is one byte");
    }
}
