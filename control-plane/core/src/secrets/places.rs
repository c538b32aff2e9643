//! Visits the fields of a monitor that may contain secrets, except for TCP dialogue steps.
//!
//! When adding a section that contains secrets, add its fields to [`visit_sensitive_fields`].

use super::placeholders::{has_only_placeholders, has_only_secret_references};
use super::span::{PathHash, Span, redact_spans};
use super::{json, named, names, pairs};
use hyperverge_protocol::monitor::{Auth, MonitorSpec};
use hyperverge_protocol::probes::flow::FlowStep;
use hyperverge_protocol::redaction::fields::{keys, request};
use serde_json::{Map, Value};

/// The format of a field, which determines the parts that are secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldFormat {
    /// The entire value is secret.
    Secret,
    /// A URL in which keys, and the values of parameters with sensitive names, are secret.
    Url,
    /// Like `Url`, but long, readable path segments can be secret too.
    WebhookUrl,
    /// A URL in which everything after the host is secret.
    SecretPathUrl,
    /// A proxy URL in which the password is secret.
    ProxyUrl,
    /// Text in any syntax, in which keys and values with sensitive names are secret.
    Text,
}

/// Calls `visitor` with the path, format and value of each field that may contain a secret.
pub(super) fn visit_sensitive_fields(
    spec: &mut MonitorSpec,
    mut visitor: impl FnMut(String, FieldFormat, &mut String),
) {
    visitor("target".into(), FieldFormat::Url, &mut spec.target);
    visit_auth(spec.http.auth.as_mut(), "http.auth", &mut visitor);

    for (field, headers) in [
        ("http.headers", &mut spec.http.headers),
        ("websocket.headers", &mut spec.websocket.headers),
        ("grpc.metadata", &mut spec.grpc.metadata),
    ] {
        for (name, value) in headers {
            let format =
                if names::is_secret(name) { FieldFormat::Secret } else { FieldFormat::Text };
            visitor(format!("{field}.{name}"), format, value);
        }
    }

    visit_steps(&mut spec.flow.steps, &mut visitor);
    if let Some(graphql) = &mut spec.http.graphql {
        visit_json(&mut graphql.variables, "http.graphql.variables", false, &mut visitor);
    }

    for (field, format, text) in [
        ("http.body", FieldFormat::Text, &mut spec.http.body),
        ("http.proxy", FieldFormat::ProxyUrl, &mut spec.http.proxy),
        ("http.redirects_within", FieldFormat::Url, &mut spec.http.redirects_within),
        ("dns.server", FieldFormat::Url, &mut spec.dns.server),
        ("tls.key", FieldFormat::Secret, &mut spec.tls.key),
        ("login.password", FieldFormat::Secret, &mut spec.login.password),
        ("websocket.send", FieldFormat::Text, &mut spec.websocket.send),
        ("udp.send", FieldFormat::Text, &mut spec.udp.send),
    ] {
        if let Some(text) = text {
            visitor(field.into(), format, text);
        }
    }
}

/// Visits each string in a JSON object. A string or number is entirely secret if any enclosing key
/// has a sensitive name.
fn visit_json(
    fields: &mut Map<String, Value>,
    prefix: &str,
    is_secret: bool,
    visitor: &mut impl FnMut(String, FieldFormat, &mut String),
) {
    for (name, value) in fields {
        let is_secret = is_secret || names::is_secret(name);
        let mut stack = vec![(format!("{prefix}.{name}"), value)];
        while let Some((field, value)) = stack.pop() {
            match value {
                Value::String(_) | Value::Number(_) if is_secret => {
                    visit_secret_scalar(field, value, visitor);
                }
                Value::String(text) => visitor(field, FieldFormat::Text, text),
                Value::Object(inner) => visit_json(inner, &field, is_secret, visitor),
                Value::Array(items) => stack.extend(
                    items
                        .iter_mut()
                        .enumerate()
                        .map(|(index, item)| (format!("{field}[{index}]"), item)),
                ),
                Value::Null | Value::Bool(_) | Value::Number(_) => {}
            }
        }
    }
}

