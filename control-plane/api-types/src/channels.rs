//! Notification channels.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Embedded, OpenEnum, Timestamp};
use hyperverge_control_core::fallback::FallbackSettings;
use hyperverge_control_core::notification::{ChannelConfig, ChannelKind, Templates};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use uuid::Uuid;

/// A notification channel.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Channel {
    pub id: Uuid,
    pub name: String,
    /// The channel type, such as `email`, `slack` or `webhook`.
    #[cfg_attr(feature = "openapi", schema(value_type = String, example = "webhook"))]
    pub kind: OpenEnum<ChannelKind>,
    /// Settings specific to the channel's kind. Secrets are replaced with `__redacted__`.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub config: Embedded<ChannelConfig>,
    /// Custom templates for the notification title and text.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Templates))]
    pub templates: Embedded<Templates>,
    /// The interval between reminders about an unacknowledged outage. Null if reminders are
    /// disabled.
    #[serde(default)]
    pub remind_every: Option<Span>,
    /// The time zone used in messages. Null means UTC.
    #[serde(default)]
    pub time_zone: Option<String>,
    /// Whether the channel receives a recovery notification when an incident is resolved.
    // A 0.6.0 control plane omits this field and the next if they have their default values.
    #[serde(default = "default_true")]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub send_resolved: bool,
    /// Whether alerts include a redacted excerpt of the failed check's response body.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub include_response: bool,
    /// Lets agents alert this channel while the control plane is down. Omitted if turned off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<FallbackSettings>))]
    pub fallback: Option<Embedded<FallbackSettings>>,
    /// The public key (`whpk_…`) for verifying a webhook's `v1a` signatures.
    pub public_key: Option<String>,
    /// When the webhook's previous signing secret expires. Until then, requests are signed with
    /// both secrets. Null if there is no previous secret.
    pub old_secret_until: Option<Timestamp>,
    /// Whether the channel is notified when neither the monitor nor a route specifies a channel.
    pub default: bool,
    /// Whether the channel is enabled. Notifications for a disabled channel are marked as failed.
    pub enabled: bool,
    /// The reason that the channel was disabled.
    pub disabled_reason: Option<String>,
    /// When deliveries started failing continuously. Null if the channel is healthy.
    pub failing_since: Option<Timestamp>,
    /// Incremented on every update.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// The name of the Git repository or other configuration source that defines this channel.
    /// Omitted if the channel was created manually.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// The team that owns the channel. Omitted if it belongs to the organisation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team: Option<String>,
}

/// A newly created channel.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct CreatedChannel {
    #[serde(flatten)]
    pub channel: Channel,
    /// The webhook signing secret (`whsec_…`). It is returned only once.
    pub secret: Option<String>,
}
debug_without_fields!(CreatedChannel);

/// A request to create a channel.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewChannel {
    /// A name that is unique within the organisation. Up to 63 letters, digits and hyphens.
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Slug, example = "payments-oncall"))]
    pub name: String,
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::ChannelKind, example = "webhook"))]
    pub kind: String,
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::ChannelConfig))]
    pub config: Value,
    /// Whether the channel is notified when neither the monitor nor a route specifies a channel.
    /// Defaults to true, unless the channel belongs to a team.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(nullable = false))]
    pub default: Option<bool>,
    /// Custom templates for the notification title and text, with placeholders such as
    /// `{{headline}}`.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Templates))]
    pub templates: Templates,
    /// The interval between reminders about an unacknowledged outage, from 1m to 7d. Disabled by
    /// default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remind_every: Option<Span>,
    /// The time zone used in messages. Defaults to UTC.
    #[serde(default, deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(example = "Europe/Berlin"))]
    pub time_zone: Option<String>,
    /// Whether to send a recovery notification when an incident is resolved. Defaults to true. Turn
    /// it off for ticket systems that open a ticket for every message.
    #[serde(default = "default_true", skip_serializing_if = "is_true")]
    pub send_resolved: bool,
    /// Whether alerts include an excerpt of the failed check's response body. Defaults to false.
    /// Secrets and tokens are redacted, but the excerpt may contain other sensitive data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub include_response: bool,
    /// Lets agents alert this channel while the control plane is down. Only admins can set it, or
    /// change such a channel. Omit the field to keep the setting, or pass null to turn it off.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<FallbackSettings>))]
    pub fallback: Option<Option<FallbackSettings>>,
    /// Whether the channel sends notifications.
    #[serde(default = "default_true")]
    pub enabled: bool,
    /// The team that owns the channel.
    /// Omit it to keep the current team, or pass an empty string to remove the team.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team: Option<String>,
}
debug_without_fields!(NewChannel);

fn default_true() -> bool {
    true
}

/// Distinguishes null from an omitted field.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

fn is_true(value: &bool) -> bool {
    *value
}

/// The result of sending a test message.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ChannelTest {
    /// Whether every recipient accepted the message.
    pub accepted: bool,
    pub results: Vec<ChannelTestResult>,
}

/// The delivery result for one recipient.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ChannelTestResult {
    /// The address of the recipient. Empty for channels with a single recipient.
    pub recipient: String,
    pub accepted: bool,
    /// The error, if the message was not accepted.
    pub error: Option<String>,
    /// The private IP address that the control plane's egress policy blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_destination: Option<String>,
    /// The fallback region that sent the message. Omitted if the control plane sent it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// The host name of the agent that sent the message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agent: Option<String>,
}

/// A newly generated webhook signing secret.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NewSecret {
    /// The secret (`whsec_…`). It is shown only once.
    pub secret: String,
}
debug_without_fields!(NewSecret);

/// Enabled monitors whose alerts would not be delivered to anyone.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ChannelCoverage {
    /// The number of monitors without a working channel.
    pub uncovered_count: usize,
    /// The names of the first 20 monitors without a working channel.
    pub uncovered: Vec<String>,
    /// A human-readable summary that also lists the broken channels. Null if every monitor has a
    /// working channel.
    pub warning: Option<String>,
}
