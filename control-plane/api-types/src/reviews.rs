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
    /// The host that the monitors check. A certificate can also belong to a redirect's destination.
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
    /// The monitor's current name.
    pub monitor: String,
    /// The number of incidents whose alert reached a channel. Each counts once, regardless of
    /// reminders and of how many channels received it.
    pub alerts: u64,
    /// The number of incidents, including those that were silenced or too minor for an alert.
    pub incidents: u64,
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
    /// Who saved the revision: an email address, or `token <name>`. Null if the revision only picked
    /// up a named secret's new value, or if its audit log entry has expired.
    pub actor: Option<String>,
    /// The fields that differ from the previous revision, each as `[before, after]`. A replaced
    /// secret is listed as `secrets`, without its values. Empty for the oldest stored revision.
    #[cfg_attr(feature = "openapi", schema(value_type = Object, example = json!({"interval": ["1m", "30s"]})))]
    pub changes: Changes,
    /// The complete settings. To restore them, send this object to `PUT /monitors/{id}`. Old secrets
    /// aren't stored, so `__redacted__` keeps the current value. Channels, regions and dependencies
    /// have their current names.
    #[cfg_attr(feature = "openapi", schema(value_type = MonitorSpec))]
    pub spec: Embedded<MonitorSpec>,
}
