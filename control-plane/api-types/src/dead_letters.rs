//! Dead letters: notifications that could not be delivered.

use crate::{OpenEnum, Timestamp};
use hyperverge_control_core::notification::NoticeKind;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A notification that could not be delivered.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DeadLetter {
    pub id: Uuid,
    pub incident_id: Uuid,
    /// The incident event: `opened`, `widened` (the incident got worse) or `resolved`.
    #[cfg_attr(feature = "openapi", schema(value_type = String, example = "opened"))]
    pub kind: OpenEnum<NoticeKind>,
    /// The monitor or other resource that the incident affects.
    pub subject: String,
    pub summary: String,
    pub channel_id: Uuid,
    pub channel: String,
    /// The address of the recipient. Empty for channels with a single recipient.
    pub recipient: String,
    /// The delivery state: `dead` (undeliverable), or after a resend, `delivered` or `pending`.
    pub state: String,
    /// The number of delivery attempts since the notification was created or resent.
    pub attempts: u32,
    pub last_error: Option<String>,
    /// Whether an attempt got no response, so the notification may have been delivered after all.
    pub may_have_arrived: bool,
    pub created_at: Timestamp,
    /// When delivery was abandoned.
    pub dead_at: Option<Timestamp>,
    /// When the notification was last resent.
    pub replayed_at: Option<Timestamp>,
    /// Why a notification that was just resent hasn't been delivered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Filters that select the failed notifications to resend. An empty object selects all of them.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Replay))]
#[serde(deny_unknown_fields, default)]
pub struct ResendRequest {
    /// Selects failed notifications for the channel with this name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channel: Option<String>,
    /// Selects notifications that failed at or after this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Timestamp>,
    /// Selects notifications that failed before this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Timestamp>,
}

/// The result of resending failed notifications.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Replayed))]
pub struct ResendResult {
    /// The number of notifications that were queued again.
    pub replayed: u64,
    /// How many of them are known to have been delivered by the time of the response.
    #[serde(default)]
    pub delivered: u64,
    /// How many of them are known to have failed again.
    #[serde(default)]
    pub failed: u64,
    /// Channels whose failed notifications were skipped because the channel is disabled.
    pub disabled_channels: Vec<String>,
    /// Why notifications were skipped or haven't been delivered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}
