//! Upcoming escalations and reminders for open incidents, and the state of flapping incidents.

use crate::{ActiveSuppression, Timestamp};
use hyperverge_protocol::duration::Span;
use serde::{Deserialize, Serialize};

/// The state of an incident that is kept open because its monitor is flapping.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = IncidentFlapping))]
pub struct Flapping {
    /// The number of times the incident must open or resolve during the `within` window to be
    /// considered flapping.
    pub changes: u32,
    pub within: Span,
    /// How long the monitor must stay up continuously for the incident to resolve.
    pub settle: Span,
    /// When the incident will resolve if the monitor stays up. Null if the monitor is not currently
    /// up.
    pub resolves_at: Option<Timestamp>,
}

/// The upcoming reminders and escalations for an incident, assuming that nothing changes. For a
/// group's primary incident, they cover the whole group.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentFollowUps {
    /// The number of open incidents that have not been acknowledged.
    pub unacknowledged: usize,
    /// The number of open incidents that have been acknowledged.
    pub acknowledged: usize,
    /// The names of up to 30 monitors or other resources affected by the open incidents.
    /// Acknowledging or silencing this incident covers all of the open incidents.
    pub subjects: Vec<String>,
    /// The names of the channels that have been alerted about any of the open incidents.
    pub alerted_channels: Vec<String>,
    /// The silence or maintenance window in effect, if notifications for all of the open incidents
    /// are suppressed.
    pub suppression: Option<ActiveSuppression>,
    /// The next escalation step, if one is due within 8 days.
    pub escalation: Option<FollowUp>,
    /// The next reminder, if one is due within 8 days.
    pub reminder: Option<FollowUp>,
    /// For a team editor, their teams that have an open incident here. If there are any, the other
    /// fields only cover the incidents of these teams.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_teams: Vec<String>,
}

/// A notification that will be sent unless the incident is acknowledged.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FollowUp {
    pub at: Timestamp,
    /// The names of the channels to be notified.
    pub channels: Vec<String>,
    /// The subset of `channels` that are disabled. Notifications to these channels are recorded as
    /// failed.
    pub disabled_channels: Vec<String>,
    /// The route that defines the escalation. Null for a reminder.
    pub route: Option<String>,
    /// The escalation step, starting from 1.
    pub step: Option<usize>,
}
