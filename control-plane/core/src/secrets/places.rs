//! Visits the fields of a monitor that may contain secrets, except for TCP dialogue steps.
//!
//! When adding a section that contains secrets, add its fields to [`visit_sensitive_fields`].

use super::placeholders::{only_names_secrets, only_passes_on};
use super::span::{PathHash, Span, redact_spans};
use super::{MARKER, json, named, names, pairs};
use hyperverge_protocol::monitor::{Auth, MonitorSpec};
use hyperverge_protocol::probes::flow::FlowStep;
use hyperverge_protocol::redaction::fields;
use serde_json::{Map, Value};

/// Minimum length of a URL path segment that is treated as a possible key.
pub(super) const PATH_KEY_BYTES: usize = 16;

/// The format of a field, which determines the parts that are secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// The entire value is secret.
    Secret,
    /// A URL in which the values of parameters with sensitive names are secret.
    Url,
    /// Like `Url`, but path segments that look like keys are also secret.
    Hook,
    /// A URL in which everything after the host is secret.
    AfterHost,
    /// A proxy URL in which the password is secret.
    Proxy,
    /// Text in any syntax, in which values with sensitive names are secret.
    Text,
}

/// Calls `visitor` with the path, format and value of each field that may contain a secret.
pub(super) fn visit(spec: &mut MonitorSpec, mut see: impl FnMut(String, Form, &mut String)) {
    see("target".into(), Form::Url, &mut spec.target);
    visit_auth(spec.http.auth.as_mut(), "http.auth", &mut see);

    for (field, headers) in [
        ("http.headers", &mut spec.http.headers),
        ("websocket.headers", &mut spec.websocket.headers),
        ("grpc.metadata", &mut spec.grpc.metadata),
    ] {
        for (name, value) in headers {
            let form = if names::is_secret(name) { Form::Secret } else { Form::Text };
            see(format!("{field}.{name}"), form, value);
        }
    }

    visit_steps(&mut spec.flow.steps, &mut see);
    if let Some(graphql) = &mut spec.http.graphql {
        visit_json(&mut graphql.variables, "http.graphql.variables", false, &mut see);
    }

    for (field, form, text) in [
        ("http.body", Form::Text, &mut spec.http.body),
        ("http.proxy", Form::Proxy, &mut spec.http.proxy),
        ("dns.server", Form::Url, &mut spec.dns.server),
        ("tls.key", Form::Secret, &mut spec.tls.key),
        ("login.password", Form::Secret, &mut spec.login.password),
        ("websocket.send", Form::Text, &mut spec.websocket.send),
        ("udp.send", Form::Text, &mut spec.udp.send),
    ] {
        if let Some(text) = text {
            see(field.into(), form, text);
        }
    }
}

/// Visits each string in a JSON object. A string is entirely secret if any enclosing key has a
/// sensitive name.
fn visit_json(
    fields: &mut Map<String, Value>,
    at: &str,
    is_secret: bool,
    see: &mut impl FnMut(String, Form, &mut String),
) {
    for (name, value) in fields {
        let is_secret = is_secret || names::is_secret(name);
        let mut open = vec![(format!("{at}.{name}"), value)];
        while let Some((field, value)) = open.pop() {
            match value {
                Value::String(text) => {
                    see(field, if is_secret { Form::Secret } else { Form::Text }, text);
                }
                Value::Object(inner) => visit_json(inner, &field, is_secret, see),
                Value::Array(items) => open.extend(
                    items
                        .iter_mut()
                        .enumerate()
                        .map(|(index, it)| (format!("{field}[{index}]"), it)),
                ),
                Value::Null | Value::Bool(_) | Value::Number(_) => {}
            }
        }
    }
}

