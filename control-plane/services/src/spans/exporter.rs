//! Configures the span exporter from `OTEL_*` variables, samples traces and queues spans.
//!
//! The SDK sends spans from a background thread and drops them when its queue is full, so a slow
//! collector never blocks the caller.

use super::check::PendingChecks;
use crate::limits::{SPAN_EXPORT_TIMEOUT, SPAN_FLUSH_TIMEOUT, SPAN_QUEUE_CAPACITY};
use hyperverge_control_core::ids::ProcessId;
use opentelemetry::trace::{SpanKind, TraceId};
use opentelemetry::{Context, KeyValue};
use opentelemetry_http::HttpClient;
use opentelemetry_otlp::{SpanExporter, WithHttpConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::resource::EnvResourceDetector;
use opentelemetry_sdk::trace::{
    BatchConfigBuilder, BatchSpanProcessor, OTEL_BSP_MAX_QUEUE_SIZE, Sampler, SamplingDecision,
    ShouldSample, SpanData, SpanProcessor,
};
use std::time::Duration;
use tracing::warn;

/// An invalid `OTEL_*` variable. Messages never include the value, which may contain an API key.
#[derive(Debug, thiserror::Error)]
pub enum ExporterConfigError {
    #[error("OTEL_EXPORTER_OTLP_PROTOCOL must be http/protobuf")]
    Protocol,
    #[error(
        "OTEL_EXPORTER_OTLP_ENDPOINT must be a URL, and OTEL_EXPORTER_OTLP_COMPRESSION must be \
         gzip or none"
    )]
    Transport,
    #[error(
        "OTEL_TRACES_SAMPLER must be always_on, always_off or traceidratio, optionally prefixed \
         with parentbased_"
    )]
    Sampler,
    #[error("OTEL_TRACES_SAMPLER_ARG must be a number from 0 to 1, such as 0.01")]
    Ratio,
}

#[derive(Debug)]
pub struct Exporter {
    processor: BatchSpanProcessor,
    sampler: Sampler,
    pub(super) checks: PendingChecks,
}

impl Exporter {
    /// Creates an exporter, or returns `None` if no collector is configured. `instance_id`
    /// identifies this process.
    pub fn from_environment(
        client: impl HttpClient + 'static,
        instance_id: ProcessId,
    ) -> Result<Option<Self>, ExporterConfigError> {
        let is_disabled = normalised_env_var("OTEL_SDK_DISABLED")
            .is_some_and(|value| value == "true")
            || normalised_env_var("OTEL_TRACES_EXPORTER")
                .is_some_and(|value| !value.contains("otlp"));
        if is_disabled || otlp_env_var("ENDPOINT").is_none() {
            return Ok(None);
        }
        if otlp_env_var("PROTOCOL").is_some_and(|protocol| protocol != "http/protobuf") {
            return Err(ExporterConfigError::Protocol);
        }

        let sampler = sampler_from_env()?;
        let otlp_exporter = SpanExporter::builder().with_http().with_http_client(client).build();
        let mut batch_config = BatchConfigBuilder::default();
        if normalised_env_var(OTEL_BSP_MAX_QUEUE_SIZE).is_none() {
            batch_config = batch_config.with_max_queue_size(SPAN_QUEUE_CAPACITY);
        }
        let mut processor = BatchSpanProcessor::new(
            otlp_exporter.map_err(|_| ExporterConfigError::Transport)?,
            batch_config.build(),
        );
        processor.set_resource(&build_resource(instance_id));
        Ok(Some(Self { processor, sampler, checks: PendingChecks::default() }))
    }

    pub(super) fn should_sample(&self, trace_id: [u8; 16], parent: Option<&Context>) -> bool {
        let id = TraceId::from_bytes(trace_id);
        let result = self.sampler.should_sample(parent, id, "", &SpanKind::Internal, &[], &[]);
        result.decision == SamplingDecision::RecordAndSample
    }

    /// Returns `true` if incident traces are exported. They are rare and important, so any non-zero
    /// sampling ratio keeps all of them.
    pub(super) fn should_sample_incidents(&self) -> bool {
        // The lowest possible trace ID is sampled at every ratio except 0.
        self.should_sample([0; 16], None)
    }

    pub(super) fn enqueue(&self, span: SpanData) {
        self.processor.on_end(span);
    }

    /// Flushes queued spans, blocking for at most [`SPAN_FLUSH_TIMEOUT`].
    pub fn shut_down(&self) {
        if self.processor.shutdown_with_timeout(SPAN_FLUSH_TIMEOUT).is_err() {
            warn!("failed to export the remaining spans before shutdown");
        }
    }
}

/// Returns the timeout for requests to the collector.
pub fn export_timeout() -> Duration {
    let ms = otlp_env_var("TIMEOUT").and_then(|ms| ms.parse().ok());
    ms.filter(|ms| *ms > 0).map_or(SPAN_EXPORT_TIMEOUT, Duration::from_millis)
}

/// Parses the sampler configuration strictly, because the SDK would silently export everything
/// after a typo.
fn sampler_from_env() -> Result<Sampler, ExporterConfigError> {
    let name = normalised_env_var("OTEL_TRACES_SAMPLER")
        .unwrap_or_else(|| "parentbased_always_on".to_owned());
    let root_sampler_name = name.strip_prefix("parentbased_");
    let sampler = match root_sampler_name.unwrap_or(&name) {
        "always_on" => Sampler::AlwaysOn,
        "always_off" => Sampler::AlwaysOff,
        "traceidratio" => {
            let ratio = normalised_env_var("OTEL_TRACES_SAMPLER_ARG")
                .map_or(Some(1.0), |value| value.parse().ok());
            let ratio = ratio.filter(|ratio| (0.0..=1.0).contains(ratio));
            Sampler::TraceIdRatioBased(ratio.ok_or(ExporterConfigError::Ratio)?)
        }
        _ => return Err(ExporterConfigError::Sampler),
    };
    Ok(if root_sampler_name.is_some() { Sampler::ParentBased(Box::new(sampler)) } else { sampler })
}

/// Builds the resource attributes. Environment variables override the built-in defaults.
fn build_resource(instance_id: ProcessId) -> Resource {
    let name = std::env::var("OTEL_SERVICE_NAME").ok().filter(|name| !name.is_empty());
    Resource::builder()
        .with_service_name("hyperverge-control-plane")
        .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
        .with_attribute(KeyValue::new("service.instance.id", instance_id.to_string()))
        .with_detector(Box::new(EnvResourceDetector::new()))
        .with_attributes(name.map(|name| KeyValue::new("service.name", name)))
        .build()
}

/// Reads a trace-specific OTLP variable, falling back to the generic variable.
fn otlp_env_var(name: &str) -> Option<String> {
    normalised_env_var(&format!("OTEL_EXPORTER_OTLP_TRACES_{name}"))
        .or_else(|| normalised_env_var(&format!("OTEL_EXPORTER_OTLP_{name}")))
}

fn normalised_env_var(variable: &str) -> Option<String> {
    let value = std::env::var(variable).ok()?.trim().to_ascii_lowercase();
    (!value.is_empty()).then_some(value)
}
