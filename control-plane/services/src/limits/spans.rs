//! Limits of the export of OpenTelemetry spans.

use std::time::Duration;

/// Sampled checks that wait for that. As many again may wait if they changed an incident.
pub const SPAN_CHECKS: usize = 2_000;
/// Spans that wait for the collector, unless `OTEL_BSP_MAX_QUEUE_SIZE` is set.
pub const SPAN_QUEUE: usize = 16_384;
/// How long the collector has to answer, unless `OTEL_EXPORTER_OTLP_TIMEOUT` is set.
pub const SPAN_EXPORT: Duration = Duration::from_secs(10);
/// How long a stopping process tries to export its last spans.
pub const SPAN_FLUSH: Duration = Duration::from_millis(500);
