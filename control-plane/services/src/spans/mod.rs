//! OpenTelemetry span export. Unrelated to the `trace` and `traces` modules, which handle
//! traceroutes.
//!
//! | Module | Contents |
//! |---|---|
//! | `exporter` | `OTEL_*` variables, sampling, and the export queue |
//! | `span` | In-progress spans |
//! | `request` | Spans for API requests |
//! | `ingest` | Selects checks to export, and tracks which of them changed an incident |
//! | `check` | Spans for exported checks |
//! | `delivery` | Spans for notification delivery attempts |
//!
//! Check spans bypass the SDK's tracer, because they have derived IDs and past timestamps.
//!
//! Attributes are limited to IDs, names, numbers and fixed strings. URLs, headers, messages and
//! recipients may contain secrets, so they are never recorded.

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