/// Visits a string, or a number as tagged text, so that a restored number is a number again.
fn visit_secret_scalar(
    field: String,
    value: &mut Value,
    visitor: &mut impl FnMut(String, FieldFormat, &mut String),
) {
    const NUMBER_TAG: &str = "\0number:";
    let mut text = match value.take() {
        Value::String(text) => text,
        number => format!("{NUMBER_TAG}{number}"),
    };
    visitor(field, FieldFormat::Secret, &mut text);
    *value = match text.strip_prefix(NUMBER_TAG).map(str::parse) {
        Some(Ok(number)) => Value::Number(number),
        _ => Value::String(text),
    };
}

fn visit_auth(
    auth: Option<&mut Auth>,
    prefix: &str,
    visitor: &mut impl FnMut(String, FieldFormat, &mut String),
) {
    let mut visit_field =
        |field: &str, format, text: &mut String| visitor(format!("{prefix}.{field}"), format, text);
    match auth {
        Some(Auth::Basic(login)) => {
            visit_field("basic.username", FieldFormat::Secret, &mut login.username);
            visit_field("basic.password", FieldFormat::Secret, &mut login.password);
        }
        Some(Auth::Digest(login)) => {
            visit_field("digest.username", FieldFormat::Secret, &mut login.username);
            visit_field("digest.password", FieldFormat::Secret, &mut login.password);
        }
        Some(Auth::Bearer(token)) if is_secret_free("authorization", token) => {}
        Some(Auth::Bearer(token)) => visit_field("bearer", FieldFormat::Secret, token),
        Some(Auth::Oauth2(client)) => {
            visit_field("oauth2.token_url", FieldFormat::Url, &mut client.token_url);
            visit_field("oauth2.client_secret", FieldFormat::Secret, &mut client.client_secret);
        }
        Some(Auth::AwsSigv4(keys)) => {
            visit_field(
                "aws_sigv4.secret_access_key",
                FieldFormat::Secret,
                &mut keys.secret_access_key,
            );
            if let Some(token) = &mut keys.session_token {
                visit_field("aws_sigv4.session_token", FieldFormat::Secret, token);
            }
        }
        None => {}
    }
}

/// Like [`visit_sensitive_fields`], but for the steps of a flow.
pub(super) fn visit_steps(
    steps: &mut [FlowStep],
    mut visitor: impl FnMut(String, FieldFormat, &mut String),
) {
    for step in steps {
        // Identify steps by name, because their indices change when other steps are added or
        // removed.
        let prefix = format!("flow.steps[{}]", step.name);
        visitor(format!("{prefix}.path"), FieldFormat::Url, &mut step.path);
        if let Some(url) = &mut step.url {
            visitor(format!("{prefix}.url"), FieldFormat::Url, url);
        }
        visit_auth(step.auth.as_mut(), &format!("{prefix}.auth"), &mut visitor);
        for (name, value) in &mut step.headers {
            let format =
                if names::is_secret(name) { FieldFormat::Secret } else { FieldFormat::Text };
            if !is_secret_free(name, value) {
                visitor(format!("{prefix}.headers.{name}"), format, value);
            }
        }
        if let Some(body) = &mut step.body {
            visitor(format!("{prefix}.body"), FieldFormat::Text, body);
        }
    }
}

/// Returns `true` if a header contains neither a literal secret nor a secret reference.
fn is_secret_free(header: &str, value: &str) -> bool {
    has_only_placeholders(header, value) && named::referenced_names(value).next().is_none()
}

impl FieldFormat {
    /// Replaces each secret in `text` with the redaction marker.
    pub(crate) fn redact(self, text: &str) -> String {
        redact_spans(text, &self.secret_spans(text))
    }

    /// Returns the secrets in `text` exactly as written, including any quotes.
    pub(crate) fn secrets(self, text: &str) -> impl Iterator<Item = &str> {
        self.secret_spans(text).into_iter().map(|span| &text[span.range])
    }

    /// Returns the spans of the secrets in `text`, in order.
    pub(super) fn secret_spans(self, text: &str) -> Vec<Span> {
        let mut spans = self.candidate_spans(text);
        spans.retain(|span| !has_only_secret_references(&text[span.range.clone()]));
        spans
    }

