//! What happens next to an open incident.

use crate::{ActiveSuppression, Timestamp};
use hyperverge_protocol::duration::Span;
use serde::{Deserialize, Serialize};

/// Why an incident stays open although its monitor is up at times.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = IncidentFlapping))]
pub struct Flapping {
    /// The monitor flaps from this many openings and resolutions within `within`.
    pub changes: u32,
    pub within: Span,
    /// How long it must be up without a break.
    pub settle: Span,
    /// When the incident resolves if the monitor stays up. Null while the monitor is not up.
    pub resolves_at: Option<Timestamp>,
}

/// What is sent next about an incident and the group that it leads, if nothing changes.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentFollowUps {
    /// How many of these incidents are open and not acknowledged.
    pub unacknowledged: usize,
    /// How many of them are open and acknowledged.
    pub acknowledged: usize,
    /// Set if all open ones are suppressed now.
    pub suppression: Option<ActiveSuppression>,
    /// The next step of an escalation within 8 days.
    pub escalation: Option<FollowUp>,
    /// The next reminder within 8 days.
    pub reminder: Option<FollowUp>,
}

/// Notifications that are sent unless somebody acknowledges the incident.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FollowUp {
    pub at: Timestamp,
    /// The names of the channels.
    pub channels: Vec<String>,
    /// Those of `channels` that are disabled. Their notifications become dead letters.
    pub disabled_channels: Vec<String>,
    /// The route that escalates. Null for a reminder.
    pub route: Option<String>,
    /// The number of its step, from 1.
    pub step: Option<usize>,
}
