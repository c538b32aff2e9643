//! Configures the span exporter from `OTEL_*` variables, samples traces and queues spans.
//!
//! The SDK sends spans from a background thread and drops them when its queue is full, so a slow
//! collector never blocks the caller.

use super::check::WaitingChecks;
use crate::limits::{SPAN_EXPORT, SPAN_FLUSH, SPAN_QUEUE};
use hyperverge_control_core::ids::ProcessId;
use hyperverge_logging::warn;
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

/// An invalid `OTEL_*` variable. Messages never include the value, which may contain an API key.
#[derive(Debug, thiserror::Error)]
pub enum VariableError {
    #[error("OTEL_EXPORTER_OTLP_PROTOCOL must be http/protobuf")]
    Protocol,
    #[error(
        "OTEL_EXPORTER_OTLP_ENDPOINT must be a URL, and OTEL_EXPORTER_OTLP_COMPRESSION gzip or none"
    )]
    Transport,
    #[error(
        "OTEL_TRACES_SAMPLER must be always_on, always_off or traceidratio, or one of them after parentbased_"
    )]
    Sampler,
    #[error("OTEL_TRACES_SAMPLER_ARG must be a number from 0 to 1, such as 0.01")]
    Ratio,
}

#[derive(Debug)]
pub struct Exporter {
    processor: BatchSpanProcessor,
    sampler: Sampler,
    pub(super) checks: WaitingChecks,
}

impl Exporter {
    /// Creates an exporter, or returns `None` if no collector is configured. `instance_id`
    /// identifies this process.
    pub fn from_environment(
        client: impl HttpClient + 'static,
        run: ProcessId,
    ) -> Result<Option<Self>, VariableError> {
        let is_off = word("OTEL_SDK_DISABLED").is_some_and(|it| it == "true")
            || word("OTEL_TRACES_EXPORTER").is_some_and(|it| !it.contains("otlp"));
        if is_off || otlp_word("ENDPOINT").is_none() {
            return Ok(None);
        }
        if otlp_word("PROTOCOL").is_some_and(|it| it != "http/protobuf") {
            return Err(VariableError::Protocol);
        }

        let sampler = sampler()?;
        let otlp = SpanExporter::builder().with_http().with_http_client(client).build();
        let mut batches = BatchConfigBuilder::default();
        if word(OTEL_BSP_MAX_QUEUE_SIZE).is_none() {
            batches = batches.with_max_queue_size(SPAN_QUEUE);
        }
        let mut processor =
            BatchSpanProcessor::new(otlp.map_err(|_| VariableError::Transport)?, batches.build());
        processor.set_resource(&resource(run));
        Ok(Some(Self { processor, sampler, checks: WaitingChecks::default() }))
    }

    pub(super) fn samples(&self, trace_id: [u8; 16], caller: Option<&Context>) -> bool {
        let id = TraceId::from_bytes(trace_id);
        let result = self.sampler.should_sample(caller, id, "", &SpanKind::Internal, &[], &[]);
        result.decision == SamplingDecision::RecordAndSample
    }

    /// Returns `true` if incident traces are exported. They are rare and important, so any non-zero
    /// sampling ratio keeps all of them.
    pub(super) fn samples_incidents(&self) -> bool {
        // The lowest possible trace ID is sampled at every ratio except 0.
        self.samples([0; 16], None)
    }

    pub(super) fn queue(&self, span: SpanData) {
        self.processor.on_end(span);
    }

    /// Flushes queued spans, blocking for at most [`SPAN_FLUSH`].
    pub fn shut_down(&self) {
        if self.processor.shutdown_with_timeout(SPAN_FLUSH).is_err() {
            warn!("the last spans were not exported");
        }
    }
}

/// Returns the timeout for requests to the collector.
pub fn export_timeout() -> Duration {
    let ms = otlp_word("TIMEOUT").and_then(|ms| ms.parse().ok());
    ms.filter(|ms| *ms > 0).map_or(SPAN_EXPORT, Duration::from_millis)
}

/// Parses the sampler configuration strictly, because the SDK would silently export everything
/// after a typo.
fn sampler() -> Result<Sampler, VariableError> {
    let name = word("OTEL_TRACES_SAMPLER").unwrap_or_else(|| "parentbased_always_on".to_owned());
    let of_roots = name.strip_prefix("parentbased_");
    let sampler = match of_roots.unwrap_or(&name) {
        "always_on" => Sampler::AlwaysOn,
        "always_off" => Sampler::AlwaysOff,
        "traceidratio" => {
            let ratio = word("OTEL_TRACES_SAMPLER_ARG").map_or(Some(1.0), |it| it.parse().ok());
            let ratio = ratio.filter(|ratio| (0.0..=1.0).contains(ratio));
            Sampler::TraceIdRatioBased(ratio.ok_or(VariableError::Ratio)?)
        }
        _ => return Err(VariableError::Sampler),
    };
    Ok(if of_roots.is_some() { Sampler::ParentBased(Box::new(sampler)) } else { sampler })
}

/// Builds the resource attributes. Environment variables override the built-in defaults.
fn resource(run: ProcessId) -> Resource {
    let name = std::env::var("OTEL_SERVICE_NAME").ok().filter(|name| !name.is_empty());
    Resource::builder()
        .with_service_name("hyperverge-control-plane")
        .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
        .with_attribute(KeyValue::new("service.instance.id", run.to_string()))
        .with_detector(Box::new(EnvResourceDetector::new()))
        .with_attributes(name.map(|name| KeyValue::new("service.name", name)))
        .build()
}

/// Reads a trace-specific OTLP variable, falling back to the generic variable.
fn otlp_word(name: &str) -> Option<String> {
    word(&format!("OTEL_EXPORTER_OTLP_TRACES_{name}"))
        .or_else(|| word(&format!("OTEL_EXPORTER_OTLP_{name}")))
}

fn word(variable: &str) -> Option<String> {
    let value = std::env::var(variable).ok()?.trim().to_ascii_lowercase();
    (!value.is_empty()).then_some(value)
}
