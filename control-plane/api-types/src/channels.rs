//! Channels, which send notifications.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Embedded, Timestamp, Word};
use hyperverge_control_core::notification::{ChannelConfig, ChannelKind, Templates};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

/// A channel.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Channel {
    pub id: Uuid,
    pub name: String,
    /// One of `ChannelKind`.
    #[cfg_attr(feature = "openapi", schema(value_type = String, example = "webhook"))]
    pub kind: Word<ChannelKind>,
    /// The settings. Each kind has its own fields. `__redacted__` stands for a secret.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub config: Embedded<ChannelConfig>,
    /// Your own title and text.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Templates, required = true))]
    pub templates: Embedded<Templates>,
    /// How often it is reminded of an outage that nobody acknowledges. Null: never.
    #[serde(default)]
    pub remind_every: Option<Span>,
    /// The time zone of the times in its messages. Null: UTC.
    #[serde(default)]
    pub time_zone: Option<String>,
    /// The key to verify the `v1a` signatures of a webhook (`whpk_…`).
    pub public_key: Option<String>,
    /// Until when a webhook also signs with its old secret. Null if it has no old one.
    pub old_secret_until: Option<Timestamp>,
    /// Whether the channel is notified if no monitor and no route names another one.
    pub default: bool,
    /// A disabled channel sends nothing. Its notifications become dead letters.
    pub enabled: bool,
    /// Why the channel is disabled.
    pub disabled_reason: Option<String>,
    /// Since when every delivery has failed. Null while the channel works.
    pub failing_since: Option<Timestamp>,
    /// Increases with each change.
    pub revision: i64,
    pub created_at: Timestamp,
    /// The source whose files describe it. Absent if it was made by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// A new channel.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewChannel {
    /// Letters, digits and hyphens, at most 63 characters. Unique in the organisation.
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Slug, example = "payments-oncall"))]
    pub name: String,
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::ChannelKind, example = "webhook"))]
    pub kind: String,
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::ChannelConfig))]
    pub config: Value,
    /// Whether the channel is notified if no monitor and no route names another one.
    #[serde(default = "yes")]
    pub default: bool,
    /// Your own title and text, with placeholders such as `{{headline}}`.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Templates))]
    pub templates: Templates,
    /// How often to remind of an outage that nobody acknowledges, 1m to 7d. The default is never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remind_every: Option<Span>,
    /// The time zone of the times in its messages. The default is UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(example = "Europe/Berlin"))]
    pub time_zone: Option<String>,
    /// A disabled channel sends nothing.
    #[serde(default = "yes")]
    pub enabled: bool,
}
debug_without_fields!(NewChannel);

fn yes() -> bool {
    true
}

/// The result of a test message.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ChannelTest {
    /// Whether every recipient accepted the message.
    pub accepted: bool,
    pub results: Vec<ChannelTestResult>,
}

/// The answer of one recipient.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ChannelTestResult {
    /// The address of the recipient. Empty for channels with a single recipient.
    pub recipient: String,
    pub accepted: bool,
    /// Why the recipient did not accept it.
    pub error: Option<String>,
    /// The private IP address that the control plane's egress policy blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_destination: Option<String>,
}

/// The new signing secret.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NewSecret {
    /// The secret (`whsec_…`). It is shown only once.
    pub secret: String,
}
debug_without_fields!(NewSecret);

/// The enabled monitors whose outage would reach nobody.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ChannelCoverage {
    /// How many monitors have no channel that works.
    pub uncovered_count: usize,
    /// The first 20 of them, by name.
    pub uncovered: Vec<String>,
    /// The same in a sentence, with the channels that do not work. Null if every monitor has one that works.
    pub warning: Option<String>,
}
