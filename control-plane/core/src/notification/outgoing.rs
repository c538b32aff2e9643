//! Types for sending a message to a recipient: the message, the HTTP request and the response.

use super::{AttemptResult, DeliveryContext, Message, Notice};
use crate::ids::{ChannelId, DeliveryId};
use crate::time::Timestamp;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use std::time::Duration;

/// A message that is ready to be sent to one recipient.
#[derive(Debug, Clone)]
pub struct OutgoingMessage {
    /// The delivery ID, which is stable across retries. Sent as `webhook-id` or `Message-ID`.
    pub id: DeliveryId,
    pub channel_name: String,
    /// The channel's ID, or `None` if there is no channel. Also `None` for an alert that an older
    /// version opened without the channel ID in the alert's key.
    pub channel_id: Option<ChannelId>,
    /// The recipient, as returned by `Channel::recipients`.
    pub recipient: String,
    pub content: Content,
    /// The human-readable form of `content`.
    pub message: Message,
    /// The time zone of the `since` and `until` placeholders. Defaults to UTC.
    pub time_zone: Option<String>,
    /// The ID of the delivery that first notified this recipient of the incident.
    pub opening_id: Option<DeliveryId>,
    /// The provider's identifier for an earlier message about this incident, from
    /// `Channel::extract_reference`.
    pub reference: Option<Value>,
    /// Set if the message is for a subscriber rather than a channel.
    pub subscription: Option<Subscription>,
}

/// Details for an email that is sent to a subscriber rather than through a channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subscription {
    /// A closing sentence that explains why the subscriber is getting the email.
    pub footer: String,
    /// The one-click unsubscribe URL (RFC 8058).
    pub unsubscribe_url: Option<String>,
    /// The text of the update, which replaces the notes in the HTML version of the email.
    pub markdown: Option<String>,
    /// The status page's accent colour.
    pub colour: Option<String>,
}

/// The structured content of an outgoing message.
#[derive(Debug, Clone)]
pub enum Content {
    Notice(Box<Notice>, DeliveryContext),
    /// A test notification, requested at time `at`.
    Test {
        at: Timestamp,
    },
}

/// The transport-specific form of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Payload {
    Http(HttpRequest),
    /// An email. There is no data, because the email sender builds the message itself.
    Email,
}

/// An HTTP request to a notification provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpRequest {
    /// The HTTP method, which is `POST` for most providers.
    pub method: &'static str,
    pub url: String,
    pub content_type: &'static str,
    pub body: String,
    /// Headers to send in addition to the standard headers.
    pub headers: Vec<(String, String)>,
}

impl HttpRequest {
    pub const JSON_CONTENT_TYPE: &str = "application/json";

    pub fn new(url: String, body: &Value) -> Self {
        let content_type = Self::JSON_CONTENT_TYPE;
        Self { method: "POST", url, content_type, body: body.to_string(), headers: Vec::new() }
    }

    /// Creates a POST request with a URL-encoded form body.
    pub fn form(url: String, fields: &[(&str, String)]) -> Self {
        let body =
            url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        let content_type = "application/x-www-form-urlencoded";
        Self { method: "POST", url, content_type, body, headers: Vec::new() }
    }

    /// Adds basic authentication.
    pub fn with_basic_auth(self, username: &str, password: &str) -> Self {
        self.with_authorization(format!(
            "Basic {}",
            STANDARD.encode(format!("{username}:{password}"))
        ))
    }

    pub fn with_authorization(mut self, authorization: String) -> Self {
        self.headers.push(("authorization".to_owned(), authorization));
        self
    }
}

/// A receiver's response to a notification request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpResponse {
    pub status: u16,
    /// How long the receiver asked us to wait before retrying.
    pub retry_after: Option<Duration>,
    /// The response body. It is only read for errors, or if `Channel::needs_response_body` returns
    /// `true`. It is never shown to users, because it may come from the operator's internal
    /// network.
    pub body: String,
    /// A description of the response that is safe to show to users.
    pub description: String,
}

impl HttpResponse {
    /// Classifies the response by status: 2xx is accepted, 410 means that the receiver is gone, and
    /// anything else is retried.
    pub fn classify(self) -> AttemptResult {
        match self.status {
            200..=299 => AttemptResult::Accepted,
            410 => AttemptResult::Gone { error: self.description },
            _ => AttemptResult::Failed { error: self.description, retry_after: self.retry_after },
        }
    }

    /// Like `classify`, but treats 4xx statuses other than 408, 410 and 429 as permanent
    /// rejections.
    pub fn classify_strict(self) -> AttemptResult {
        match self.status {
            408 | 410 | 429 => self.classify(),
            400..=499 => AttemptResult::Rejected { error: self.description },
            _ => self.classify(),
        }
    }
}
