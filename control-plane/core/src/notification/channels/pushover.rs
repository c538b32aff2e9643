//! The `pushover` channel, which sends push notifications to a Pushover user or group.

use super::formatting::{
    Urgency, escape_and_truncate, format_lists, format_push_summary, page_label, page_url, urgency,
};
use super::webhook::validate_url;
use super::{Channel, ConfigFieldType, KindInfo, SecretText, validate_key};
use crate::notification::limits::{
    MAX_PUSHOVER_TEXT_CHARS, MAX_PUSHOVER_TITLE_CHARS, MAX_PUSHOVER_URL_CHARS,
};
use crate::notification::{AttemptResult, HttpRequest, HttpResponse, OutgoingMessage, Payload};
use crate::secrets::FieldFormat;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::json;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PushoverConfig {
    /// The Pushover application's API token.
    #[serde(deserialize_with = "trimmed")]
    pub token: String,
    /// The recipient's user or group key.
    #[serde(deserialize_with = "trimmed")]
    pub user: String,
    #[serde(default = "default_url", deserialize_with = "trimmed")]
    pub url: String,
}

fn default_url() -> String {
    "https://api.pushover.net".to_owned()
}

impl PushoverConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"token": "a…", "user": "u…"}"#,
        fields: &[
            ("token", ConfigFieldType::Key),
            ("user", ConfigFieldType::Key),
            ("url", ConfigFieldType::Optional(&ConfigFieldType::Url)),
        ],
        max_connections: 2,
        ..KindInfo::DEFAULT
    };
}

/// The response fields that identify an invalid key, or explain why the message reached nobody.
#[derive(Default, Deserialize)]
struct PushoverResponse {
    info: Option<String>,
    token: Option<String>,
    user: Option<String>,
}

impl Channel for PushoverConfig {
    fn validate(&self) -> Vec<FieldProblem> {
        let mut problems = validate_url(&self.url);
        problems.extend(validate_key("config.token", &self.token));
        problems.extend(validate_key("config.user", &self.user));
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![
            SecretText::new("config.token", FieldFormat::Secret, &mut self.token),
            SecretText::new("config.user", FieldFormat::Secret, &mut self.user),
        ]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn routing_keys(&self) -> Vec<&str> {
        vec![&self.user]
    }

    fn payload(&self, outgoing: &OutgoingMessage) -> Payload {
        let message = &outgoing.message;
        // Truncate the text before appending the links, so that the links stay intact.
        let links = message.actions.iter().map(|link| format!("\n{}: {}", link.label, link.url));
        let links = Some(links.collect::<String>())
            .filter(|text| text.len() < MAX_PUSHOVER_TEXT_CHARS * 2 / 3);
        let links = links.unwrap_or_default();
        let text = [format_push_summary(message), format_lists(message)].join("\n\n");
        let text =
            escape_and_truncate(text.trim_end(), MAX_PUSHOVER_TEXT_CHARS - links.len(), |_| None);

        let priority = match urgency(outgoing) {
            // High priority bypasses the user's quiet hours.
            Urgency::Critical => 1,
            Urgency::Warning | Urgency::Info => 0,
            Urgency::Resolved => -1,
        };

        let mut body = json!({
            "token": self.token,
            "user": self.user,
            "title": escape_and_truncate(&message.headline, MAX_PUSHOVER_TITLE_CHARS, |_| None),
            "message": text + &links,
            "priority": priority,
        });
        if let Some(page) = page_url(message).filter(|page| page.len() <= MAX_PUSHOVER_URL_CHARS) {
            body["url"] = json!(page);
            body["url_title"] = json!(page_label(outgoing));
        }
        let url = format!("{}/1/messages.json", self.url.trim_end_matches('/'));
        Payload::Http(HttpRequest::new(url, &body))
    }

    fn needs_response_body(&self) -> bool {
        true
    }

    fn classify_response(&self, response: HttpResponse) -> AttemptResult {
        let body: PushoverResponse = serde_json::from_str(&response.body).unwrap_or_default();
        let is_invalid = |field: Option<String>| field.as_deref() == Some("invalid");
        let error = match response.status {
            400..=403 if is_invalid(body.token) => "invalid Pushover application token",
            400..=403 if is_invalid(body.user) => "invalid Pushover user or group key",
            200..=299 if body.info.is_some_and(|info| info.contains("no active devices")) => {
                let error = "the Pushover user has no active devices".to_owned();
                return AttemptResult::Undeliverable { error };
            }
            // Don't retry, because Pushover bans IP addresses that repeat rejected requests. HTTP
            // 429 means that the monthly quota is used up.
            400..=499 => return AttemptResult::Undeliverable { error: response.description },
            _ => return response.classify(),
        };
        AttemptResult::Gone { error: format!("{error} ({})", response.description) }
    }
}
