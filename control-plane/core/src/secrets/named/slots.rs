//! The texts of a monitor that may refer to a named secret, and who receives each of them.

use super::{filled, filled_url, is_reference};
use crate::secrets::places::{self, Form};
use hyperverge_protocol::monitor::{Auth, HttpOptions, Kind, MonitorSpec, Step};
use hyperverge_protocol::placeholders::{BodyForm, in_url};
use hyperverge_protocol::redaction::is_open_header;

/// A text that may refer to a named secret.
pub(super) struct Slot<'a> {
    pub(super) field: String,
    /// A URL, or `host:port`.
    pub(super) receiver: String,
    pub(super) text: &'a mut String,
    form: Form,
    body: BodyForm,
}

impl Slot<'_> {
    /// The part of the text in which results hide only long values.
    pub(super) fn path(&self) -> &str {
        self.text.split(['?', '#']).next().filter(|_| self.form == Form::Url).unwrap_or_default()
    }

    /// Replaces each reference for which there is a `value`, escaped for its place.
    pub(super) fn fill(&mut self, value: impl Fn(&str) -> Option<String>) {
        let text = &*self.text;
        *self.text = match self.form {
            Form::Url => filled_url(text, value),
            Form::Proxy => {
                let (login, host) = text.split_at(text.rfind('@').unwrap_or(0));
                filled(login, |name| value(name).as_deref().map(in_url)) + host
            }
            _ if is_reference(text) => filled(text, value),
            _ => filled(text, |name| value(name).map(|value| self.body.escape(&value))),
        };
    }
}

/// The host that a monitor talks to first.
pub(super) fn first_receiver(spec: &MonitorSpec) -> String {
    match spec.kind {
        Kind::Dns => spec.dns.server.clone().unwrap_or_default(),
        _ => spec.target.clone(),
    }
}

/// Calls `see` with every slot.
pub(super) fn visit(spec: &mut MonitorSpec, mut see: impl FnMut(Slot<'_>)) {
    let (target, http) = (first_receiver(spec), spec.http.clone());
    // The name of a step may look like any field, so each step is visited alone.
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

/// `name` is the field within its section. `None` for a text that results may repeat.
fn slot<'a>(
    (field, name): (String, &str),
    form: Form,
    text: &'a mut String,
    (address, request): (&str, &HttpOptions),
) -> Option<Slot<'a>> {
    let header = name.strip_prefix("headers.").or_else(|| name.strip_prefix("metadata."));
    // Agents also send such headers to the targets of redirects.
    if header.is_some_and(is_open_header) {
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
    let body = match (name, declared, BodyForm::of(request)) {
        ("body", Some((_, media)), _) if media.to_ascii_lowercase().contains("json") => {
            BodyForm::Json
        }
        ("body", _, form @ (BodyForm::UrlEncoded | BodyForm::Xml)) => form,
        ("body", None, _) | ("send", ..) if is_json => BodyForm::Json,
        _ => BodyForm::Text,
    };
    Some(Slot { field, receiver: receiver.to_owned(), text, form, body })
}
