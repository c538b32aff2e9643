//! The `telegram` channel, which posts to a Telegram chat as a bot.

use super::webhook::check_url;
use super::words::{fitted, links, lists, sender, summary};
use super::{Channel, FieldForm, KindInfo, SecretText, check_key, key};
use crate::notification::limits::TELEGRAM_CHARS;
use crate::notification::{AttemptResult, HttpAnswer, HttpRequest, Outgoing, Payload};
use crate::secrets::Form;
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
    #[serde(deserialize_with = "key")]
    pub chat_id: String,
    /// The numeric ID of the topic to post in, for groups that use topics.
    #[serde(default, deserialize_with = "topic", skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// The base URL of the Bot API.
    #[serde(default = "telegram", deserialize_with = "trimmed")]
    pub url: String,
}

fn topic<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let given = Option::<Value>::deserialize(deserializer)?;
    given.map(key).transpose().map_err(serde::de::Error::custom)
}

fn telegram() -> String {
    "https://api.telegram.org".to_owned()
}

impl TelegramConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"token": "123:abc", "chat_id": "-1001234"}"#,
        fields: &[
            ("token", FieldForm::Key),
            ("chat_id", FieldForm::Key),
            ("topic_id", FieldForm::Optional(&FieldForm::Key)),
            ("url", FieldForm::Optional(&FieldForm::Url)),
        ],
        ..KindInfo::PLAIN
    };
}

impl Channel for TelegramConfig {
    fn check(&self) -> Vec<FieldProblem> {
        let mut problems = check_url(&self.url);
        problems.extend(check_key("config.token", &self.token));
        problems.extend(check_key("config.chat_id", &self.chat_id));
        if self.topic_id.as_ref().is_some_and(|id| id.parse::<u32>().is_err()) {
            problems.push(FieldProblem::new("config.topic_id", "must be a number"));
        }
        if self.token.contains(['/', '?', '#']) {
            let rule = "must be the bot's token, such as 123:abc";
            problems.push(FieldProblem::new("config.token", rule));
        }
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![SecretText { field: "config.token".into(), form: Form::Secret, text: &mut self.token }]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &Outgoing) -> Payload {
        let url = format!("{}/bot{}/sendMessage", self.url.trim_end_matches('/'), self.token);
        let words = &outgoing.message;
        // Put the links first, because the long text may be truncated.
        let links = links(outgoing).into_iter().map(|(label, url)| format!("{label}: {url}"));
        let parts = [
            words.headline.clone(),
            links.collect::<Vec<_>>().join("\n"),
            summary(words),
            lists(words),
            sender(outgoing),
        ];
        let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();

        // Without a `parse_mode` Telegram ignores markup, so only `@` mentions need escaping.
        let text =
            fitted(&parts.join("\n\n"), TELEGRAM_CHARS, |c| (c == '@').then_some("@\u{200b}"));
        let mut body = json!({
            "chat_id": self.chat_id,
            "text": text,
            "link_preview_options": { "is_disabled": true },
        });

        if let Some(id) = self.topic_id.as_ref().and_then(|id| id.parse::<u32>().ok()) {
            body["message_thread_id"] = json!(id);
        }
        if let Some(first) = &outgoing.reference {
            let answered = json!({ "message_id": first, "allow_sending_without_reply": true });
            body["reply_parameters"] = answered;
        }
        Payload::Http(HttpRequest::new(url, &body))
    }

    fn reads_answers(&self) -> bool {
        true
    }

    fn reference(&self, outgoing: &Outgoing, answer: &str) -> Option<Value> {
        let said: Value = serde_json::from_str(answer).ok()?;
        let id = said["result"]["message_id"].as_i64()?;
        outgoing.reference.is_none().then(|| json!(id))
    }

    fn judge(&self, answer: HttpAnswer) -> AttemptResult {
        let said: Value = serde_json::from_str(&answer.body).unwrap_or_default();
        let (words, more) = (said["description"].as_str().unwrap_or_default(), &said["parameters"]);
        let gone = |why: &str| AttemptResult::Gone { why: format!("{why} ({})", answer.why) };
        if let Some(id) = more["migrate_to_chat_id"].as_i64() {
            return gone(&format!("the group has a new id: change chat_id to {id}"));
        }

        match answer.status {
            401 | 404 => gone("Telegram does not know this bot's token"),
            403 => gone("the bot may not write into this chat"),
            400 if words.contains("chat not found") => gone("the bot does not know this chat"),
            429 => {
                let asked = more["retry_after"].as_u64().map(Duration::from_secs);
                let retry_after = asked.or(answer.retry_after);
                AttemptResult::Failed { why: answer.why, retry_after }
            }
            _ => answer.refused_by_status(),
        }
    }
}
