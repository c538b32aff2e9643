//! Jobs that report themselves.

use crate::Timestamp;
use serde::{Deserialize, Serialize};

/// A job with its newest reports.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Heartbeat {
    /// The URL that the job calls to report. Null for viewers, because everybody who knows it can
    /// report.
    pub url: Option<String>,
    /// When the next report is due.
    pub due_at: Timestamp,
    /// The newest reports, the newest first.
    pub reports: Vec<JobReport>,
}
debug_without_fields!(Heartbeat);

/// A report of a job.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct JobReport {
    pub at: Timestamp,
    /// `start`, `success`, `failure` or `log`.
    pub kind: String,
    pub exit_code: Option<i64>,
    /// The last 4 KB of the log that the job sent.
    pub log: String,
}

/// The new address of a job.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NewHeartbeatUrl {
    /// The URL that the job calls to report.
    pub url: String,
}
debug_without_fields!(NewHeartbeatUrl);
