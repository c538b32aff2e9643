//! The `mattermost` channel, which posts to a Mattermost channel through an incoming webhook.

use super::webhook::check_url;
use super::words::{escape_markdown, fitted, links, lists, look, sender, summary};
use super::{Channel, FieldForm, KindInfo, SecretText};
use crate::notification::limits::{CHAT_TEXT_CHARS, CHAT_TITLE_CHARS};
use crate::notification::{AttemptResult, HttpAnswer, HttpRequest, Outgoing, Payload};
use crate::secrets::Form;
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
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"url": "https://mattermost.example.com/hooks/…"}"#,
        fields: &[("url", FieldForm::Url)],
        ..KindInfo::PLAIN
    };
}

impl Channel for MattermostConfig {
    fn check(&self) -> Vec<FieldProblem> {
        check_url(&self.url)
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![SecretText { field: "config.url".into(), form: Form::AfterHost, text: &mut self.url }]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &Outgoing) -> Payload {
        Payload::Http(HttpRequest::new(self.url.clone(), &message(outgoing)))
    }

    fn judge(&self, answer: HttpAnswer) -> AttemptResult {
        answer.refused_by_status()
    }
}

fn message(outgoing: &Outgoing) -> Value {
    let words = &outgoing.message;
    let link = |(label, url): (&str, String)| format!("[{label}]({})", url.replace(')', "%29"));
    let links: Vec<String> = links(outgoing).into_iter().map(link).collect();
    let text = [summary(words), lists(words)].join("\n\n");
    let text = fitted(text.trim_end(), CHAT_TEXT_CHARS, escape);
    let attachment = json!({
        "fallback": fitted(&words.headline, CHAT_TITLE_CHARS, escape_mention),
        "color": format!("#{:06x}", look(outgoing).colour()),
        "text": format!("{}\n{text}", links.join(" · ")).trim_start(),
        "footer": fitted(&sender(outgoing), CHAT_TITLE_CHARS, escape_mention),
    });
    json!({ "text": fitted(&words.headline, CHAT_TITLE_CHARS, escape), "attachments": [attachment] })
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
