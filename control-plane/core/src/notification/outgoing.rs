//! What is sent to a channel: one message to one recipient, the request that carries it, and the
//! receiver's answer.

use super::{AttemptResult, Circumstances, Message, Notice};
use crate::ids::{ChannelId, DeliveryId};
use crate::time::Timestamp;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use std::time::Duration;

/// One message to one recipient.
#[derive(Debug, Clone)]
pub struct Outgoing {
    /// The id of the delivery, the same on every attempt. Sent as `webhook-id` or `Message-ID`.
    pub id: DeliveryId,
    pub channel_name: String,
    /// `None` without a channel, and for an alert that an older version opened, whose key lacks it.
    pub channel_id: Option<ChannelId>,
    /// One of `Channel::recipients`.
    pub recipient: String,
    pub content: Content,
    /// The same in words.
    pub message: Message,
    /// The delivery that notified this recipient of the incident's beginning.
    pub opening_id: Option<DeliveryId>,
    /// What `Channel::reference` returned for an earlier message about the same incident.
    pub reference: Option<Value>,
    /// Set when it goes to a subscriber instead of a channel.
    pub subscription: Option<Subscription>,
}

/// Why somebody without a channel gets a mail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subscription {
    /// The sentence about it at the end of the mail.
    pub why: String,
    /// A single request to this URL ends the subscription (RFC 8058).
    pub unsubscribe_url: Option<String>,
    /// The text of the update. The HTML form of a mail shows it instead of the notes.
    pub markdown: Option<String>,
    /// The colour of the page.
    pub colour: Option<String>,
}

/// What a message is about.
#[derive(Debug, Clone)]
pub enum Content {
    Notice(Box<Notice>, Circumstances),
    /// Somebody tests the channel at this time, ms.
    Test {
        at: Timestamp,
    },
}

/// What carries a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Payload {
    Http(HttpRequest),
    /// The e-mail sender writes the mail itself.
    Mail,
}

/// A request with a body.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpRequest {
    /// `POST`, unless the provider needs another.
    pub method: &'static str,
    pub url: String,
    pub content_type: &'static str,
    pub body: String,
    /// Besides those that every request has.
    pub headers: Vec<(String, String)>,
}

impl HttpRequest {
    pub const JSON: &str = "application/json";

    pub fn new(url: String, body: &Value) -> Self {
        let content_type = Self::JSON;
        Self { method: "POST", url, content_type, body: body.to_string(), headers: Vec::new() }
    }

    /// A request with the fields of a form.
    pub fn form(url: String, fields: &[(&str, String)]) -> Self {
        let body =
            url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        let content_type = "application/x-www-form-urlencoded";
        Self { method: "POST", url, content_type, body, headers: Vec::new() }
    }

    /// Adds basic authentication.
    pub fn with_password(self, username: &str, password: &str) -> Self {
        self.authorized(format!("Basic {}", STANDARD.encode(format!("{username}:{password}"))))
    }

    pub fn authorized(mut self, authorization: String) -> Self {
        self.headers.push(("authorization".to_owned(), authorization));
        self
    }
}

/// What a receiver answered to a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpAnswer {
    pub status: u16,
    /// How long the receiver asks to wait.
    pub retry_after: Option<Duration>,
    /// The body of a refusal. Other bodies are only read if `Channel::reads_answers` says so. It
    /// may come from the operator's own network, so it is never shown.
    pub body: String,
    /// The answer in words that may be shown.
    pub why: String,
}

impl HttpAnswer {
    /// 2xx is accepted, 410 is gone, and everything else is retried.
    pub fn by_status(self) -> AttemptResult {
        match self.status {
            200..=299 => AttemptResult::Accepted,
            410 => AttemptResult::Gone { why: self.why },
            _ => AttemptResult::Failed { why: self.why, retry_after: self.retry_after },
        }
    }

    /// The same for providers whose refusals (4xx) are permanent.
    pub fn refused_by_status(self) -> AttemptResult {
        match self.status {
            408 | 410 | 429 => self.by_status(),
            400..=499 => AttemptResult::Rejected { why: self.why },
            _ => self.by_status(),
        }
    }
}
