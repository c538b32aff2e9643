//! The status of fallback alerts.

use crate::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The status of the organisation's fallback channels.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FallbackStatus {
    pub channels: Vec<FallbackChannel>,
}

/// The status of one fallback channel.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FallbackChannel {
    pub id: Uuid,
    pub name: String,
    /// Whether at least one agent would alert this channel if the control plane went down now.
    pub working: bool,
    /// The agents in the channel's fallback regions.
    pub agents: Vec<FallbackAgent>,
    /// Problems, such as a region that isn't covered, each with its remedy.
    pub warnings: Vec<String>,
    /// The latest 20 messages that agents have reported, newest first.
    pub messages: Vec<FallbackMessage>,
}

/// An agent in one of a channel's fallback regions.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FallbackAgent {
    pub id: String,
    pub host_name: String,
    pub region: String,
    /// `ready`, `pending` (waiting for the channel's latest settings), `failing` (the last message
    /// wasn't delivered) or `offline`.
    pub state: String,
    /// The number of monitors that the agent reports to this channel.
    pub monitors: usize,
}

/// A message that an agent sent, or tried to send.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FallbackMessage {
    pub id: Uuid,
    pub agent_id: String,
    pub region: String,
    /// `opened`, `updated`, `expiring`, `closed` or `test`.
    pub kind: String,
    pub sent_at: Timestamp,
    /// Empty for a test.
    pub title: String,
    /// Empty for a test.
    pub text: String,
    /// Null if the receiver accepted the message.
    pub error: Option<String>,
}
