//! The `google_chat` channel, which posts cards to a Google Chat space through a webhook, with one
//! thread per incident.

use super::formatting::{
    escape_and_truncate, escape_html, escape_html_title, footer_text, format_chat_summary,
    format_lists, message_links,
};
use super::webhook::validate_url;
use super::{Channel, KindInfo, SecretText};
use crate::notification::limits::{MAX_CHAT_TEXT_CHARS, MAX_CHAT_TITLE_CHARS};
use crate::notification::{
    AttemptResult, Content, HttpRequest, HttpResponse, OutgoingMessage, Payload,
};
use crate::secrets::FieldFormat;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Google Chat webhook settings. Anyone with the URL can post, so everything after the host is
/// secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GoogleChatConfig {
    #[serde(deserialize_with = "trimmed")]
    pub url: String,
}

impl GoogleChatConfig {
    pub(super) const INFO: KindInfo = KindInfo::url_only(
        r#"{"url": "https://chat.googleapis.com/v1/spaces/…/messages?key=…&token=…"}"#,
    );
}

impl Channel for GoogleChatConfig {
    fn validate(&self) -> Vec<FieldProblem> {
        validate_url(&self.url)
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![SecretText::new("config.url", FieldFormat::SecretPathUrl, &mut self.url)]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &OutgoingMessage) -> Payload {
        let mut url = self.url.clone();
        let mut body = build_message(outgoing);
        if let (Content::Notice(notice, _), Ok(mut parsed_url)) =
            (&outgoing.content, parse_url(&url))
            && notice.digest.is_none()
        {
            // Without this option, Google Chat ignores `threadKey` and starts a new thread.
            let option = "REPLY_MESSAGE_FALLBACK_TO_NEW_THREAD";
            parsed_url.query_pairs_mut().append_pair("messageReplyOption", option);
            url = parsed_url.to_string();
            body["thread"] = json!({ "threadKey": notice.incident_id });
        }
        Payload::Http(HttpRequest::new(url, &body))
    }

    fn classify_response(&self, response: HttpResponse) -> AttemptResult {
        response.classify_strict()
    }
}

/// Builds the message as a card, because markup can't be escaped in the plain `text` field.
fn build_message(outgoing: &OutgoingMessage) -> Value {
    let content = &outgoing.message;
    let title = escape_and_truncate(&content.headline, MAX_CHAT_TITLE_CHARS, escape_html_title);
    let texts = [format_chat_summary(content), format_lists(content), footer_text(outgoing)];
    let paragraph = |text: &String| json!({ "textParagraph": { "text": escape_and_truncate(text, MAX_CHAT_TEXT_CHARS, escape) } });
    // Google Chat rejects empty paragraphs.
    let mut widgets: Vec<Value> =
        texts.iter().filter(|text| !text.is_empty()).map(paragraph).collect();

    let button = |(label, url): (&str, String)| json!({ "text": label, "onClick": { "openLink": { "url": url } } });
    let buttons: Vec<Value> = message_links(outgoing).into_iter().map(button).collect();
    if !buttons.is_empty() {
        widgets.push(json!({ "buttonList": { "buttons": buttons } }));
    }

    let card = json!({ "header": { "title": title }, "sections": [{ "widgets": widgets }] });
    json!({ "fallbackText": title, "cardsV2": [{ "cardId": "notification", "card": card }] })
}

fn escape(c: char) -> Option<&'static str> {
    if c == '\n' { Some("<br>") } else { escape_html(c) }
}
