//! The `webhook` channel, which sends a signed POST request following the Standard Webhooks
//! specification.
//!
//! The body is `{type, timestamp, data}` and stays under 20 KB. It contains everything in the
//! human-readable message, so receivers need no further requests. Fields may be added, but are
//! never renamed or removed. If the body would be too large, the per-region messages are omitted
//! and `data.truncated` is `true`.

use super::webhook_body::WebhookBody;
use super::{Channel, ConfigFieldType, KindInfo, SecretText};
use crate::notification::limits::MAX_WEBHOOK_BODY_BYTES;
use crate::notification::{Content, HttpRequest, OutgoingMessage, Payload};
use crate::secrets::FieldFormat;
use crate::time::Timestamp;
use crate::time_text::rfc3339;
use hyperverge_protocol::egress::{self, EgressPolicy, EgressViolation};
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
        fields: &[("url", ConfigFieldType::Url)],
        is_signed: true,
        is_human_facing: false,
        ..KindInfo::DEFAULT
    };
}

impl Channel for WebhookConfig {
    fn validate(&self) -> Vec<FieldProblem> {
        validate_url(&self.url)
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        vec![SecretText::new("config.url", FieldFormat::WebhookUrl, &mut self.url)]
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &OutgoingMessage) -> Payload {
        Payload::Http(HttpRequest {
            method: "POST",
            url: self.url.clone(),
            content_type: HttpRequest::JSON_CONTENT_TYPE,
            body: build_body(outgoing),
            headers: Vec::new(),
        })
    }
}

/// Validates a URL to which notifications will be posted.
pub(crate) fn validate_url(url: &str) -> Vec<FieldProblem> {
    if url.len() > MAX_TARGET_BYTES {
        return vec![FieldProblem::new(
            "config.url",
            format!("must be at most {MAX_TARGET_BYTES} bytes"),
        )];
    }

    // Private addresses are checked when sending, because the operator may allow them. Cloud
    // metadata services are never allowed, so reject them now.
    let message =
        match egress::parse_url(url).map(|url| EgressPolicy::default().check_url_host(&url)) {
            Err(error) => error.to_string(),
            Ok(Err(EgressViolation::Metadata(_) | EgressViolation::MetadataName(_))) => {
                "must not be a cloud metadata service".to_owned()
            }
            Ok(_) => return Vec::new(),
        };
    vec![FieldProblem::new("config.url", message)]
}

fn build_body(outgoing: &OutgoingMessage) -> String {
    match &outgoing.content {
        Content::Test { at } => test_event(outgoing, *at).to_string(),
        Content::Notice(notice, context) => {
            let serialise = |include_messages| {
                let body = WebhookBody::new(outgoing, notice, context, include_messages);
                serde_json::to_string(&body).unwrap_or_default()
            };
            let full_body = serialise(true);
            if full_body.len() < MAX_WEBHOOK_BODY_BYTES { full_body } else { serialise(false) }
        }
    }
}

/// Returns the `data` field of a notification's webhook body.
pub(in crate::notification) fn webhook_data(outgoing: &OutgoingMessage) -> Value {
    match &outgoing.content {
        Content::Test { at } => test_event(outgoing, *at)["data"].take(),
        Content::Notice(notice, context) => {
            json!(WebhookBody::new(outgoing, notice, context, true).data)
        }
    }
}

fn test_event(outgoing: &OutgoingMessage, at: Timestamp) -> Value {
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

    fn invalid_fields(kind: ChannelKind, config: serde_json::Value) -> Vec<String> {
        let problems = ChannelConfig::parse(kind, config).expect_err("refused");
        problems.into_iter().map(|problem| problem.field).collect()
    }

    #[test]
    fn rejects_invalid_or_forbidden_webhook_urls() {
        let config =
            ChannelConfig::parse(ChannelKind::Webhook, json!({"url": "https://example.com/x"}));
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
                invalid_fields(ChannelKind::Webhook, json!({ "url": url })),
                ["config.url"],
                "{url}"
            );
        }
        assert_eq!(invalid_fields(ChannelKind::Webhook, json!({"to": ["a@b"]})), ["config"]);
        assert_eq!(
            invalid_fields(ChannelKind::Webhook, json!({"url": "https://a/", "secret": "x"})),
            ["config"]
        );
    }
}
