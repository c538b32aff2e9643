//! The `teams` channel, which posts cards to a Microsoft Teams channel or chat through a workflow's
//! webhook.

use super::webhook::check_url;
use super::words::{Urgency, links, lists, look, sender, summary};
use super::{Channel, FieldForm, KindInfo, SecretText};
use crate::notification::limits::TEAMS_CARD_BYTES;
use crate::notification::{AttemptResult, HttpAnswer, HttpRequest, Outgoing, Payload};
use crate::secrets::Form;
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
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"url": "https://….environment.api.powerplatform.com/…"}"#,
        fields: &[("url", FieldForm::Url)],
        ..KindInfo::PLAIN
    };
}

impl Channel for TeamsConfig {
    fn check(&self) -> Vec<FieldProblem> {
        let problems = check_url(&self.url);
        let host = parse_url(&self.url).ok();
        let host = host.as_ref().and_then(|url| url.host_str()).unwrap_or_default();
        let connectors = ["webhook.office.com", "outlook.office.com", "outlook.office365.com"];
        if !problems.is_empty() || !connectors.iter().any(|old| host.ends_with(old)) {
            return problems;
        }
        let rule =
            "must be the URL of a workflow: Microsoft has switched off connectors such as this";
        vec![FieldProblem::new("config.url", rule)]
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
    let colour = match look(outgoing) {
        Urgency::Critical => "attention",
        Urgency::Warning => "warning",
        Urgency::Info => "accent",
        Urgency::Good => "good",
    };
    let mut headline = line(&words.headline);
    headline["inlines"][0]["weight"] = json!("bolder");
    headline["inlines"][0]["size"] = json!("large");
    headline["inlines"][0]["color"] = json!(colour);

    let mut body = vec![headline];
    let text = [summary(words), lists(words)].join("\n");
    let mut bytes = 0;
    for text in text.lines().filter(|line| !line.is_empty()) {
        let line = line(text);
        bytes += line.to_string().len();
        if bytes > TEAMS_CARD_BYTES {
            body.push(self::line("…"));
            break;
        }
        body.push(line);
    }

    let mut last = line(&sender(outgoing));
    last["inlines"][0]["isSubtle"] = json!(true);
    last["inlines"][0]["size"] = json!("small");
    body.push(last);

    let mut card = json!({
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.4",
        "msteams": { "width": "Full" },
        "body": body,
    });
    let button = |(label, url)| json!({ "type": "Action.OpenUrl", "title": label as &str, "url": url as String });
    let buttons: Vec<Value> = links(outgoing).into_iter().map(button).collect();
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
fn line(text: &str) -> Value {
    let run = json!({ "type": "TextRun", "text": text });
    json!({ "type": "RichTextBlock", "inlines": [run], "spacing": "small" })
}
