//! The `telegram` channel, which posts to a Telegram chat as a bot.

use super::formatting::{
    escape_and_truncate, footer_text, format_chat_summary, format_lists, message_links,
};
use super::webhook::validate_url;
use super::{Channel, ConfigFieldType, KindInfo, SecretText, string_or_number, validate_key};
use crate::notification::limits::MAX_TELEGRAM_CHARS;
use crate::notification::{AttemptResult, HttpRequest, HttpResponse, OutgoingMessage, Payload};
use crate::secrets::FieldFormat;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TelegramConfig {
    /// The bot token issued by `@BotFather`.
    #[serde(deserialize_with = "trimmed")]
    pub token: String,
    /// A numeric chat ID, or a public channel's name including the `@`.
    #[serde(deserialize_with = "string_or_number")]
    pub chat_id: String,
    /// The numeric ID of the topic to post in, for groups that use topics.
    #[serde(
        default,
        deserialize_with = "deserialize_topic_id",
        skip_serializing_if = "Option::is_none"
    )]
    pub topic_id: Option<String>,
    /// The base URL of the Bot API.
    #[serde(default = "default_url", deserialize_with = "trimmed")]
    pub url: String,
}

fn deserialize_topic_id<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<String>, D::Error> {
    let value = Option::<Value>::deserialize(deserializer)?;
    value.map(string_or_number).transpose().map_err(serde::de::Error::custom)
}

fn default_url() -> String {
    "https://api.telegram.org".to_owned()
}

impl TelegramConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"token": "123:abc", "chat_id": "-1001234"}"#,
        fields: &[
            ("token", ConfigFieldType::Key),
            ("chat_id", ConfigFieldType::Key),
            ("topic_id", ConfigFieldType::Optional(&ConfigFieldType::Key)),
            ("url", ConfigFieldType::Optional(&ConfigFieldType::Url)),
        ],
        ..KindInfo::DEFAULT
    };
}

impl Channel for TelegramConfig {
    fn validate(&self) -> Vec<FieldProblem> {
        let mut problems = validate_url(&self.url);
        problems.extend(validate_key("config.token", &self.token));
        problems.extend(validate_key("config.chat_id", &self.chat_id));
        if self.topic_id.as_ref().is_some_and(|id| id.parse::<u32>().is_err()) {
            problems.push(FieldProblem::new("config.topic_id", "must be a number"));
        }
        if self.token.contains(['/', '?', '#']) {
            let message = "must be the bot's token, such as 123:abc";
            problems.push(FieldProblem::new("config.token", message));
        }
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![SecretText::new("config.token", FieldFormat::Secret, &mut self.token)]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn routing_keys(&self) -> Vec<&str> {
        vec![&self.chat_id, self.topic_id.as_deref().unwrap_or_default()]
    }

    fn payload(&self, outgoing: &OutgoingMessage) -> Payload {
        let url = format!("{}/bot{}/sendMessage", self.url.trim_end_matches('/'), self.token);
        let message = &outgoing.message;
        // Put the links first, because the long text may be truncated.
        let links =
            message_links(outgoing).into_iter().map(|(label, url)| format!("{label}: {url}"));
        let parts = [
            message.headline.clone(),
            links.collect::<Vec<_>>().join("\n"),
            format_chat_summary(message),
            format_lists(message),
            footer_text(outgoing),
        ];
        let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();

        // Without a `parse_mode` Telegram ignores markup, so only `@` mentions need escaping.
        let text = escape_and_truncate(&parts.join("\n\n"), MAX_TELEGRAM_CHARS, |c| {
            (c == '@').then_some("@\u{200b}")
        });
        let mut body = json!({
            "chat_id": self.chat_id,
            "text": text,
            "link_preview_options": { "is_disabled": true },
        });

        if let Some(id) = self.topic_id.as_ref().and_then(|id| id.parse::<u32>().ok()) {
            body["message_thread_id"] = json!(id);
        }
        if let Some(parent_id) = &outgoing.reference {
            let reply_to = json!({ "message_id": parent_id, "allow_sending_without_reply": true });
            body["reply_parameters"] = reply_to;
        }
        Payload::Http(HttpRequest::new(url, &body))
    }

    fn needs_response_body(&self) -> bool {
        true
    }

    fn extract_reference(&self, outgoing: &OutgoingMessage, response_body: &str) -> Option<Value> {
        let response: Value = serde_json::from_str(response_body).ok()?;
        let id = response["result"]["message_id"].as_i64()?;
        outgoing.reference.is_none().then(|| json!(id))
    }

    fn classify_response(&self, response: HttpResponse) -> AttemptResult {
        let body: Value = serde_json::from_str(&response.body).unwrap_or_default();
        let description = body["description"].as_str().unwrap_or_default();
        let parameters = &body["parameters"];
        let permanent_failure = |reason: &str| AttemptResult::Gone {
            error: format!("{reason} ({})", response.description),
        };
        if let Some(id) = parameters["migrate_to_chat_id"].as_i64() {
            return permanent_failure(&format!(
                "the Telegram group has a new ID; change chat_id to {id}"
            ));
        }

        match response.status {
            401 | 404 => permanent_failure("invalid Telegram bot token"),
            403 => permanent_failure("the bot is not allowed to post in this chat"),
            400 if description.contains("chat not found") => {
                permanent_failure("chat not found; check chat_id and add the bot to the chat")
            }
            429 => {
                let requested_delay = parameters["retry_after"].as_u64().map(Duration::from_secs);
                let retry_after = requested_delay.or(response.retry_after);
                AttemptResult::Failed { error: response.description, retry_after }
            }
            _ => response.classify_strict(),
        }
    }
}
