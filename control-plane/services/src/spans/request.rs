//! Spans for API requests. They record the route pattern rather than the path, which may contain a
//! token.

use super::Exporter;
use super::span::{Span, parse_context, random_context};
use http::{HeaderMap, StatusCode};
use hyperverge_control_base::clock;
use hyperverge_protocol::trace_context::{TRACEPARENT, TraceContext};
use opentelemetry::trace::SpanKind;
use std::time::Duration;

#[derive(Debug)]
pub struct RequestSpan<'a> {
    /// `None` unless the request is sampled.
    exporter: Option<&'a Exporter>,
    pub context: TraceContext,
    parent: Option<TraceContext>,
}

impl<'a> RequestSpan<'a> {
    /// Starts a span. Returns `None` if the request is not sampled and has no `traceparent` header.
    pub fn start(exporter: Option<&'a Exporter>, headers: &HeaderMap) -> Option<Self> {
        let header = headers.get(TRACEPARENT).and_then(|value| value.to_str().ok());
        let (parent, remote_context) = header.and_then(parse_context).unzip();
        let context = random_context(parent);
        let exporter = exporter
            .filter(|exporter| exporter.should_sample(context.trace_id, remote_context.as_ref()));
        (exporter.is_some() || parent.is_some()).then_some(Self { exporter, context, parent })
    }

    pub fn end(
        self,
        method: &str,
        route: &str,
        request_id: &str,
        status: StatusCode,
        elapsed: Duration,
    ) {
        let Some(exporter) = self.exporter else { return };
        let now = clock::system_time();
        Span::new(format!("{method} {route}"), self.context, self.parent, now - elapsed)
            .kind(SpanKind::Server)
            .with_attribute("http.request.method", method.to_owned())
            .with_attribute("http.route", route.to_owned())
            .with_attribute("http.response.status_code", i64::from(status.as_u16()))
            .with_attribute("hyperverge.request.id", request_id.to_owned())
            .error(status.is_server_error().then_some(status.as_str()))
            .end(exporter, now);
    }
}