fn visit_auth(auth: Option<&mut Auth>, at: &str, see: &mut impl FnMut(String, Form, &mut String)) {
    let mut see = |field: &str, form, text: &mut String| see(format!("{at}.{field}"), form, text);
    match auth {
        Some(Auth::Basic(login)) => {
            see("basic.username", Form::Secret, &mut login.username);
            see("basic.password", Form::Secret, &mut login.password);
        }
        Some(Auth::Digest(login)) => {
            see("digest.username", Form::Secret, &mut login.username);
            see("digest.password", Form::Secret, &mut login.password);
        }
        Some(Auth::Bearer(token)) if is_open("authorization", token) => {}
        Some(Auth::Bearer(token)) => see("bearer", Form::Secret, token),
        Some(Auth::Oauth2(client)) => {
            see("oauth2.token_url", Form::Url, &mut client.token_url);
            see("oauth2.client_secret", Form::Secret, &mut client.client_secret);
        }
        Some(Auth::AwsSigv4(keys)) => {
            see("aws_sigv4.secret_access_key", Form::Secret, &mut keys.secret_access_key);
            if let Some(token) = &mut keys.session_token {
                see("aws_sigv4.session_token", Form::Secret, token);
            }
        }
        None => {}
    }
}

/// Like [`visit_sensitive_fields`], but for the steps of a flow.
pub(super) fn visit_steps(steps: &mut [FlowStep], mut see: impl FnMut(String, Form, &mut String)) {
    for step in steps {
        // Identify steps by name, because their indices change when other steps are added or
        // removed.
        let at = format!("flow.steps[{}]", step.name);
        see(format!("{at}.path"), Form::Url, &mut step.path);
        if let Some(url) = &mut step.url {
            see(format!("{at}.url"), Form::Url, url);
        }
        visit_auth(step.auth.as_mut(), &format!("{at}.auth"), &mut see);
        for (name, value) in &mut step.headers {
            let form = if names::is_secret(name) { Form::Secret } else { Form::Text };
            if !is_open(name, value) {
                see(format!("{at}.headers.{name}"), form, value);
            }
        }
        if let Some(body) = &mut step.body {
            see(format!("{at}.body"), Form::Text, body);
        }
    }
}

/// Returns `true` if a header contains neither a literal secret nor a secret reference.
fn is_open(header: &str, value: &str) -> bool {
    only_passes_on(header, value) && named::names(value).next().is_none()
}

impl Form {
    /// Replaces each secret in `text` with the redaction marker.
    pub(crate) fn redact(self, text: &str) -> String {
        redact_spans(text, &self.spans(text))
    }

    /// Returns the secrets in `text` exactly as written, including any quotes.
    pub(crate) fn secrets(self, text: &str) -> impl Iterator<Item = &str> {
        self.spans(text).into_iter().map(|span| &text[span.range])
    }

    /// Returns the spans of the secrets in `text`, in order.
    pub(super) fn spans(self, text: &str) -> Vec<Span> {
        let mut spans = self.candidates(text);
        spans.retain(|span| !only_names_secrets(&text[span.range.clone()]));
        spans
    }

    fn candidates(self, text: &str) -> Vec<Span> {
        match self {
            Self::Secret if text.is_empty() => Vec::new(),
            Self::Secret => vec![Span::new(0..text.len(), PathHash::ROOT)],
            Self::Url => url(text, |_| false),
            Self::Hook => url(text, |part| part == MARKER || is_key(part)),
            Self::AfterHost => after_host(text).into_iter().collect(),
            Self::Proxy => password(text).into_iter().collect(),
            Self::Text => fields::spans(text),
        }
    }

    /// Returns `true` if secrets can safely be restored after the surrounding text is edited. In
    /// unstructured text, an edit could change how the secrets are used.
    pub(super) fn is_structured(self, text: &str) -> bool {
        self != Self::Text || pairs::is_form(text) || json::spans(text).is_some()
    }
}

