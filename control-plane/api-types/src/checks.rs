//! Check results.

use crate::{Embedded, OpenEnum, Timestamp};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_protocol::outcome::{Details, Outcome, ResponseHeader};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The result of a check.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct CheckResult {
    pub region: String,
    pub agent_id: String,
    /// The revision of the monitor that was checked.
    pub revision: i64,
    /// The sequence number of the check in the monitor's schedule. It increases by one every
    /// interval.
    pub slot: i64,
    /// Identifies the batch of extra checks run to confirm a failure. Null for a scheduled check.
    pub burst_id: Option<Uuid>,
    /// The position of this check among the extra checks run to confirm a failure in its region,
    /// starting from 1. Always 0 for scheduled checks.
    pub burst_index: i64,
    /// When the check was scheduled to run, according to the control plane's clock.
    pub due_at: Timestamp,
    pub started_at: Timestamp,
    pub ended_at: Timestamp,
    /// The check's outcome: `ok`, `degraded`, `fail`, `policy` (blocked by the agent's local
    /// policy) or `unsupported` (the agent cannot run the check).
    #[cfg_attr(feature = "openapi", schema(value_type = Outcome))]
    pub outcome: OpenEnum<Outcome>,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// The private IP address or host name that the agent's egress policy blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_destination: Option<String>,
    pub phases: Phases,
    /// The address that the check connected to, or the last one it tried.
    pub address: Option<String>,
    /// The protocol's status code, such as the HTTP status.
    pub status: Option<i64>,
    pub certificate_expires_at: Option<Timestamp>,
    /// The start of the response, if the check failed.
    pub sample: Option<String>,
    pub redirects: i64,
    pub body_bytes: i64,
    /// Protocol-specific details, such as the HTTP version, certificate, DNS answers or packet
    /// loss.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Details>))]
    pub details: Option<Embedded<Details>>,
    /// Whether the timestamps are unreliable, because the agent had not reached the control plane
    /// since its host booted.
    pub undated: bool,
    /// The trace ID sent in the `traceparent` header, as 32 hex digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<String>,
    /// A link to the trace, if the monitor has a `trace_url`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace_url: Option<String>,
}

impl CheckResult {
    /// Returns the trace URL, falling back to the trace ID.
    pub fn trace(&self) -> Option<&str> {
        self.trace_url.as_deref().or(self.trace_id.as_deref())
    }

    /// Returns the trace URL or ID, or `None` if the check succeeded.
    pub fn trace_of_failure(&self) -> Option<&str> {
        if self.outcome.is(Outcome::Ok) { None } else { self.trace() }
    }
}

/// The duration of each request phase, in milliseconds. Null for a phase that did not run.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Phases {
    pub resolve: Option<f64>,
    pub connect: Option<f64>,
    pub tls: Option<f64>,
    /// Time from sending the request to receiving the first byte of the response.
    pub processing: Option<f64>,
    pub transfer: Option<f64>,
}

/// The results of running a check once in each region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Check {
    /// The status that the monitor would reach if these results persisted: `up`, `degraded`, `down`
    /// or `unknown`.
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: OpenEnum<Verdict>,
    /// One result per region, sorted by region.
    pub items: Vec<CheckResult>,
    pub missing: Vec<MissingRegion>,
    /// A preview of the HTTP response. Included only in the complete result, when `preview=true`
    /// and a region received an HTTP response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preview: Option<Preview>,
}

/// The HTTP responses received by one region. A failing region is chosen if there is one.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Preview {
    pub region: String,
    /// The final response or, for a flow, the response to each step.
    pub answers: Vec<PreviewResponse>,
}

/// An HTTP response with cookies removed. Secrets, captured values and fields with sensitive names
/// are replaced with `***`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(as = PreviewAnswer))]
pub struct PreviewResponse {
    /// The name of the flow step, if any.
    pub step: Option<String>,
    pub status: u32,
    pub headers: Vec<ResponseHeader>,
    /// The response body. Null for non-admins if the check uses a stored or named secret.
    pub body: Option<String>,
    /// Whether the body was truncated.
    pub truncated: bool,
}

/// A region that did not return a result.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MissingRegion {
    pub region: String,
    pub why: String,
}
