//! The `slack_webhook` channel, which posts to a Slack channel through an incoming webhook.
//!
//! All text is escaped, and everything except links is sent as unformatted `plain_text`. This
//! prevents a monitor name or a target's response from injecting mentions or links.

use super::formatting::{
    escape_and_truncate, escape_html, footer_text, format_chat_summary, format_lists,
    message_links, page_url,
};
use super::webhook::validate_url;
use super::{Channel, KindInfo, SecretText};
use crate::notification::limits::{
    MAX_SLACK_HEADER_CHARS, MAX_SLACK_SECTION_CHARS, MAX_SLACK_TEXT_CHARS,
};
use crate::notification::{AttemptResult, HttpRequest, HttpResponse, OutgoingMessage, Payload};
use crate::secrets::{FieldFormat, MARKER};
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Slack webhook settings. Anyone with the URL can post, so everything after the host is secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SlackWebhookConfig {
    #[serde(deserialize_with = "trimmed")]
    pub url: String,
}

/// Known Slack errors, as `(code, is_permanent, description)`.
const KNOWN_ERRORS: [(&str, bool, &str); 8] = [
    ("no_service", true, "the webhook was deleted in Slack"),
    ("no_team", true, "the Slack workspace does not exist"),
    ("invalid_token", true, "the webhook URL is invalid or was revoked"),
    ("channel_not_found", true, "the Slack channel does not exist"),
    ("channel_is_archived", true, "the Slack channel is archived"),
    ("action_prohibited", false, "the Slack workspace does not allow this webhook to post"),
    ("user_not_found", false, "the Slack user does not exist"),
    ("invalid_payload", false, "Slack rejected the message as invalid"),
];

