//! Finds the fields of a monitor that may reference a named secret, and the destination of each
//! field.

use super::{is_reference, substitute, substitute_url};
use crate::secrets::places::{self, FieldFormat};
use hyperverge_protocol::monitor::{Auth, HttpOptions, Kind, MonitorSpec, Step};
use hyperverge_protocol::placeholders::{BodyFormat, url_encode};
use hyperverge_protocol::redaction::is_non_sensitive_header;

/// A string field that may contain secret references.
pub(super) struct ReferenceSite<'a> {
    pub(super) field: String,
    /// Where the field's value is sent, as a URL or `host:port`.
    pub(super) destination: String,
    pub(super) text: &'a mut String,
    pub(super) format: FieldFormat,
    pub(super) body_format: BodyFormat,
}

impl ReferenceSite<'_> {
    /// Returns the URL without its query, or an empty string if the field isn't a URL. Check
    /// results don't mask short secrets in this part of a URL.
    pub(super) fn url_without_query(&self) -> &str {
        if self.format != FieldFormat::Url {
            return "";
        }
        self.text.split(['?', '#']).next().unwrap_or_default()
    }

    /// Replaces each reference for which `lookup` returns a value, escaping the value for this
    /// field's format.
    pub(super) fn substitute(&mut self, lookup: impl Fn(&str) -> Option<String>) {
        let text = &*self.text;
        *self.text = match self.format {
            FieldFormat::Url => substitute_url(text, lookup),
            FieldFormat::ProxyUrl => {
                let (credentials, host) = text.split_at(text.rfind('@').unwrap_or(0));
                substitute(credentials, |name| lookup(name).as_deref().map(url_encode)) + host
            }
            _ if is_reference(text) => substitute(text, lookup),
            _ => substitute(text, |name| lookup(name).map(|value| self.body_format.escape(&value))),
        };
    }
}

/// Returns the first host that the monitor connects to.
pub(super) fn primary_destination(spec: &MonitorSpec) -> String {
    match spec.kind {
        Kind::Dns => spec.dns.server.clone().unwrap_or_default(),
        _ => spec.target.clone(),
    }
}

/// Calls `visitor` for every field that may contain secret references.
pub(super) fn visit_reference_sites(
    spec: &mut MonitorSpec,
    mut visitor: impl FnMut(ReferenceSite<'_>),
) {
    let target = primary_destination(spec);
    let http = spec.http.clone();
    // Visit each step separately, because a step's name could mimic any field path.
    let mut steps = std::mem::take(&mut spec.flow.steps);
    places::visit_sensitive_fields(spec, |field, format, text| {
        let name = field.split_once('.').map_or("", |(_, name)| name).to_owned();
        reference_site(field, &name, format, text, &target, &http)
            .into_iter()
            .for_each(&mut visitor);
    });

    for (index, step) in steps.iter_mut().enumerate() {
        let address = step.address(&target);
        let prefix = format!("flow.steps[{}].", step.name);
        let headers = step.headers.clone();
        let body = step.body.clone();
        let auth = step.auth.clone();
        let request = HttpOptions { headers, body, auth, ..HttpOptions::default() };
        places::visit_steps(std::slice::from_mut(step), |field, format, text| {
            let name = &field[prefix.len()..];
            let field = format!("flow.steps[{index}].{name}");
            reference_site(field, name, format, text, &address, &request)
                .into_iter()
                .for_each(&mut visitor);
        });
    }
    spec.flow.steps = steps;

    for (index, step) in spec.tcp.steps.iter_mut().enumerate() {
        if let Step::Send(text) = step {
            let field = format!("tcp.steps[{index}].send");
            reference_site(field, "send", FieldFormat::Text, text, &target, &http)
                .into_iter()
                .for_each(&mut visitor);
        }
    }
}

/// Creates the `ReferenceSite` for a field, where `name` is its path relative to its parent, such
/// as `body` for `http.body`. Returns `None` if check results could reveal the field's value.
fn reference_site<'a>(
    field: String,
    name: &str,
    format: FieldFormat,
    text: &'a mut String,
    address: &str,
    request: &HttpOptions,
) -> Option<ReferenceSite<'a>> {
    let header = name.strip_prefix("headers.").or_else(|| name.strip_prefix("metadata."));
    // Exclude headers that agents also forward to redirect targets, and the URL that they quote
    // when they reject a redirect.
    if header.is_some_and(is_non_sensitive_header) || field == "http.redirects_within" {
        return None;
    }

    let destination = match (&request.auth, format) {
        (Some(Auth::Oauth2(client)), _) if name.starts_with("auth.oauth2.") => &client.token_url,
        (_, FieldFormat::ProxyUrl) => text.as_str(),
        _ => address,
    };

    let is_json = text.starts_with(['{', '[']) && !text.starts_with("{{");
    let content_type =
        request.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case("content-type"));
    let body_format = match (name, content_type, BodyFormat::detect(request)) {
        ("body", Some((_, media_type)), _) if media_type.to_ascii_lowercase().contains("json") => {
            BodyFormat::Json
        }
        ("body", _, detected @ (BodyFormat::UrlEncoded | BodyFormat::Xml)) => detected,
        ("body", None, _) | ("send", ..) if is_json => BodyFormat::Json,
        _ => BodyFormat::Text,
    };
    Some(ReferenceSite { field, destination: destination.to_owned(), text, format, body_format })
}