    fn candidate_spans(self, text: &str) -> Vec<Span> {
        match self {
            Self::Secret if text.is_empty() => Vec::new(),
            Self::Secret => vec![Span::new(0..text.len(), PathHash::ROOT)],
            Self::Url => request::url_spans(text, keys::is_path_key),
            Self::WebhookUrl => request::url_spans(text, keys::is_webhook_key),
            Self::SecretPathUrl => span_after_host(text).into_iter().collect(),
            Self::ProxyUrl => proxy_password_span(text).into_iter().collect(),
            Self::Text => request::spans(text),
        }
    }

    /// Returns `true` if secrets can safely be restored after the surrounding text is edited. In
    /// unstructured text, an edit could change how the secrets are used.
    pub(super) fn is_structured(self, text: &str) -> bool {
        self != Self::Text || pairs::is_form(text) || json::spans(text).is_some()
    }
}

fn span_after_host(url: &str) -> Option<Span> {
    let host_start = url.find("://")? + 3;
    let start = host_start + url[host_start..].find(['/', '?', '#'])? + 1;
    (start < url.len()).then(|| Span::new(start..url.len(), PathHash::ROOT))
}

fn proxy_password_span(proxy: &str) -> Option<Span> {
    let start = proxy.find("://")? + 3;
    let end = proxy.rfind('@')?;
    let colon = start + proxy.get(start..end)?.find(':')?;
    (colon + 1 < end).then(|| Span::new(colon + 1..end, PathHash::ROOT))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secrets::span::redact_spans;

    #[test]
    fn redaction_preserves_non_secret_text_in_every_format() {
        for (format, text, expected) in [
            (
                FieldFormat::Url,
                "https://a.test/x?q=1&token=a%26&y=2",
                "https://a.test/x?q=1&token=#&y=2",
            ),
            (
                FieldFormat::Url,
                "https://a.test/x;jsessionid=a?b=c",
                "https://a.test/x;jsessionid=#?b=c",
            ),
            (
                FieldFormat::Url,
                "https://a.test/?next=%2F%3Ftoken%3Da&b=c",
                "https://a.test/?next=#&b=c",
            ),
            (
                FieldFormat::Url,
                "https://a.test/?next=http://b.test/?key=a",
                "https://a.test/?next=#",
            ),
            (
                FieldFormat::Url,
                "https://a.test/?next=http://b.test/",
                "https://a.test/?next=http://b.test/",
            ),
            (FieldFormat::Url, "https://a.test/?token", "https://a.test/?token"),
            (FieldFormat::Url, "db.test:5432", "db.test:5432"),
            (FieldFormat::SecretPathUrl, "https://a.test/services/T0/B0/x?y=z", "https://a.test/#"),
            (FieldFormat::SecretPathUrl, "https://a.test:8443/", "https://a.test:8443/"),
            (FieldFormat::ProxyUrl, "http://me:a%40:b@proxy.test:1", "http://me:#@proxy.test:1"),
            (FieldFormat::ProxyUrl, "http://proxy.test:1", "http://proxy.test:1"),
            (FieldFormat::Secret, "all", "#"),
            (FieldFormat::Secret, "", ""),
            (FieldFormat::Text, "{\"token\": 1}", "{\"token\": \"#\"}"),
            (FieldFormat::Text, "user=me&password=a%26b&x=1\n", "user=me&password=#&x=1\n"),
            (FieldFormat::Text, "user%5Bpassword%5D=a&x=1", "user%5Bpassword%5D=#&x=1"),
            (FieldFormat::Text, "payload=%7B%22password%22%3A%22a%22%7D&x=1", "payload=#&x=1"),
            (FieldFormat::Text, "text/html", "text/html"),
        ] {
            let actual =
                redact_spans(text, &format.secret_spans(text)).replace("__redacted__", "#");
            assert_eq!(actual, expected);
        }
        // Values nested tens of thousands of levels deep must be handled too.
        let deeply_nested = "a=".repeat(32_000);
        assert_eq!(FieldFormat::Text.secret_spans(&deeply_nested), []);
    }
}
