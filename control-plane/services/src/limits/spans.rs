//! Limits for exporting OpenTelemetry spans.

use std::time::Duration;

/// Maximum number of sampled checks queued for export. Checks that changed an incident have an
/// additional allowance of the same size.
pub const MAX_QUEUED_SPAN_CHECKS: usize = 2_000;
/// Maximum number of spans queued for the collector, unless overridden by
/// `OTEL_BSP_MAX_QUEUE_SIZE`.
pub const SPAN_QUEUE_CAPACITY: usize = 16_384;
/// Timeout for requests to the collector, unless overridden by `OTEL_EXPORTER_OTLP_TIMEOUT`.
pub const SPAN_EXPORT_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for flushing the remaining spans at shutdown.
pub const SPAN_FLUSH_TIMEOUT: Duration = Duration::from_millis(500);
