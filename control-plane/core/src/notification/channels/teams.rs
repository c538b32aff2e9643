//! The `teams` channel, which posts cards to a Microsoft Teams channel or chat through a workflow's
//! webhook.

use super::formatting::{
    Urgency, display_urgency, footer_text, format_chat_summary, format_lists, message_links,
};
use super::webhook::validate_url;
use super::{Channel, KindInfo, SecretText};
use crate::notification::limits::MAX_TEAMS_CARD_BYTES;
use crate::notification::{AttemptResult, HttpRequest, HttpResponse, OutgoingMessage, Payload};
use crate::secrets::FieldFormat;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Teams workflow settings. Anyone with the URL can post, so everything after the host is secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TeamsConfig {
    #[serde(deserialize_with = "trimmed")]
    pub url: String,
}

impl TeamsConfig {
    pub(super) const INFO: KindInfo =
        KindInfo::url_only(r#"{"url": "https://….environment.api.powerplatform.com/…"}"#);
}

impl Channel for TeamsConfig {
    fn validate(&self) -> Vec<FieldProblem> {
        let problems = validate_url(&self.url);
        let parsed_url = parse_url(&self.url).ok();
        let host = parsed_url.as_ref().and_then(|url| url.host_str()).unwrap_or_default();
        let legacy_hosts = ["webhook.office.com", "outlook.office.com", "outlook.office365.com"];
        if !problems.is_empty()
            || !legacy_hosts.iter().any(|legacy_host| host.ends_with(legacy_host))
        {
            return problems;
        }
        let error =
            "must be a Teams workflow URL, because Microsoft has retired Office 365 connectors";
        vec![FieldProblem::new("config.url", error)]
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
    let colour = match display_urgency(outgoing) {
        Urgency::Critical => "attention",
        Urgency::Warning => "warning",
        Urgency::Info => "accent",
        Urgency::Resolved => "good",
    };
    let mut headline = text_block(&content.headline);
    headline["inlines"][0]["weight"] = json!("bolder");
    headline["inlines"][0]["size"] = json!("large");
    headline["inlines"][0]["color"] = json!(colour);

    let mut body = vec![headline];
    let text = [format_chat_summary(content), format_lists(content)].join("\n");
    let mut bytes = 0;
    for text in text.lines().filter(|line| !line.is_empty()) {
        let line = text_block(text);
        bytes += line.to_string().len();
        if bytes > MAX_TEAMS_CARD_BYTES {
            body.push(text_block("…"));
            break;
        }
        body.push(line);
    }

    let mut footer = text_block(&footer_text(outgoing));
    footer["inlines"][0]["isSubtle"] = json!(true);
    footer["inlines"][0]["size"] = json!("small");
    body.push(footer);

    let mut card = json!({
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "msteams": { "width": "Full" },
        "body": body,
    });
    let button = |(label, url)| json!({ "type": "Action.OpenUrl", "title": label as &str, "url": url as String });
    let buttons: Vec<Value> = message_links(outgoing).into_iter().map(button).collect();
    if !buttons.is_empty() {
        card["actions"] = json!(buttons);
    }

    json!({
        "type": "message",
        "attachments": [{ "contentType": "application/vnd.microsoft.card.adaptive", "content": card }],
    })
}

/// Builds a line of plain text. Uses a `RichTextBlock` because Teams would interpret markup in a
/// `TextBlock`.
fn text_block(text: &str) -> Value {
    let run = json!({ "type": "TextRun", "text": text });
    json!({ "type": "RichTextBlock", "inlines": [run], "spacing": "small" })
}
