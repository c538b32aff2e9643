//! The `custom` channel, which sends a user-defined JSON body with placeholders for the
//! notification's content.

use super::webhook::check_url;
use super::{Channel, FieldForm, KindInfo, SecretText};
use crate::notification::limits::{CUSTOM_BODY_CHARS, CUSTOM_HEADER_CHARS, CUSTOM_HEADERS};
use crate::notification::template::{check_json, filled_json, values};
use crate::notification::{Content, HttpRequest, NoticeKind, Outgoing, Payload};
use crate::secrets::Form;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

const METHODS: [&str; 3] = ["POST", "PUT", "PATCH"];
/// Headers that users can't set, because we always send them or they would affect where the request
/// goes.
const OURS: [&str; 7] = [
    "host",
    "content-length",
    "content-type",
    "transfer-encoding",
    "connection",
    "upgrade",
    "user-agent",
];

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CustomConfig {
    #[serde(deserialize_with = "trimmed")]
    pub url: String,
    #[serde(default = "post", deserialize_with = "method")]
    pub method: String,
    /// Additional request headers. Their values are treated as secrets.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// The JSON body template.
    #[serde(deserialize_with = "json")]
    pub body: String,
    /// The body template for resolved incidents. Defaults to `body`.
    #[serde(default, deserialize_with = "some_json", skip_serializing_if = "Option::is_none")]
    pub resolved_body: Option<String>,
}

fn post() -> String {
    METHODS[0].to_owned()
}

fn method<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    String::deserialize(deserializer).map(|method| method.trim().to_ascii_uppercase())
}

/// Accepts either a JSON value or a string that contains JSON.
fn json<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(match Value::deserialize(deserializer)? {
        Value::String(text) => text,
        value => value.to_string(),
    })
}

fn some_json<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    json(deserializer).map(|text| Some(text).filter(|text| text != "null"))
}

impl CustomConfig {
    pub(super) const INFO: KindInfo = KindInfo {
        example: r#"{"url": "https://…", "body": {"text": "{{headline}}"}}"#,
        fields: &[
            ("url", FieldForm::Url),
            ("method", FieldForm::Optional(&FieldForm::Key)),
            ("headers", FieldForm::Optional(&FieldForm::Texts)),
            ("body", FieldForm::Json),
            ("resolved_body", FieldForm::Optional(&FieldForm::Json)),
        ],
        is_signed: true,
        is_read: false,
        ..KindInfo::PLAIN
    };
}

impl Channel for CustomConfig {
    fn check(&self) -> Vec<FieldProblem> {
        let mut problems = check_url(&self.url);
        if !METHODS.contains(&self.method.as_str()) {
            problems.push(FieldProblem::new("config.method", "must be POST, PUT or PATCH"));
        }

        if self.headers.len() > CUSTOM_HEADERS {
            let rule = format!("must have at most {CUSTOM_HEADERS} headers");
            problems.push(FieldProblem::new("config.headers", rule));
        }
        for (name, value) in self.headers.iter().take(CUSTOM_HEADERS) {
            problems.extend(check_header(name, value));
        }

        let bodies = [("config.body", Some(&self.body))];
        for (field, body) in
            bodies.into_iter().chain([("config.resolved_body", self.resolved_body.as_ref())])
        {
            let rule = body.and_then(|body| match body.chars().nth(CUSTOM_BODY_CHARS) {
                Some(_) => Some(format!("must have at most {CUSTOM_BODY_CHARS} characters")),
                None => check_json(body),
            });
            problems.extend(rule.map(|rule| FieldProblem::new(field, rule)));
        }
        problems
    }

    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        let mut secrets =
            vec![SecretText { field: "config.url".into(), form: Form::Hook, text: &mut self.url }];
        secrets.extend(self.headers.iter_mut().map(|(name, text)| SecretText {
            field: format!("config.headers.{name}").into(),
            form: Form::Secret,
            text,
        }));

        let form = Form::Text;
        secrets.push(SecretText { field: "config.body".into(), form, text: &mut self.body });
        let resolved = self.resolved_body.iter_mut();
        let field = "config.resolved_body";
        secrets.extend(resolved.map(|text| SecretText { field: field.into(), form, text }));
        secrets
    }

    fn destination(&self) -> Option<&str> {
        Some(&self.url)
    }

    fn payload(&self, outgoing: &Outgoing) -> Payload {
        let is_over = match &outgoing.content {
            Content::Notice(notice, _) => notice.kind == NoticeKind::Resolved,
            Content::Test { .. } => false,
        };
        let body = self.resolved_body.as_ref().filter(|_| is_over).unwrap_or(&self.body);
        let known = METHODS.iter().find(|method| **method == self.method);

        Payload::Http(HttpRequest {
            method: known.unwrap_or(&METHODS[0]),
            url: self.url.clone(),
            content_type: HttpRequest::JSON,
            body: filled_json(body, &values(outgoing)).to_string(),
            headers: self.headers.clone().into_iter().collect(),
        })
    }
}

fn check_header(name: &str, value: &str) -> Option<FieldProblem> {
    let is_name = !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
    let rule = if !is_name {
        "must have a name of letters, digits and hyphens"
    } else if OURS.contains(&name.to_ascii_lowercase().as_str()) || name.starts_with("webhook-") {
        "cannot be set"
    } else if value.len() > CUSTOM_HEADER_CHARS || !value.bytes().all(|b| (32..127).contains(&b)) {
        "must be plain ASCII of at most 4,000 characters"
    } else {
        return None;
    };
    Some(FieldProblem::new(format!("config.headers.{name}"), rule))
}
