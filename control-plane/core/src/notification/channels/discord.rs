//! The `discord` channel, which posts to a Discord channel through a webhook.

use super::formatting::{
    display_urgency, escape_and_truncate, escape_markdown, footer_text, format_chat_summary,
    format_lists, markdown_link, page_url,
};
use super::webhook::validate_url;
use super::{Channel, ConfigFieldType, KindInfo, SecretText};
use crate::notification::limits::{
    MAX_DISCORD_FOOTER_CHARS, MAX_DISCORD_POST_CHARS, MAX_DISCORD_TEXT_CHARS,
    MAX_DISCORD_TITLE_CHARS,
};
use crate::notification::{
    AttemptResult, Fact, HttpRequest, HttpResponse, Link, OutgoingMessage, Payload,
};
use crate::secrets::{FieldFormat, MARKER};
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Discord's error code for a message sent to a forum channel without a thread.
const MISSING_THREAD_ERROR_CODE: &str = "220001";

/// Discord webhook settings. Anyone with the URL can post, so everything after the host is secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiscordConfig {
    #[serde(deserialize_with = "trimmed")]
    pub url: String,
    /// Whether the Discord channel is a forum, in which case each incident gets its own thread.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub forum: bool,
}

impl DiscordConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"url": "https://discord.com/api/webhooks/…/…"}"#,
        fields: &[
            ("url", ConfigFieldType::Url),
            ("forum", ConfigFieldType::Optional(&ConfigFieldType::Flag)),
        ],
        ..KindInfo::DEFAULT
    };

    /// Returns the ID of the incident's forum thread, which is also the ID of its first message.
    fn thread_id<'a>(&self, outgoing: &'a OutgoingMessage) -> Option<&'a str> {
        outgoing.reference.as_ref().and_then(Value::as_str).filter(|_| self.forum)
    }
}

impl Channel for DiscordConfig {
    fn validate(&self) -> Vec<FieldProblem> {
        let problems = validate_url(&self.url);
        if !problems.is_empty() || looks_like_webhook_url(&self.url) {
            return problems;
        }
        let error = "must be a complete webhook URL, \
                    such as https://discord.com/api/webhooks/123/abc";
        vec![FieldProblem::new("config.url", error)]
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![SecretText::new("config.url", FieldFormat::SecretPathUrl, &mut self.url)]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &OutgoingMessage) -> Payload {
        // Set `wait` so that Discord only responds once it has stored the message.
        let url = parse_url(&self.url).map(|mut url| {
            url.query_pairs_mut().append_pair("wait", "true");
            url.query_pairs_mut()
                .extend_pairs(self.thread_id(outgoing).map(|id| ("thread_id", id)));
            url.to_string()
        });
        let url = url.unwrap_or_else(|_| self.url.clone());

        let mut message = build_message(outgoing);
        if self.forum && self.thread_id(outgoing).is_none() {
            // Omit the status tag from the thread name, because the name can't be changed later.
            let headline = &outgoing.message.headline;
            let topic = headline.split_once("] ").map_or(headline.as_str(), |(_, topic)| topic);
            message["thread_name"] =
                json!(escape_and_truncate(topic, MAX_DISCORD_POST_CHARS, |_| None));
        }
        Payload::Http(HttpRequest::new(url, &message))
    }

    fn needs_response_body(&self) -> bool {
        true
    }

    fn extract_reference(&self, outgoing: &OutgoingMessage, response_body: &str) -> Option<Value> {
        let response: Value = serde_json::from_str(response_body).ok()?;
        let id = response["id"].as_str().filter(|id| id.bytes().all(|b| b.is_ascii_digit()))?;
        outgoing.reference.is_none().then(|| json!(id))
    }

    /// Edits the incident's first message to show the current state, since webhooks can't reply to
    /// messages.
    fn follow_up_request(&self, outgoing: &OutgoingMessage) -> Option<HttpRequest> {
        let id = outgoing.reference.as_ref()?.as_str()?;
        let mut url = parse_url(&self.url).ok()?;
        url.path_segments_mut().ok()?.pop_if_empty().extend(["messages", id]);
        if self.forum {
            url.query_pairs_mut().append_pair("thread_id", id);
        }
        let request = HttpRequest::new(url.to_string(), &build_message(outgoing));
        Some(HttpRequest { method: "PATCH", ..request })
    }

    fn classify_response(&self, response: HttpResponse) -> AttemptResult {
        match response.status {
            // Stop sending, because Discord bans IP addresses that keep causing these errors.
            401 | 403 | 404 => {
                let error =
                    format!("the webhook does not exist in Discord ({})", response.description);
                AttemptResult::Gone { error }
            }
            400 if response.body.contains(MISSING_THREAD_ERROR_CODE) => AttemptResult::Rejected {
                error: format!(
                    "the channel is a forum, so set `forum` to true ({})",
                    response.description
                ),
            },
            _ => response.classify_strict(),
        }
    }
}

fn looks_like_webhook_url(url: &str) -> bool {
    let Ok(url) = parse_url(url) else { return false };
    let path = url.path().trim_matches('/');
    let ids = path.split_once("webhooks/").map(|(_, ids)| ids);
    path == MARKER || ids.is_some_and(|ids| ids.split('/').filter(|id| !id.is_empty()).count() == 2)
}

fn build_message(outgoing: &OutgoingMessage) -> Value {
    let content = &outgoing.message;
    let link = |link: &Link| markdown_link(link.label, &link.url) + "  ";
    let runbook = content.runbook_url().map(|url| Link { label: Fact::RUNBOOK, url });
    let links: String = content.actions.iter().chain(&runbook).map(link).collect();
    let text = [format_chat_summary(content), format_lists(content)].join("\n\n");
    let text = escape_and_truncate(
        text.trim_end(),
        MAX_DISCORD_TEXT_CHARS.saturating_sub(links.len()),
        escape_markdown,
    );

    let mut embed = json!({
        "title": escape_and_truncate(&content.headline, MAX_DISCORD_TITLE_CHARS, escape_markdown),
        // The incident link is omitted here, because the title already links to it.
        "description": format!("{links}\n{text}").trim_start(),
        "color": display_urgency(outgoing).colour(),
        // Footers don't support Markdown, so they need no escaping.
        "footer": { "text": escape_and_truncate(&footer_text(outgoing), MAX_DISCORD_FOOTER_CHARS, |_| None) },
    });
    if let Some(page) = page_url(content) {
        embed["url"] = json!(page);
    }
    json!({ "allowed_mentions": { "parse": [] }, "embeds": [embed] })
}
