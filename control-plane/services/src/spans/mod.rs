//! OpenTelemetry spans. The modules named `trace` and `traces` are about routes instead.
//!
//! | file | has |
//! |---|---|
//! | `exporter` | the `OTEL_*` variables, sampling, and the queue to the collector |
//! | `span` | a span under way |
//! | `request` | the span of an API request |
//! | `ingest` | which stored checks are exported, and which of them changed an incident |
//! | `check` | the spans of such a check |
//! | `delivery` | the span of an attempt to notify |
//!
//! Spans of checks have derived ids and lie in the past, so they bypass the SDK's tracer.
//!
//! An attribute is an id, a name, a number or a fixed word. URLs, headers, messages and recipients
//! may hold secrets, and never go into a span.

mod check;
mod delivery;
mod exporter;
mod ingest;
mod request;
mod span;

pub(crate) use delivery::DeliveryTrace;
pub use exporter::{Exporter, export_timeout};
pub use ingest::IncidentEvent;
pub use ingest::StoredChecks;
pub use request::RequestSpan;
