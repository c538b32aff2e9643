//! The `opsgenie` channel, which creates one alert per incident in Jira Service Management or
//! Opsgenie. Both use the same API.

use super::webhook::check_url;
use super::words::{Urgency, ended_at, fitted, lists, page, sender, summary, urgency};
use super::{Channel, FieldForm, KindInfo, SecretText, check_key};
use crate::notification::limits::{OPSGENIE_MESSAGE_CHARS, OPSGENIE_TEXT_CHARS};
use crate::notification::{
    AttemptResult, Content, HttpAnswer, HttpRequest, NoticeKind, Outgoing, Payload,
};
use crate::secrets::Form;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OpsgenieConfig {
    /// The key of an API integration, rather than a personal API key.
    #[serde(deserialize_with = "trimmed")]
    pub api_key: String,
    /// The base URL, without `/v2/alerts`.
    #[serde(default = "jira", deserialize_with = "trimmed")]
    pub url: String,
}

fn jira() -> String {
    "https://api.atlassian.com/jsm/ops/integration".to_owned()
}

impl OpsgenieConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"api_key": "01234567-…"}"#,
        fields: &[("api_key", FieldForm::Key), ("url", FieldForm::Optional(&FieldForm::Url))],
        // Alerts are resolved individually, so they can't be combined into a digest.
        is_read: false,
        ..KindInfo::PLAIN
    };

    fn request(&self, url: String, body: &Value) -> HttpRequest {
        HttpRequest::new(url, body).authorized(format!("GenieKey {}", self.api_key))
    }

    fn alerts(&self) -> String {
        format!("{}/v2/alerts", self.url.trim_end_matches('/'))
    }
}

impl Channel for OpsgenieConfig {
    fn check(&self) -> Vec<FieldProblem> {
        let mut problems = check_url(&self.url);
        problems.extend(check_key("config.api_key", &self.api_key));
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![SecretText {
            field: "config.api_key".into(),
            form: Form::Secret,
            text: &mut self.api_key,
        }]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &Outgoing) -> Payload {
        let words = &outgoing.message;
        let alerts = self.alerts();
        let kind = match &outgoing.content {
            _ if ended_at(outgoing).is_some() => NoticeKind::Resolved,
            Content::Notice(notice, _) => notice.kind,
            Content::Test { .. } => NoticeKind::Opened,
        };
        let alias = alias(outgoing);
        let text =
            [summary(words), lists(words), page(words).unwrap_or_default(), sender(outgoing)];
        let text: Vec<String> = text.into_iter().filter(|part| !part.is_empty()).collect();
        let text = fitted(&text.join("\n\n"), OPSGENIE_TEXT_CHARS, |_| None);
        let priority = priority(outgoing);

        // Without `identifierType`, the API accepts the request but does nothing.
        let (url, body) = match kind {
            // Add a note, because Jira can't edit an alert's text. A channel that missed the
            // opening has no alert yet, so it falls through to create one.
            NoticeKind::Widened if outgoing.opening_id.is_some() => (
                format!("{alerts}/{alias}/notes?identifierType=alias"),
                json!({ "note": text, "source": "HyperVerge" }),
            ),
            NoticeKind::Opened | NoticeKind::Widened | NoticeKind::Reminder => {
                let message = fitted(&words.headline, OPSGENIE_MESSAGE_CHARS, |_| None);
                let body = json!({
                    "message": message, "alias": alias, "description": text,
                    "priority": priority, "source": "HyperVerge",
                });
                (alerts, body)
            }
            NoticeKind::Resolved => (
                format!("{alerts}/{alias}/close?identifierType=alias"),
                json!({ "note": text, "source": "HyperVerge" }),
            ),
        };
        Payload::Http(self.request(url, &body))
    }

    /// Closes a test alert, or raises the priority of an alert whose severity has increased.
    fn follow_up(&self, outgoing: &Outgoing) -> Option<HttpRequest> {
        let url =
            |action| format!("{}/{}/{action}?identifierType=alias", self.alerts(), alias(outgoing));
        let Content::Notice(notice, _) = &outgoing.content else {
            return Some(
                self.request(url("close"), &json!({ "note": "A test", "source": "HyperVerge" })),
            );
        };
        let request = self.request(url("priority"), &json!({ "priority": priority(outgoing) }));
        notice.is_raised.then_some(HttpRequest { method: "PUT", ..request })
    }

    fn judge(&self, answer: HttpAnswer) -> AttemptResult {
        match answer.status {
            401 | 403 => AttemptResult::Gone {
                why: format!("the integration does not exist or is switched off ({})", answer.why),
            },
            _ => answer.refused_by_status(),
        }
    }
}

/// Returns the alert's alias. It includes the channel ID, because aliases are deduplicated across
/// all teams in an account.
fn alias(outgoing: &Outgoing) -> String {
    match (&outgoing.content, outgoing.channel_id) {
        (Content::Notice(notice, _), Some(channel)) => format!("{}-{channel}", notice.incident_id),
        (Content::Notice(notice, _), None) => notice.incident_id.to_string(),
        (Content::Test { .. }, _) => outgoing.id.to_string(),
    }
}

fn priority(outgoing: &Outgoing) -> &'static str {
    match urgency(outgoing) {
        Urgency::Critical => "P1",
        Urgency::Warning => "P3",
        Urgency::Info | Urgency::Good => "P5",
    }
}
