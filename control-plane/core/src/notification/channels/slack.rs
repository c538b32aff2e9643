//! The `slack` channel, which posts to a Slack channel as a bot. Updates are posted in the first
//! message's thread, and the first message is edited to show the current state.

use super::slack_webhook::message;
use super::webhook::check_url;
use super::{Channel, FieldForm, KindInfo, SecretText, check_key, key};
use crate::notification::{AttemptResult, HttpAnswer, HttpRequest, Outgoing, Payload};
use crate::secrets::Form;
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
    #[serde(deserialize_with = "key")]
    pub channel: String,
    /// The base URL of the Web API, without the method name.
    #[serde(default = "slack", deserialize_with = "trimmed")]
    pub url: String,
}

fn slack() -> String {
    "https://slack.com/api".to_owned()
}

/// Slack error codes that indicate a permanent failure, with their descriptions.
const GONE: [(&str, &str); 7] = [
    ("channel_not_found", "the Slack channel does not exist, or the bot may not see it"),
    ("is_archived", "the Slack channel is archived"),
    ("invalid_auth", "the bot's token is wrong"),
    ("not_authed", "the bot's token is missing"),
    ("account_inactive", "the bot was removed from Slack"),
    ("token_revoked", "the bot's token was revoked"),
    ("token_expired", "the bot's token has expired"),
];
/// Slack error codes that indicate a temporary failure.
const LATER: [&str; 6] = [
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
            ("token", FieldForm::Key),
            ("channel", FieldForm::Key),
            ("url", FieldForm::Optional(&FieldForm::Url)),
        ],
        ..KindInfo::PLAIN
    };

    fn call(&self, method: &str, message: &Value) -> HttpRequest {
        let url = format!("{}/{method}", self.url.trim_end_matches('/'));
        HttpRequest::new(url, message).authorized(format!("Bearer {}", self.token))
    }
}

impl Channel for SlackConfig {
    fn check(&self) -> Vec<FieldProblem> {
        let mut problems = check_url(&self.url);
        problems.extend(check_key("config.token", &self.token));
        problems.extend(check_key("config.channel", &self.channel));
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        let text = &mut self.token;
        vec![SecretText { field: "config.token".into(), form: Form::Secret, text }]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &Outgoing) -> Payload {
        let mut message = message(outgoing);
        message["channel"] = json!(self.channel);
        if let Some(first) = &outgoing.reference {
            message["channel"] = first["channel"].clone();
            message["thread_ts"] = first["ts"].clone();
            // Broadcast the reply, so that it is also visible to users who don't follow the thread.
            message["reply_broadcast"] = json!(true);
        }
        Payload::Http(self.call("chat.postMessage", &message))
    }

    fn reads_answers(&self) -> bool {
        true
    }

    fn judge(&self, answer: HttpAnswer) -> AttemptResult {
        let said: Value = serde_json::from_str(&answer.body).unwrap_or_default();
        // Slack returns HTTP 200 even for errors, so check the `ok` field.
        let (200..=299, Some(false)) = (answer.status, said["ok"].as_bool()) else {
            return answer.refused_by_status();
        };

        // Only accept text that looks like an error code, because anything else might echo the
        // token.
        let is_code = |word: &&str| word.bytes().all(|b| b.is_ascii_lowercase() || b == b'_');
        let word = said["error"].as_str().filter(is_code).unwrap_or("no reason");
        if LATER.contains(&word) {
            let why = format!("Slack answered {word}");
            return AttemptResult::Failed { why, retry_after: answer.retry_after };
        }

        match GONE.iter().find(|(gone, _)| *gone == word) {
            Some((_, why)) => AttemptResult::Gone { why: format!("{why} (Slack answered {word})") },
            None if word == "not_in_channel" => AttemptResult::Rejected {
                why: "the bot is not in the Slack channel: write /invite and its name there"
                    .to_owned(),
            },
            None => AttemptResult::Rejected { why: format!("Slack answered {word}") },
        }
    }

    fn reference(&self, outgoing: &Outgoing, answer: &str) -> Option<Value> {
        if outgoing.reference.is_some() {
            return None;
        }
        let said: Value = serde_json::from_str(answer).ok()?;
        let (channel, ts) = (said["channel"].as_str()?, said["ts"].as_str()?);
        Some(json!({ "channel": channel, "ts": ts }))
    }

    fn follow_up(&self, outgoing: &Outgoing) -> Option<HttpRequest> {
        let first = outgoing.reference.as_ref()?;
        let mut message = message(outgoing);
        message["channel"] = first["channel"].clone();
        message["ts"] = first["ts"].clone();
        Some(self.call("chat.update", &message))
    }
}
