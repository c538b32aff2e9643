//! The `slack` channel, which posts to a Slack channel as a bot. Updates are posted in the first
//! message's thread, and the first message is edited to show the current state.

use super::slack_webhook::build_message;
use super::webhook::validate_url;
use super::{Channel, ConfigFieldType, KindInfo, SecretText, string_or_number, validate_key};
use crate::notification::{AttemptResult, HttpRequest, HttpResponse, OutgoingMessage, Payload};
use crate::secrets::FieldFormat;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SlackConfig {
    /// The bot token, which starts with `xoxb-`.
    #[serde(deserialize_with = "trimmed")]
    pub token: String,
    /// A channel ID, or a channel name including the `#`.
    #[serde(deserialize_with = "string_or_number")]
    pub channel: String,
    /// The base URL of the Web API, without the method name.
    #[serde(default = "default_url", deserialize_with = "trimmed")]
    pub url: String,
}

fn default_url() -> String {
    "https://slack.com/api".to_owned()
}

/// Slack error codes that indicate a permanent failure, with their descriptions.
const PERMANENT_ERRORS: [(&str, &str); 7] = [
    ("channel_not_found", "the Slack channel does not exist, or the bot cannot access it"),
    ("is_archived", "the Slack channel is archived"),
    ("invalid_auth", "the bot token is invalid"),
    ("not_authed", "the bot token is missing"),
    ("account_inactive", "the bot was removed from Slack"),
    ("token_revoked", "the bot token was revoked"),
    ("token_expired", "the bot token has expired"),
];
/// Slack error codes that indicate a temporary failure.
const RETRYABLE_ERRORS: [&str; 6] = [
    "ratelimited",
    "rate_limited",
    "internal_error",
    "fatal_error",
    "service_unavailable",
    "request_timeout",
];

impl SlackConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r##"{"token": "xoxb-…", "channel": "#ops"}"##,
        fields: &[
            ("token", ConfigFieldType::Key),
            ("channel", ConfigFieldType::Key),
            ("url", ConfigFieldType::Optional(&ConfigFieldType::Url)),
        ],
        ..KindInfo::DEFAULT
    };

    fn api_request(&self, method: &str, message: &Value) -> HttpRequest {
        let url = format!("{}/{method}", self.url.trim_end_matches('/'));
        HttpRequest::new(url, message).with_authorization(format!("Bearer {}", self.token))
    }
}

impl Channel for SlackConfig {
    fn validate(&self) -> Vec<FieldProblem> {
        let mut problems = validate_url(&self.url);
        problems.extend(validate_key("config.token", &self.token));
        problems.extend(validate_key("config.channel", &self.channel));
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        let text = &mut self.token;
        vec![SecretText::new("config.token", FieldFormat::Secret, text)]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn routing_keys(&self) -> Vec<&str> {
        vec![&self.channel]
    }

    fn payload(&self, outgoing: &OutgoingMessage) -> Payload {
        let mut message = build_message(outgoing);
        message["channel"] = json!(self.channel);
        if let Some(parent) = &outgoing.reference {
            message["channel"] = parent["channel"].clone();
            message["thread_ts"] = parent["ts"].clone();
            // Broadcast the reply, so that it is also visible to users who don't follow the thread.
            message["reply_broadcast"] = json!(true);
        }
        Payload::Http(self.api_request("chat.postMessage", &message))
    }

    fn needs_response_body(&self) -> bool {
        true
    }

    fn classify_response(&self, response: HttpResponse) -> AttemptResult {
        let body: Value = serde_json::from_str(&response.body).unwrap_or_default();
        // Slack returns HTTP 200 even for errors, so check the `ok` field.
        let (200..=299, Some(false)) = (response.status, body["ok"].as_bool()) else {
            return response.classify_strict();
        };

        // Only accept text that looks like an error code, because anything else might echo the
        // token.
        let is_code = |text: &&str| text.bytes().all(|b| b.is_ascii_lowercase() || b == b'_');
        let code = body["error"].as_str().filter(is_code).unwrap_or("an unknown error");
        if RETRYABLE_ERRORS.contains(&code) {
            let error = format!("Slack returned {code}");
            return AttemptResult::Failed { error, retry_after: response.retry_after };
        }

        match PERMANENT_ERRORS.iter().find(|(known_code, _)| *known_code == code) {
            Some((_, description)) => {
                AttemptResult::Gone { error: format!("{description} (Slack returned {code})") }
            }
            None if code == "not_in_channel" => AttemptResult::Rejected {
                error: "the bot is not in the Slack channel; add it with /invite".to_owned(),
            },
            None => AttemptResult::Rejected { error: format!("Slack returned {code}") },
        }
    }

    fn extract_reference(&self, outgoing: &OutgoingMessage, response_body: &str) -> Option<Value> {
        if outgoing.reference.is_some() {
            return None;
        }
        let response: Value = serde_json::from_str(response_body).ok()?;
        let channel = response["channel"].as_str()?;
        let ts = response["ts"].as_str()?;
        Some(json!({ "channel": channel, "ts": ts }))
    }

    fn follow_up_request(&self, outgoing: &OutgoingMessage) -> Option<HttpRequest> {
        let parent = outgoing.reference.as_ref()?;
        let mut message = build_message(outgoing);
        message["channel"] = parent["channel"].clone();
        message["ts"] = parent["ts"].clone();
        Some(self.api_request("chat.update", &message))
    }
}
