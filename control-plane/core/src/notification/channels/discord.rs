//! The `discord` channel, which posts to a Discord channel through a webhook.

use super::webhook::check_url;
use super::words::{escape_markdown, fitted, lists, look, page, sender, summary};
use super::{Channel, FieldForm, KindInfo, SecretText};
use crate::notification::limits::{
    DISCORD_FOOTER_CHARS, DISCORD_POST_CHARS, DISCORD_TEXT_CHARS, DISCORD_TITLE_CHARS,
};
use crate::notification::{AttemptResult, HttpAnswer, HttpRequest, Link, Outgoing, Payload};
use crate::secrets::{Form, MARKER};
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Discord's error code for a message sent to a forum channel without a thread.
const NEEDS_POST: &str = "220001";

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
        fields: &[("url", FieldForm::Url), ("forum", FieldForm::Optional(&FieldForm::Flag))],
        ..KindInfo::PLAIN
    };

    /// Returns the ID of the incident's forum thread, which is also the ID of its first message.
    fn post<'a>(&self, outgoing: &'a Outgoing) -> Option<&'a str> {
        outgoing.reference.as_ref().and_then(Value::as_str).filter(|_| self.forum)
    }
}

impl Channel for DiscordConfig {
    fn check(&self) -> Vec<FieldProblem> {
        let problems = check_url(&self.url);
        if !problems.is_empty() || may_be_webhook(&self.url) {
            return problems;
        }
        let rule = "must be the whole URL of a webhook, \
                    such as https://discord.com/api/webhooks/123/abc";
        vec![FieldProblem::new("config.url", rule)]
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![SecretText { field: "config.url".into(), form: Form::AfterHost, text: &mut self.url }]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &Outgoing) -> Payload {
        // Set `wait` so that Discord only responds once it has stored the message.
        let url = parse_url(&self.url).map(|mut url| {
            url.query_pairs_mut().append_pair("wait", "true");
            url.query_pairs_mut().extend_pairs(self.post(outgoing).map(|id| ("thread_id", id)));
            url.to_string()
        });
        let url = url.unwrap_or_else(|_| self.url.clone());

        let mut message = message(outgoing);
        if self.forum && self.post(outgoing).is_none() {
            // Omit the status tag from the thread name, because the name can't be changed later.
            let headline = &outgoing.message.headline;
            let topic = headline.split_once("] ").map_or(headline.as_str(), |(_, topic)| topic);
            message["thread_name"] = json!(fitted(topic, DISCORD_POST_CHARS, |_| None));
        }
        Payload::Http(HttpRequest::new(url, &message))
    }

    fn reads_answers(&self) -> bool {
        true
    }

    fn reference(&self, outgoing: &Outgoing, answer: &str) -> Option<Value> {
        let said: Value = serde_json::from_str(answer).ok()?;
        let id = said["id"].as_str().filter(|id| id.bytes().all(|b| b.is_ascii_digit()))?;
        outgoing.reference.is_none().then(|| json!(id))
    }

    /// Edits the incident's first message to show the current state, since webhooks can't reply to
    /// messages.
    fn follow_up(&self, outgoing: &Outgoing) -> Option<HttpRequest> {
        let id = outgoing.reference.as_ref()?.as_str()?;
        let mut url = parse_url(&self.url).ok()?;
        url.path_segments_mut().ok()?.pop_if_empty().extend(["messages", id]);
        if self.forum {
            url.query_pairs_mut().append_pair("thread_id", id);
        }
        let request = HttpRequest::new(url.to_string(), &message(outgoing));
        Some(HttpRequest { method: "PATCH", ..request })
    }

    fn judge(&self, answer: HttpAnswer) -> AttemptResult {
        match answer.status {
            // Stop sending, because Discord bans IP addresses that keep causing these errors.
            401 | 403 | 404 => {
                let why = format!("the webhook does not exist in Discord ({})", answer.why);
                AttemptResult::Gone { why }
            }
            400 if answer.body.contains(NEEDS_POST) => AttemptResult::Rejected {
                why: format!("the channel is a forum, so set `forum` to true ({})", answer.why),
            },
            _ => answer.refused_by_status(),
        }
    }
}

fn may_be_webhook(url: &str) -> bool {
    let Ok(url) = parse_url(url) else { return false };
    let path = url.path().trim_matches('/');
    let ids = path.split_once("webhooks/").map(|(_, ids)| ids);
    path == MARKER || ids.is_some_and(|ids| ids.split('/').filter(|id| !id.is_empty()).count() == 2)
}

fn message(outgoing: &Outgoing) -> Value {
    let words = &outgoing.message;
    let link = |link: &Link| format!("[{}]({})  ", link.label, link.url.replace(')', "%29"));
    let links: String = words.actions.iter().map(link).collect();
    let text = [summary(words), lists(words)].join("\n\n");
    let text =
        fitted(text.trim_end(), DISCORD_TEXT_CHARS.saturating_sub(links.len()), escape_markdown);

    let mut embed = json!({
        "title": fitted(&words.headline, DISCORD_TITLE_CHARS, escape_markdown),
        // The incident link is omitted here, because the title already links to it.
        "description": format!("{links}\n{text}").trim_start(),
        "color": look(outgoing).colour(),
        // Footers don't support Markdown, so they need no escaping.
        "footer": { "text": fitted(&sender(outgoing), DISCORD_FOOTER_CHARS, |_| None) },
    });
    if let Some(page) = page(words) {
        embed["url"] = json!(page);
    }
    json!({ "allowed_mentions": { "parse": [] }, "embeds": [embed] })
}
