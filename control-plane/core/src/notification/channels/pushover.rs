//! The `pushover` channel, which sends push notifications to a Pushover user or group.

use super::webhook::check_url;
use super::words::{Urgency, fitted, lists, page, page_label, summary, urgency};
use super::{Channel, FieldForm, KindInfo, SecretText, check_key};
use crate::notification::limits::{PUSHOVER_TEXT_CHARS, PUSHOVER_TITLE_CHARS, PUSHOVER_URL_CHARS};
use crate::notification::{AttemptResult, HttpAnswer, HttpRequest, Outgoing, Payload};
use crate::secrets::Form;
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
    #[serde(default = "pushover", deserialize_with = "trimmed")]
    pub url: String,
}

fn pushover() -> String {
    "https://api.pushover.net".to_owned()
}

impl PushoverConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"token": "a…", "user": "u…"}"#,
        fields: &[
            ("token", FieldForm::Key),
            ("user", FieldForm::Key),
            ("url", FieldForm::Optional(&FieldForm::Url)),
        ],
        connections: 2,
        ..KindInfo::PLAIN
    };
}

/// The response fields that identify an invalid key, or explain why the message reached nobody.
#[derive(Default, Deserialize)]
struct Answer {
    info: Option<String>,
    token: Option<String>,
    user: Option<String>,
}

impl Channel for PushoverConfig {
    fn check(&self) -> Vec<FieldProblem> {
        let mut problems = check_url(&self.url);
        problems.extend(check_key("config.token", &self.token));
        problems.extend(check_key("config.user", &self.user));
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![
            SecretText { field: "config.token".into(), form: Form::Secret, text: &mut self.token },
            SecretText { field: "config.user".into(), form: Form::Secret, text: &mut self.user },
        ]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &Outgoing) -> Payload {
        let words = &outgoing.message;
        // Truncate the text before appending the links, so that the links stay intact.
        let links = words.actions.iter().map(|link| format!("\n{}: {}", link.label, link.url));
        let links =
            Some(links.collect::<String>()).filter(|it| it.len() < PUSHOVER_TEXT_CHARS * 2 / 3);
        let links = links.unwrap_or_default();
        let text = [summary(words), lists(words)].join("\n\n");
        let text = fitted(text.trim_end(), PUSHOVER_TEXT_CHARS - links.len(), |_| None);

        let priority = match urgency(outgoing) {
            // High priority bypasses the user's quiet hours.
            Urgency::Critical => 1,
            Urgency::Warning | Urgency::Info => 0,
            Urgency::Good => -1,
        };

        let mut body = json!({
            "token": self.token,
            "user": self.user,
            "title": fitted(&words.headline, PUSHOVER_TITLE_CHARS, |_| None),
            "message": text + &links,
            "priority": priority,
        });
        if let Some(page) = page(words).filter(|page| page.len() <= PUSHOVER_URL_CHARS) {
            body["url"] = json!(page);
            body["url_title"] = json!(page_label(outgoing));
        }
        let url = format!("{}/1/messages.json", self.url.trim_end_matches('/'));
        Payload::Http(HttpRequest::new(url, &body))
    }

    fn reads_answers(&self) -> bool {
        true
    }

    fn judge(&self, answer: HttpAnswer) -> AttemptResult {
        let said: Answer = serde_json::from_str(&answer.body).unwrap_or_default();
        let is_invalid = |field: Option<String>| field.as_deref() == Some("invalid");
        let why = match answer.status {
            400..=403 if is_invalid(said.token) => "Pushover does not know this token",
            400..=403 if is_invalid(said.user) => "Pushover does not know this user or group",
            200..=299 if said.info.is_some_and(|info| info.contains("no active devices")) => {
                let why = "Pushover has no active device of this user".to_owned();
                return AttemptResult::Undeliverable { why };
            }
            // Don't retry, because Pushover bans IP addresses that repeat rejected requests. HTTP
            // 429 means that the monthly quota is used up.
            400..=499 => return AttemptResult::Undeliverable { why: answer.why },
            _ => return answer.by_status(),
        };
        AttemptResult::Gone { why: format!("{why} ({})", answer.why) }
    }
}
