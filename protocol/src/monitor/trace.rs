//! The `trace` and `trace_url` options, which link checks to the target's distributed traces.

use super::{Kind, MonitorSpec, Problems};
use crate::limits::MAX_TARGET_BYTES;
use crate::trace_context::TRACEPARENT;
use serde::Deserialize;

/// The trace ID placeholder in `trace_url`, including the percent-encoded forms shown in a
/// browser's address bar.
const PLACEHOLDERS: [&str; 3] = ["{trace_id}", "%7Btrace_id%7D", "%7btrace_id%7d"];

/// Substitutes `trace_id` into a monitor's `trace_url` template.
pub fn trace_link(template: &str, trace_id: &str) -> String {
    PLACEHOLDERS
        .iter()
        .fold(template.to_owned(), |link, placeholder| link.replace(placeholder, trace_id))
}

/// Returns `true` if a specification's JSON contains `trace: true`.
///
/// The flag is sent to agents separately from the specification, because 0.6.0 agents read it
/// only from the assignment.
pub fn sends_traceparent(json: &str) -> bool {
    #[derive(Deserialize)]
    struct TraceFlag {
        trace: bool,
    }
    json.contains("\"trace\"") && serde_json::from_str(json).is_ok_and(|flag: TraceFlag| flag.trace)
}

pub(super) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    if let Some(template) = &spec.trace_url {
        check_template(template, problems);
    }
    if !spec.trace {
        return;
    }

    problems.require(
        matches!(spec.kind, Kind::Http | Kind::Flow | Kind::Grpc | Kind::Websocket),
        "trace",
        "is only supported for http, flow, grpc and websocket checks",
    );

    let step_headers = spec.flow.steps.iter().map(|step| &step.headers);
    let headers =
        step_headers.chain([&spec.http.headers, &spec.websocket.headers, &spec.grpc.metadata]);
    problems.require(
        !headers.flatten().any(|(name, _)| name.eq_ignore_ascii_case(TRACEPARENT)),
        "trace",
        "must be false if the monitor sets its own traceparent header",
    );
}

fn check_template(template: &str, problems: &mut Problems) {
    let link = trace_link(template, "0");
    let url = url::Url::parse(&link).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let is_valid_text = template.len() <= MAX_TARGET_BYTES && !template.contains(char::is_control);
    problems.require(
        is_valid_text && url.is_some() && link != template && !link.contains("{0}"),
        "trace_url",
        "must be a URL containing {trace_id} in single braces, such as \
         https://jaeger.example.com/trace/{trace_id}",
    );
    problems.require(
        url.is_none_or(|url| url.password().is_none()),
        "trace_url",
        "must not contain a password, because the URL is visible to viewers",
    );
}
