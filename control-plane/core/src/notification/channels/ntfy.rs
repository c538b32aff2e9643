//! The `ntfy` channel, which sends push notifications through ntfy.sh or a self-hosted server.

use super::formatting::{
    Urgency, display_urgency, escape_and_truncate, format_lists, format_push_summary, page_url,
};
use super::webhook::validate_url;
use super::{Channel, ConfigFieldType, KindInfo, SecretText, validate_key};
use crate::notification::limits::{MAX_NTFY_TEXT_CHARS, MAX_NTFY_TITLE_CHARS};
use crate::notification::{AttemptResult, HttpRequest, HttpResponse, OutgoingMessage, Payload};
use crate::secrets::FieldFormat;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// ntfy settings. The topic is secret, because anyone who knows it can read and publish on a public
/// server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NtfyConfig {
    /// The topic's URL, as opened in a browser.
    #[serde(deserialize_with = "trimmed")]
    pub url: String,
    /// Access token, if the topic is protected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
}

impl NtfyConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"url": "https://ntfy.sh/my-topic"}"#,
        fields: &[
            ("url", ConfigFieldType::Url),
            ("token", ConfigFieldType::Optional(&ConfigFieldType::Key)),
        ],
        ..KindInfo::DEFAULT
    };
}

/// Splits a topic URL into the server URL and the topic name. The server URL keeps any `?auth=`
/// credentials.
fn split_topic_url(url: &str) -> Option<(String, String)> {
    let mut url = parse_url(url).ok()?;
    let topic = url.path().trim_matches('/').to_owned();
    url.set_path("/");
    let auth =
        url.query_pairs().find(|(name, _)| name == "auth").map(|(_, value)| value.into_owned());
    url.set_query(None);
    if let Some(auth) = auth {
        url.query_pairs_mut().append_pair("auth", &auth);
    }
    url.set_fragment(None);
    (!topic.is_empty() && !topic.contains('/')).then(|| (url.to_string(), topic))
}

impl Channel for NtfyConfig {
    fn validate(&self) -> Vec<FieldProblem> {
        let mut problems = validate_url(&self.url);
        if problems.is_empty() && split_topic_url(&self.url).is_none() {
            let message = "must end with the topic, such as https://ntfy.sh/my-topic";
            problems.push(FieldProblem::new("config.url", message));
        }
        problems.extend(self.token.as_ref().and_then(|token| validate_key("config.token", token)));
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        let mut secrets =
            vec![SecretText::new("config.url", FieldFormat::SecretPathUrl, &mut self.url)];
        let token = self.token.as_mut();
        secrets
            .extend(token.map(|text| SecretText::new("config.token", FieldFormat::Secret, text)));
        secrets
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &OutgoingMessage) -> Payload {
        let (server, topic) = split_topic_url(&self.url).unwrap_or_default();
        let message = &outgoing.message;
        let text = [format_push_summary(message), format_lists(message)].join("\n\n");
        let (priority, tag) = match display_urgency(outgoing) {
            Urgency::Critical => (5, "rotating_light"),
            Urgency::Warning => (4, "warning"),
            Urgency::Info => (3, "information_source"),
            // Use a low priority so that recovery notifications are silent.
            Urgency::Resolved => (2, "white_check_mark"),
        };

        let mut body = json!({
            "topic": topic,
            "title": escape_and_truncate(&message.headline, MAX_NTFY_TITLE_CHARS, |_| None),
            "message": escape_and_truncate(text.trim_end(), MAX_NTFY_TEXT_CHARS, |_| None),
            "priority": priority,
            "tags": [tag],
        });
        if let Some(page) = page_url(message) {
            body["click"] = json!(page);
        }

        let buttons = message.actions.iter();
        let buttons: Vec<_> = buttons
            .map(|link| json!({ "action": "view", "label": link.label, "url": link.url }))
            .collect();
        if !buttons.is_empty() {
            body["actions"] = json!(buttons);
        }

        let request = HttpRequest::new(server, &body);
        Payload::Http(match &self.token {
            Some(token) => request.with_authorization(format!("Bearer {}", token.trim())),
            None => request,
        })
    }

    fn classify_response(&self, response: HttpResponse) -> AttemptResult {
        response.classify_strict()
    }
}
