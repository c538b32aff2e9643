//! The notifications in an explanation.

use crate::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A planned notification.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ExplainedIntent))]
pub struct PlannedNotification {
    /// The number of the event in the timeline.
    pub event: i64,
    /// `opened`, `widened` or `resolved`.
    pub kind: String,
    /// Whether it has low priority: no monitor is down by its quorum. It goes to the monitor's
    /// channels too if the monitor is degraded or has too little data.
    pub quiet: bool,
    pub due_at: Timestamp,
    /// The last reason why it was suppressed or had to wait, in words.
    pub held: Option<String>,
    /// When it was sent or dropped. Null while it waits.
    pub settled_at: Option<Timestamp>,
    /// What happened to it, in words.
    pub outcome: Option<String>,
}

/// A notification to one recipient.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ExplainedDelivery {
    pub id: Uuid,
    /// The lead incident of the group, if the notification covers the group. Null if it is the
    /// incident's own.
    pub through: Option<Uuid>,
    /// The number of the event in the timeline of that incident.
    pub event: i64,
    pub kind: String,
    /// Whether it has low priority: no monitor was down by its quorum.
    pub quiet: bool,
    pub channel_id: Uuid,
    /// The name of the channel. Null if the channel is deleted.
    pub channel: Option<String>,
    /// The address of the recipient. Empty for channels with a single recipient.
    pub recipient: String,
    /// `pending`, `delivered`, `dead` (not delivered), `discarded`, or `superseded` (a later
    /// notification covers it).
    pub state: String,
    pub attempts: u32,
    pub last_error: Option<String>,
    /// Whether an attempt was sent and not answered, so that it may have arrived.
    pub may_have_arrived: bool,
    pub created_at: Timestamp,
    pub settled_at: Option<Timestamp>,
}
