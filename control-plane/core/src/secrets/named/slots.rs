//! Finds the fields of a monitor that may reference a named secret, and the destination of each
//! field.

use super::{filled, filled_url, is_reference};
use crate::secrets::places::{self, Form};
use hyperverge_protocol::monitor::{Auth, HttpOptions, Kind, MonitorSpec, Step};
use hyperverge_protocol::placeholders::{BodyFormat, url_encode};
use hyperverge_protocol::redaction::is_non_sensitive_header;

/// A string field that may contain secret references.
pub(super) struct Slot<'a> {
    pub(super) field: String,
    /// Where the field's value is sent, as a URL or `host:port`.
    pub(super) receiver: String,
    pub(super) text: &'a mut String,
    form: Form,
    body: BodyFormat,
}

impl Slot<'_> {
    /// Returns the part of a URL before the query, where check results only mask long secrets.
    /// Empty for fields that aren't URLs.
    pub(super) fn path(&self) -> &str {
        if self.form != Form::Url {
            return "";
        }
        self.text.split(['?', '#']).next().unwrap_or_default()
    }

    /// Replaces each reference for which `lookup` returns a value, escaping the value for this
    /// field's format.
    pub(super) fn fill(&mut self, value: impl Fn(&str) -> Option<String>) {
        let text = &*self.text;
        *self.text = match self.form {
            Form::Url => filled_url(text, value),
            Form::Proxy => {
                let (login, host) = text.split_at(text.rfind('@').unwrap_or(0));
                filled(login, |name| value(name).as_deref().map(url_encode)) + host
            }
            _ if is_reference(text) => filled(text, value),
            _ => filled(text, |name| value(name).map(|value| self.body.escape(&value))),
        };
    }
}

/// Returns the first host that the monitor connects to.
pub(super) fn first_receiver(spec: &MonitorSpec) -> String {
    match spec.kind {
        Kind::Dns => spec.dns.server.clone().unwrap_or_default(),
        _ => spec.target.clone(),
    }
}

/// Calls `visitor` for every field that may contain secret references.
pub(super) fn visit(spec: &mut MonitorSpec, mut see: impl FnMut(Slot<'_>)) {
    let (target, http) = (first_receiver(spec), spec.http.clone());
    // Visit each step separately, because a step's name could mimic any field path.
    let mut steps = std::mem::take(&mut spec.flow.steps);
    places::visit(spec, |field, form, text| {
        let name = field.split_once('.').map_or("", |(_, name)| name).to_owned();
        slot((field, &name), form, text, (&target, &http)).into_iter().for_each(&mut see);
    });

    for (index, step) in steps.iter_mut().enumerate() {
        let (address, prefix) = (step.address(&target), format!("flow.steps[{}].", step.name));
        let (headers, body, auth) = (step.headers.clone(), step.body.clone(), step.auth.clone());
        let request = HttpOptions { headers, body, auth, ..HttpOptions::default() };
        places::visit_steps(std::slice::from_mut(step), |field, form, text| {
            let name = &field[prefix.len()..];
            let field = format!("flow.steps[{index}].{name}");
            slot((field, name), form, text, (&address, &request)).into_iter().for_each(&mut see);
        });
    }
    spec.flow.steps = steps;

    for (index, step) in spec.tcp.steps.iter_mut().enumerate() {
        if let Step::Send(text) = step {
            let field = format!("tcp.steps[{index}].send");
            slot((field, "send"), Form::Text, text, (&target, &http))
                .into_iter()
                .for_each(&mut see);
        }
    }
}

/// Builds the site for a field, where `name` is the field's path within its section. Returns `None`
/// if check results could reveal the field's value.
fn slot<'a>(
    (field, name): (String, &str),
    form: Form,
    text: &'a mut String,
    (address, request): (&str, &HttpOptions),
) -> Option<Slot<'a>> {
    let header = name.strip_prefix("headers.").or_else(|| name.strip_prefix("metadata."));
    // Exclude headers that agents also forward to redirect targets.
    if header.is_some_and(is_non_sensitive_header) {
        return None;
    }

    let receiver = match (&request.auth, form) {
        (Some(Auth::Oauth2(client)), _) if name.starts_with("auth.oauth2.") => &client.token_url,
        (_, Form::Proxy) => text.as_str(),
        _ => address,
    };

    let is_json = text.starts_with(['{', '[']) && !text.starts_with("{{");
    let declared =
        request.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case("content-type"));
    let body = match (name, declared, BodyFormat::detect(request)) {
        ("body", Some((_, media)), _) if media.to_ascii_lowercase().contains("json") => {
            BodyFormat::Json
        }
        ("body", _, form @ (BodyFormat::UrlEncoded | BodyFormat::Xml)) => form,
        ("body", None, _) | ("send", ..) if is_json => BodyFormat::Json,
        _ => BodyFormat::Text,
    };
    Some(Slot { field, receiver: receiver.to_owned(), text, form, body })
}
