//! The results of checks.

use crate::{Embedded, Timestamp, Word};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_protocol::outcome::{AnswerHeader, Details, Outcome};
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
    /// The number of the interval in which it was planned.
    pub slot: i64,
    /// The round of confirmation checks that it belongs to. Null for a regular check.
    pub burst_id: Option<Uuid>,
    /// The number of the confirmation check in its region, from 1. 0 for a regular check.
    pub burst_index: i64,
    /// When the check was planned, by the clock of the control plane.
    pub due_at: Timestamp,
    pub started_at: Timestamp,
    pub ended_at: Timestamp,
    /// `ok`, `degraded`, `fail`, `policy` or `unsupported`.
    #[cfg_attr(feature = "openapi", schema(value_type = Outcome))]
    pub outcome: Word<Outcome>,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// The private IP address or host name that the agent's egress policy blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_destination: Option<String>,
    pub phases: Phases,
    /// The address that was reached, or the last one that was tried.
    pub address: Option<String>,
    /// The status of the protocol, such as the HTTP status.
    pub status: Option<i64>,
    pub certificate_expires_at: Option<Timestamp>,
    /// The beginning of the answer, if the check failed.
    pub sample: Option<String>,
    pub redirects: i64,
    pub body_bytes: i64,
    /// More results of this kind of check, such as the HTTP version, certificate, DNS answers or
    /// packet loss.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Details>))]
    pub details: Option<Embedded<Details>>,
    /// Whether the times are wrong, because the agent's host has had no contact with the control
    /// plane since it started.
    pub undated: bool,
    /// The trace that the check has named in `traceparent`, 32 hex digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<String>,
    /// The page of that trace, if the monitor has a `trace_url`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace_url: Option<String>,
}

impl CheckResult {
    /// The link to its trace, or else the id.
    pub fn trace(&self) -> Option<&str> {
        self.trace_url.as_deref().or(self.trace_id.as_deref())
    }

    /// The same, unless the check succeeded.
    pub fn trace_of_failure(&self) -> Option<&str> {
        self.trace().filter(|_| !self.outcome.is(Outcome::Ok))
    }
}

/// The duration of each phase, in milliseconds. Null for a phase that did not happen.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Phases {
    pub resolve: Option<f64>,
    pub connect: Option<f64>,
    pub tls: Option<f64>,
    /// From the end of the request to the first byte of the answer.
    pub processing: Option<f64>,
    pub transfer: Option<f64>,
}

/// The results of one check from each region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Check {
    /// The verdict if all further checks had the same results: `up`, `degraded`, `down` or
    /// `unknown`.
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    /// One check from each region, sorted by region.
    pub items: Vec<CheckResult>,
    pub missing: Vec<MissingRegion>,
    /// Only with `preview=true`, in the whole answer, if a region got an HTTP answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preview: Option<Preview>,
}

/// The HTTP answers that one region got. A failing region is preferred.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Preview {
    pub region: String,
    /// The last answer, or that of each step of a flow.
    pub answers: Vec<PreviewAnswer>,
}

/// An answer without cookies. `***` stands for secrets, taken values and fields with secret names.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PreviewAnswer {
    /// The name of the step, in a flow.
    pub step: Option<String>,
    pub status: u32,
    pub headers: Vec<AnswerHeader>,
    /// Null if the check uses a stored or named secret, and you are no admin.
    pub body: Option<String>,
    /// Whether this is only the beginning of the body.
    pub truncated: bool,
}

/// A region without a result.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MissingRegion {
    pub region: String,
    pub why: String,
}
