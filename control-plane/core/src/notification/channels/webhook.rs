//! The `webhook` channel, which sends a signed POST request following the Standard Webhooks
//! specification.
//!
//! The body is `{type, timestamp, data}` and stays under 20 KB. It contains everything in the
//! human-readable message, so receivers need no further requests. Fields may be added, but are
//! never renamed or removed. If the body would be too large, the per-region messages are omitted
//! and `data.truncated` is `true`.

use super::webhook_body::WebhookBody;
use super::{Channel, FieldForm, KindInfo, SecretText};
use crate::notification::limits::WEBHOOK_BODY_BYTES;
use crate::notification::{Content, HttpRequest, Outgoing, Payload};
use crate::secrets::Form;
use crate::time::Timestamp;
use crate::time_text::rfc3339;
use hyperverge_protocol::egress::{self, EgressViolation, EgressPolicy};
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::limits::MAX_TARGET_BYTES;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WebhookConfig {
    /// The receiver's HTTPS URL. Plain HTTP is only permitted for addresses listed in
    /// `[egress] allow`, which is checked when sending.
    #[serde(deserialize_with = "trimmed")]
    pub url: String,
}

impl WebhookConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"url": "https://…"}"#,
        fields: &[("url", FieldForm::Url)],
        is_signed: true,
        is_read: false,
        ..KindInfo::PLAIN
    };
}

impl Channel for WebhookConfig {
    fn check(&self) -> Vec<FieldProblem> {
        check_url(&self.url)
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![SecretText { field: "config.url".into(), form: Form::Hook, text: &mut self.url }]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &Outgoing) -> Payload {
        Payload::Http(HttpRequest {
            method: "POST",
            url: self.url.clone(),
            content_type: HttpRequest::JSON,
            body: body(outgoing),
            headers: Vec::new(),
        })
    }
}

/// Validates a URL to which notifications will be posted.
pub(crate) fn check_url(url: &str) -> Vec<FieldProblem> {
    if url.len() > MAX_TARGET_BYTES {
        return vec![FieldProblem::new(
            "config.url",
            format!("must be at most {MAX_TARGET_BYTES} bytes"),
        )];
    }

    // Private addresses are checked when sending, because the operator may allow them. Cloud
    // metadata services are never allowed, so reject them now.
    let rule = match egress::parse_url(url).map(|url| EgressPolicy::default().check_url_host(&url))
    {
        Err(rule) => rule.to_string(),
        Ok(Err(EgressViolation::Metadata(_) | EgressViolation::MetadataName(_))) => {
            "must not be a cloud metadata service".to_owned()
        }
        Ok(_) => return Vec::new(),
    };
    vec![FieldProblem::new("config.url", rule)]
}

fn body(outgoing: &Outgoing) -> String {
    match &outgoing.content {
        Content::Test { at } => test(outgoing, *at).to_string(),
        Content::Notice(notice, circumstances) => {
            let text = |with_words| {
                let body = WebhookBody::new(outgoing, notice, circumstances, with_words);
                serde_json::to_string(&body).unwrap_or_default()
            };
            let full = text(true);
            if full.len() < WEBHOOK_BODY_BYTES { full } else { text(false) }
        }
    }
}

/// Returns the `data` field of a notification's webhook body.
pub(in crate::notification) fn webhook_data(outgoing: &Outgoing) -> Value {
    match &outgoing.content {
        Content::Test { at } => test(outgoing, *at)["data"].take(),
        Content::Notice(notice, circumstances) => {
            json!(WebhookBody::new(outgoing, notice, circumstances, true).data)
        }
    }
}

fn test(outgoing: &Outgoing, at: Timestamp) -> Value {
    json!({
        "type": "channel.test",
        "timestamp": rfc3339(at),
        "data": { "channel": outgoing.channel_name, "message": outgoing.message.lead },
    })
}

#[cfg(test)]
mod tests {
    use crate::notification::{ChannelConfig, ChannelKind};
    use serde_json::json;

    fn fields(kind: ChannelKind, config: serde_json::Value) -> Vec<String> {
        let problems = ChannelConfig::read(kind, config).expect_err("refused");
        problems.into_iter().map(|problem| problem.field).collect()
    }

    #[test]
    fn a_webhook_needs_a_url_that_may_be_posted_to() {
        let config =
            ChannelConfig::read(ChannelKind::Webhook, json!({"url": "https://example.com/x"}));
        assert_eq!(config.map(|config| config.recipients()), Ok(vec![String::new()]));
        for url in [
            "",
            "example.com",
            "file:///etc/passwd",
            "gopher://x/",
            "https://a:b@c/",
            "http://169.254.169.254/",
            "https://[fd00:ec2::254]/",
        ] {
            assert_eq!(
                fields(ChannelKind::Webhook, json!({ "url": url })),
                ["config.url"],
                "{url}"
            );
        }
        assert_eq!(fields(ChannelKind::Webhook, json!({"to": ["a@b"]})), ["config"]);
        assert_eq!(
            fields(ChannelKind::Webhook, json!({"url": "https://a/", "secret": "x"})),
            ["config"]
        );
    }
}