fn url(text: &str, is_key: impl Fn(&str) -> bool) -> Vec<Span> {
    let path = text.find(['?', '#']).unwrap_or(text.len());
    let mut found = Vec::new();
    let host = text.find("://").map_or(0, |at| at + 3).min(path);
    let mut at = text[host..path].find('/').map_or(path, |slash| host + slash);

    // Include the preceding path in a key's location, because that path determines who owns the
    // key.
    let mut place = PathHash::ROOT.child("path");
    for part in text[at..path].split_inclusive(['/', ';']) {
        let name = part.trim_end_matches(['/', ';']);
        if let Some((name, value)) = name.split_once('=').filter(|(name, _)| names::is_secret(name))
        {
            let start = at + name.len() + 1;
            found.push(Span::new(start..start + value.len(), place.child(name)));
        } else if is_key(name) {
            found.push(Span::new(at..at + name.len(), place));
        } else {
            place = place.child(name);
        }
        at += part.len();
    }
    found.retain(|span| !span.range.is_empty());

    if path < text.len() {
        found.extend(pairs::spans(&text[path + 1..], path + 1, PathHash::ROOT.child("query")));
    }
    found
}

fn after_host(url: &str) -> Option<Span> {
    let host = url.find("://")? + 3;
    let start = host + url[host..].find(['/', '?', '#'])? + 1;
    (start < url.len()).then(|| Span::new(start..url.len(), PathHash::ROOT))
}

fn is_key(part: &str) -> bool {
    let has = |test: fn(&u8) -> bool| part.as_bytes().iter().any(test);
    let is_mixed = has(u8::is_ascii_uppercase) && has(u8::is_ascii_lowercase);
    part.len() >= PATH_KEY_BYTES && (has(u8::is_ascii_digit) || is_mixed)
}

fn password(proxy: &str) -> Option<Span> {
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
    fn only_the_secret_part_is_hidden() {
        for (form, text, expected) in [
            (Form::Url, "https://a.test/x?q=1&token=a%26&y=2", "https://a.test/x?q=1&token=#&y=2"),
            (Form::Url, "https://a.test/x;jsessionid=a?b=c", "https://a.test/x;jsessionid=#?b=c"),
            (Form::Url, "https://a.test/?next=%2F%3Ftoken%3Da&b=c", "https://a.test/?next=#&b=c"),
            (Form::Url, "https://a.test/?next=http://b.test/?key=a", "https://a.test/?next=#"),
            (
                Form::Url,
                "https://a.test/?next=http://b.test/",
                "https://a.test/?next=http://b.test/",
            ),
            (Form::Url, "https://a.test/?token", "https://a.test/?token"),
            (Form::Url, "db.test:5432", "db.test:5432"),
            (Form::AfterHost, "https://a.test/services/T0/B0/x?y=z", "https://a.test/#"),
            (Form::AfterHost, "https://a.test:8443/", "https://a.test:8443/"),
            (Form::Proxy, "http://me:a%40:b@proxy.test:1", "http://me:#@proxy.test:1"),
            (Form::Proxy, "http://proxy.test:1", "http://proxy.test:1"),
            (Form::Secret, "all", "#"),
            (Form::Secret, "", ""),
            (Form::Text, "{\"token\": 1}", "{\"token\": \"#\"}"),
            (Form::Text, "user=me&password=a%26b&x=1\n", "user=me&password=#&x=1\n"),
            (Form::Text, "user%5Bpassword%5D=a&x=1", "user%5Bpassword%5D=#&x=1"),
            (Form::Text, "payload=%7B%22password%22%3A%22a%22%7D&x=1", "payload=#&x=1"),
            (Form::Text, "text/html", "text/html"),
        ] {
            let shown = redact_spans(text, &form.spans(text)).replace("__redacted__", "#");
            assert_eq!(shown, expected);
        }
        // Values nested tens of thousands of levels deep must be handled too.
        let deep = "a=".repeat(32_000);
        assert_eq!(Form::Text.spans(&deep), []);
    }
}
