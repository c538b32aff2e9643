//! A span builder, and helpers for trace contexts.

use super::Exporter;
use hyperverge_control_base::clock;
use hyperverge_protocol::trace_context::{TRACEPARENT, TraceContext};
use opentelemetry::propagation::TextMapPropagator;
use opentelemetry::trace::{
    SpanContext, SpanId, SpanKind, Status, TraceContextExt, TraceFlags, TraceId, TraceState,
};
use opentelemetry::{Context, InstrumentationScope, KeyValue, Value};
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{SpanData, SpanEvents, SpanLinks};
use std::borrow::Cow;
use std::collections::HashMap;
use std::time::SystemTime;

#[derive(Debug)]
#[must_use = "only an ended span is exported"]
pub(super) struct Span(SpanData);

impl Span {
    pub(super) fn new(
        name: impl Into<Cow<'static, str>>,
        context: TraceContext,
        parent: Option<TraceContext>,
        start: SystemTime,
    ) -> Self {
        let trace = TraceId::from_bytes(context.trace_id);
        let span = SpanId::from_bytes(context.span_id);
        Self(SpanData {
            span_context: SpanContext::new(
                trace,
                span,
                TraceFlags::SAMPLED,
                false,
                TraceState::NONE,
            ),
            parent_span_id: parent
                .map_or(SpanId::INVALID, |parent| SpanId::from_bytes(parent.span_id)),
            parent_span_is_remote: false,
            span_kind: SpanKind::Internal,
            name: name.into(),
            start_time: start,
            end_time: start,
            attributes: Vec::new(),
            dropped_attributes_count: 0,
            events: SpanEvents::default(),
            links: SpanLinks::default(),
            status: Status::Unset,
            instrumentation_scope: InstrumentationScope::builder("hyperverge").build(),
        })
    }

    pub(super) fn kind(mut self, kind: SpanKind) -> Self {
        self.0.parent_span_is_remote =
            kind == SpanKind::Server && self.0.parent_span_id != SpanId::INVALID;
        self.0.span_kind = kind;
        self
    }

    pub(super) fn with_attribute(self, key: &'static str, value: impl Into<Value>) -> Self {
        self.with_optional_attribute(key, Some(value))
    }

    pub(super) fn with_optional_attribute(
        mut self,
        key: &'static str,
        value: Option<impl Into<Value>>,
    ) -> Self {
        self.0.attributes.extend(value.map(|value| KeyValue::new(key, value)));
        self
    }

    /// Marks the span as failed if `error_type` is `Some`.
    pub(super) fn error(mut self, error_type: Option<&str>) -> Self {
        if error_type.is_some() {
            self.0.status = Status::error("");
        }
        self.with_optional_attribute("error.type", error_type.map(str::to_owned))
    }

    pub(super) fn end(mut self, exporter: &Exporter, end_time: SystemTime) {
        self.0.end_time = end_time.max(self.0.start_time);
        exporter.enqueue(self.0);
    }
}

/// Generates a context for a child of `parent`, or for a new trace if `parent` is `None`.
pub(super) fn random_context(parent: Option<TraceContext>) -> TraceContext {
    let trace_id = parent.map_or_else(clock::random_bytes, |parent| parent.trace_id);
    TraceContext { trace_id, span_id: clock::random_bytes() }
}

/// Parses a `traceparent` header. The returned `Context` carries the trace flags that the sampler
/// needs.
pub(super) fn parse_context(traceparent: &str) -> Option<(TraceContext, Context)> {
    let headers = HashMap::from([(TRACEPARENT.to_owned(), traceparent.to_owned())]);
    let remote_context = TraceContextPropagator::new().extract(&headers);
    let span = remote_context.span().span_context().clone();
    let trace_id = span.trace_id().to_bytes();
    let span_id = span.span_id().to_bytes();
    span.is_valid().then_some((TraceContext { trace_id, span_id }, remote_context))
}
