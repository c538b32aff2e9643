//! The `mattermost` channel, which posts to a Mattermost channel through an incoming webhook.

use super::formatting::{
    display_urgency, escape_and_truncate, escape_markdown, footer_text, format_chat_summary,
    format_lists, markdown_link, message_links,
};
use super::webhook::validate_url;
use super::{Channel, KindInfo, SecretText};
use crate::notification::limits::{MAX_CHAT_TEXT_CHARS, MAX_CHAT_TITLE_CHARS};
use crate::notification::{AttemptResult, HttpRequest, HttpResponse, OutgoingMessage, Payload};
use crate::secrets::FieldFormat;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Mattermost webhook settings. Anyone with the URL can post, so everything after the host is
/// secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MattermostConfig {
    #[serde(deserialize_with = "trimmed")]
    pub url: String,
}

impl MattermostConfig {
    pub(super) const INFO: KindInfo =
        KindInfo::url_only(r#"{"url": "https://mattermost.example.com/hooks/…"}"#);
}

impl Channel for MattermostConfig {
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
        Payload::Http(HttpRequest::new(self.url.clone(), &build_message(outgoing)))
    }

    fn classify_response(&self, response: HttpResponse) -> AttemptResult {
        response.classify_strict()
    }
}

fn build_message(outgoing: &OutgoingMessage) -> Value {
    let content = &outgoing.message;
    let link = |(label, url): (&str, String)| markdown_link(label, &url);
    let links: Vec<String> = message_links(outgoing).into_iter().map(link).collect();
    let text = [format_chat_summary(content), format_lists(content)].join("\n\n");
    let text = escape_and_truncate(text.trim_end(), MAX_CHAT_TEXT_CHARS, escape);
    let attachment = json!({
        "fallback": escape_and_truncate(&content.headline, MAX_CHAT_TITLE_CHARS, escape_mention),
        "color": format!("#{:06x}", display_urgency(outgoing).colour()),
        "text": format!("{}\n{text}", links.join(" · ")).trim_start(),
        "footer": escape_and_truncate(&footer_text(outgoing), MAX_CHAT_TITLE_CHARS, escape_mention),
    });
    json!({ "text": escape_and_truncate(&content.headline, MAX_CHAT_TITLE_CHARS, escape), "attachments": [attachment] })
}

fn escape(c: char) -> Option<&'static str> {
    escape_mention(c).or_else(|| escape_markdown(c))
}

/// Escapes mentions, including Slack's `<!channel>` and `<url|name>` syntax, which Mattermost also
/// interprets.
fn escape_mention(c: char) -> Option<&'static str> {
    match c {
        '@' => Some("@\u{200b}"),
        '<' => Some("‹"),
        _ => None,
    }
}