impl SlackWebhookConfig {
    pub(super) const INFO: KindInfo =
        KindInfo::url_only(r#"{"url": "https://hooks.slack.com/services/…"}"#);
}

impl Channel for SlackWebhookConfig {
    fn validate(&self) -> Vec<FieldProblem> {
        let problems = validate_url(&self.url);
        if !problems.is_empty() || looks_like_webhook_url(&self.url) {
            return problems;
        }
        let error = "must be a complete incoming webhook URL, \
                    such as https://hooks.slack.com/services/T…/B…/…";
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
        let code = response.body.trim();
        let known_error = KNOWN_ERRORS.iter().find(|(known_code, ..)| *known_code == code);
        let error = match known_error {
            Some((code, _, description)) => format!("{description} (Slack returned {code})"),
            None => response.description.clone(),
        };
        match (response.status, known_error) {
            (400..=499, Some((_, true, _))) => AttemptResult::Gone { error },
            _ => HttpResponse { description: error, ..response }.classify_strict(),
        }
    }
}

/// Returns `true` if `url` could be an incoming webhook. Slack's own URLs have a fixed format, but
/// compatible servers may use any path.
fn looks_like_webhook_url(url: &str) -> bool {
    let Ok(url) = parse_url(url) else { return false };
    let host = url.host_str().unwrap_or_default();
    let path = url.path().trim_matches('/');
    if path == MARKER {
        return true;
    }
    if host != "slack.com" && !host.ends_with(".slack.com") {
        return !path.is_empty();
    }
    let ids = path.strip_prefix("services/").filter(|_| host == "hooks.slack.com");
    ids.is_some_and(|ids| ids.split('/').filter(|id| !id.is_empty()).count() == 3)
}

pub(super) fn build_message(outgoing: &OutgoingMessage) -> Value {
    let content = &outgoing.message;
    let summary = format_chat_summary(content);
    let lists = format_lists(content);
    let page = page_url(content).unwrap_or_default();
    let mut blocks = vec![json!({
        "type": "header", "text": plain_text(&content.headline, MAX_SLACK_HEADER_CHARS)
    })];

    // Put the links first, because mobile clients may collapse long text.
    let link = |(label, url): (&str, String)| {
        format!("<{}|{label}>", escape_text(&url.replace('|', "%7C"), MAX_SLACK_SECTION_CHARS))
    };
    let links: Vec<String> = message_links(outgoing).into_iter().map(link).collect();
    if !links.is_empty() {
        let text = json!({ "type": "mrkdwn", "text": links.join("  "), "verbatim": true });
        blocks.push(json!({ "type": "section", "text": text }));
    }

    for text in [&summary, &lists] {
        if !text.is_empty() {
            let text = plain_text(text, MAX_SLACK_SECTION_CHARS);
            blocks.push(json!({ "type": "section", "text": text }));
        }
    }
    let sender = plain_text(&footer_text(outgoing), MAX_SLACK_SECTION_CHARS);
    blocks.push(json!({ "type": "context", "elements": [sender] }));

    // This fallback text appears in push notifications, and on servers that don't support blocks.
    let text = [content.headline.as_str(), &page, &summary, &lists].join("\n");
    json!({
        "text": escape_text(text.trim_end(), MAX_SLACK_TEXT_CHARS),
        "blocks": blocks,
        "unfurl_links": false,
        "unfurl_media": false,
    })
}

fn plain_text(text: &str, limit: usize) -> Value {
    json!({ "type": "plain_text", "text": escape_text(text, limit), "emoji": false })
}

/// Escapes `&`, `<` and `>` as HTML entities, and truncates the result to `limit`.
fn escape_text(text: &str, limit: usize) -> String {
    escape_and_truncate(text, limit, escape_html)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::DeliveryId;
    use crate::notification::{ChannelConfig, ChannelKind, Content, Message};
    use crate::time::units::ts;

    const URL: &str = "https://hooks.slack.com/services/T0123/B0456/abcdEFGH0123ijkl";

    fn config() -> SlackWebhookConfig {
        SlackWebhookConfig { url: URL.into() }
    }

    fn request_body(message: Message) -> Value {
        let outgoing = OutgoingMessage {
            id: DeliveryId::nil(),
            channel_name: "ops".into(),
            recipient: String::new(),
            content: Content::Test { at: ts(0) },
            message,
            channel_id: None,
            opening_id: None,
            reference: None,
            subscription: None,
            time_zone: None,
        };
        let Payload::Http(request) = config().payload(&outgoing) else { panic!("no request") };
        assert_eq!(request.url, URL);
        serde_json::from_str(&request.body).unwrap()
    }

    fn test_message(headline: &str, link: &str) -> Message {
        Message {
            headline: headline.into(),
            lead: "It is down".into(),
            notes: Vec::new(),
            facts: Vec::new(),
            regions: Vec::new(),
            members: Vec::new(),
            link: link.into(),
            actions: Vec::new(),
        }
    }

    #[test]
    fn slack_text_is_truncated_without_splitting_html_entities() {
        for (text, limit, expected) in [
            ("a<b>&c", 20, "a&lt;b&gt;&amp;c"),
            ("abcd", 4, "abcd"),
            ("abcde", 4, "abc…"),
            ("ab&", 6, "ab…"),
            ("ab&", 7, "ab&amp;"),
            ("a🦀🦀", 4, "a🦀…"),
        ] {
            assert_eq!(escape_text(text, limit), expected, "{text}");
        }

        let mut long_message = test_message(&"<".repeat(200), "");
        long_message.regions = vec!["&".repeat(300); 64];
        let body = request_body(long_message);
        let length = |text: &Value| text.as_str().unwrap().encode_utf16().count();
        assert!(length(&body["text"]) <= 4_000);
        for block in body["blocks"].as_array().unwrap() {
            let limit = if block["type"] == "header" { 150 } else { 3_000 };
            let text = block.get("text").unwrap_or(&block["elements"][0]);
            assert!((1..=limit).contains(&length(&text["text"])), "{block}");
        }
    }

    #[test]
    fn slack_message_omits_link_if_url_is_not_absolute() {
        let link =
            |url: &str| request_body(test_message("x", url))["blocks"][1]["text"]["text"].clone();
        assert_eq!(
            link("https://hv.test/?a=1&b=|"),
            "<https://hv.test/?a=1&amp;b=%7C|Open HyperVerge>"
        );
        for invalid_url in ["", "/#incident-1"] {
            assert_eq!(link(invalid_url), "It is down", "{invalid_url}");
        }
    }

    #[test]
    fn accepts_only_incoming_webhook_urls() {
        let parse =
            |url: &str| ChannelConfig::parse(ChannelKind::SlackWebhook, json!({ "url": url }));
        for url in
            [URL, "https://chat.example.com/hooks/abc", " https://hooks.slack.com/services/T/B/X\n"]
        {
            assert!(parse(url).is_ok(), "{url}");
        }
        for url in [
            "https://hooks.slack.com/T0123",
            "https://hooks.slack.com/services/T0123/B0456",
            "https://hooks.slack.com/triggers/T0123/456/abc",
            "https://example.slack.com/archives/C0123",
            "https://chat.example.com",
            "hooks.slack.com/services/T0123/B0456/abc",
        ] {
            let problems = parse(url).expect_err(url);
            assert_eq!(problems[0].field, "config.url", "{url}");
            assert!(!problems[0].rule.contains(url), "{url}");
        }
    }

    #[test]
    fn classifies_slack_responses() {
        let classify = |status, body: &str| {
            let body = body.to_owned();
            let error = format!("HTTP {status}");
            config().classify_response(HttpResponse {
                status,
                retry_after: None,
                body,
                description: error,
            })
        };
        let gone = |error: &str| AttemptResult::Gone { error: error.into() };
        let rejected = |error: &str| AttemptResult::Rejected { error: error.into() };
        let failed = |error: &str| AttemptResult::Failed { error: error.into(), retry_after: None };
        let deleted_webhook_error = "the webhook was deleted in Slack (Slack returned no_service)";
        let invalid_payload_error =
            "Slack rejected the message as invalid (Slack returned invalid_payload)";

        for (status, body, expected) in [
            (200, "ok", AttemptResult::Accepted),
            (200, "{\"success\":true}", AttemptResult::Accepted),
            (400, "invalid_payload", rejected(invalid_payload_error)),
            (404, "no_service\n", gone(deleted_webhook_error)),
            (404, "<html>", rejected("HTTP 404")),
            (410, "", gone("HTTP 410")),
            (429, "", failed("HTTP 429")),
            (500, "no_service", failed(deleted_webhook_error)),
            (302, "", failed("HTTP 302")),
        ] {
            assert_eq!(classify(status, body), expected, "{status} {body}");
        }
    }
}
