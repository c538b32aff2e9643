//! Dead letters: notifications that could not be delivered.

use crate::{Timestamp, Word};
use hyperverge_control_core::notification::NoticeKind;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A notification that could not be delivered.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DeadLetter {
    pub id: Uuid,
    pub incident_id: Uuid,
    /// `opened`, `widened` or `resolved`.
    #[cfg_attr(feature = "openapi", schema(value_type = String, example = "opened"))]
    pub kind: Word<NoticeKind>,
    /// What the incident is about.
    pub subject: String,
    pub summary: String,
    pub channel_id: Uuid,
    pub channel: String,
    /// The address of the recipient. Empty for channels with a single recipient.
    pub recipient: String,
    /// `dead`, or `pending` after you resent it.
    pub state: String,
    /// The number of attempts since it was created or resent.
    pub attempts: u32,
    pub last_error: Option<String>,
    /// Whether an attempt was sent and not answered, so that it may have arrived.
    pub may_have_arrived: bool,
    pub created_at: Timestamp,
    /// When it became a dead letter.
    pub dead_at: Option<Timestamp>,
    /// When it was last resent.
    pub replayed_at: Option<Timestamp>,
}

/// The dead letters to resend. `{}` means all.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Replay))]
#[serde(deny_unknown_fields, default)]
pub struct ResendRequest {
    /// Only those of this channel, by name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channel: Option<String>,
    /// Only those that became dead letters at this time or later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Timestamp>,
    /// Only those that became dead letters before this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Timestamp>,
}

/// The number of resent notifications.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Replayed))]
pub struct ResendResult {
    pub replayed: u64,
    /// Disabled channels. Their dead letters were not resent.
    pub disabled_channels: Vec<String>,
}
