//! Lists for routine reviews: upcoming expirations, alert counts and a monitor's revisions.

use crate::{Embedded, Timestamp};
use hyperverge_control_core::audit::Changes;
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A certificate or domain registration that expires soon, or has already expired.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Expiration {
    /// `certificate` or `domain`.
    pub kind: String,
    /// The domain, or the host that presented the certificate. That host can be a redirect's
    /// destination, or belong to a flow step.
    pub host: String,
    pub expires_at: Timestamp,
    /// The number of monitors that observe this certificate or domain.
    pub monitor_count: u64,
    /// The names of up to 20 of those monitors.
    pub monitors: Vec<String>,
}

/// How often a monitor alerted in a period.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AlertCount {
    pub monitor_id: Uuid,
    /// The monitor's latest name.
    pub monitor: String,
    /// Whether the monitor has been deleted.
    #[serde(default)]
    pub deleted: bool,
    /// The number of incidents whose alert reached a channel. Each counts once, regardless of
    /// reminders and of how many channels received it.
    pub alerts: u64,
    /// The number of incidents, including those that were silenced or too minor for an alert.
    pub incidents: u64,
    /// The number of outages that count against uptime, as in a report. An incident of a flapping
    /// monitor can contain several.
    #[serde(default)]
    pub outages: u64,
    /// How long any of those incidents was ongoing within the period.
    pub duration_seconds: u64,
    /// When the latest incident started.
    pub last_started_at: Timestamp,
}

/// A version of a monitor's settings.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MonitorRevision {
    pub revision: i64,
    pub created_at: Timestamp,
    /// Who saved the revision: an email address, or `token <name>`. For a named secret's new value, who
    /// changed that secret. Null if the audit log entry has expired.
    pub actor: Option<String>,
    /// The fields that differ from the previous revision, each as `[before, after]`. A replaced
    /// secret is listed as `secrets`, or a named secret as `secret.<name>`, without its values.
    /// Empty for the oldest stored revision.
    #[cfg_attr(feature = "openapi", schema(value_type = Object, example = json!({"interval": ["1m", "30s"]})))]
    pub changes: Changes,
    /// The complete settings. To restore them, send this object to `PUT /monitors/{id}`. Old secrets
    /// aren't stored. If the monitor's secrets have changed since this revision, they appear as
    /// `__redacted__outdated__`, which you must replace. Channels, regions and dependencies
    /// have their current names.
    #[cfg_attr(feature = "openapi", schema(value_type = MonitorSpec))]
    pub spec: Embedded<MonitorSpec>,
}
