//! Finds the secrets of monitors and channels, hides them, and restores them when somebody changes
//! the monitor or channel.
//!
//! Secrets are `http.auth`, `login.password`, `tls.key`, the password of `http.proxy`, the values
//! of headers, body fields and parameters whose names say so ([`names`]), and what a `tcp` dialogue
//! sends after a login was asked for. People see [`MARKER`] in their place, and send it back to
//! keep them. A stored secret is only sent where it was sent before ([`destination`]).
//! A reference to a [`named`] secret stays readable.

mod destination;
mod dialogue;
pub mod named;
mod placeholders;
mod places;
pub mod source;

pub use hyperverge_protocol::legacy::redact_cut_message;
use hyperverge_protocol::limits::REQUEST_BODY_BYTES;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::probes::flow::FlowStep;
use hyperverge_protocol::problem::FieldProblem;
pub use hyperverge_protocol::redaction::fields::MARKER;
use hyperverge_protocol::redaction::fields::{json, names, pairs, span, text};
pub(crate) use names::percent_decoded;
pub use places::Form;
use serde_json::Value;
use span::{Place, Span, redacted, replaced};
use std::collections::BTreeMap;
use std::ops::Range;

/// The specification with the marker in place of each secret.
pub fn redact(spec: &MonitorSpec) -> MonitorSpec {
    let mut shown = spec.clone();
    places::visit(&mut shown, |_, form, text| *text = form.redact(text));
    shown.tcp.steps = dialogue::redact(&spec.tcp.steps);
    shown
}

/// Puts the marker in place of each secret of a flow.
pub fn redact_steps(steps: &mut [FlowStep]) {
    places::visit_steps(steps, |_, form, text| *text = form.redact(text));
}

/// A target without its secrets, for messages.
pub fn redact_target(target: &str) -> String {
    redacted(target, &Form::Url.spans(target))
}

/// Puts the secrets of the `stored` specification in place of the markers in `new`.
///
/// # Errors
/// The fields with markers for which nothing is stored, or whose secrets would go elsewhere.
pub fn restore(
    new: MonitorSpec,
    stored: Option<&MonitorSpec>,
) -> Result<MonitorSpec, Vec<FieldProblem>> {
    let marked = marked(&new);
    if marked.is_empty() {
        return Ok(new);
    }
    let refused = |fields: Vec<String>, rule: &str| {
        Err(fields.into_iter().map(|field| FieldProblem::new(field, rule)).collect())
    };
    let Some(stored) = stored else {
        return refused(
            marked,
            "must be the secret itself: `__redacted__` only keeps what this monitor has",
        );
    };
    let whole = filled(new.clone(), stored);
    let unknown = self::marked(&whole);
    if !unknown.is_empty() {
        return refused(
            unknown,
            "must be the value itself: the text around the marker changed, or nothing is stored there",
        );
    }
    if let Some(field) = destination::changed(&whole, stored) {
        let rule = format!(
            "must be given again, because {field} changes who receives it or how it is protected"
        );
        return refused(marked, &rule);
    }
    // A change of the texts around a secret must not reveal it.
    if redact(&whole) != redact(&new) {
        return refused(marked, "must be the value itself: the text around the marker changed");
    }
    Ok(whole)
}

fn filled(mut new: MonitorSpec, stored: &MonitorSpec) -> MonitorSpec {
    let mut secrets = BTreeMap::new();
    places::visit(&mut stored.clone(), |field, form, text| {
        secrets.insert(field.to_ascii_lowercase(), (form, std::mem::take(text)));
    });
    places::visit(&mut new, |field, form, text| {
        let known = secrets.get(&field.to_ascii_lowercase()).filter(|(other, _)| *other == form);
        if let Some((_, known)) = known {
            *text = with_secrets(form, text, known);
        }
    });
    dialogue::restore(&mut new.tcp.steps, &stored.tcp.steps);
    new
}

/// Puts the secrets of `known` in place of the markers in `text`. In a structured text, each
/// returns to its own place. Any other text must not have changed.
pub(crate) fn with_secrets(form: Form, text: &str, known: &str) -> String {
    if !text.contains(MARKER) || text.len() > REQUEST_BODY_BYTES {
        return text.to_owned();
    }
    let stored = form.spans(known);
    // Version 0.2.0 showed a header with a placeholder as text, and its exports still apply.
    let is_older_form =
        || known.contains("{{") && text == redacted(known, &Form::Text.spans(known));
    if text == redacted(known, &stored) || is_older_form() {
        return known.to_owned();
    }
    if !form.is_structured(text) || !form.is_structured(known) {
        return text.to_owned();
    }
    let given = form.spans(text);
    let (now, before) = (by_place(&given), by_place(&stored));
    replaced(text, &given, |span| {
        let own = &text[span.range.clone()];
        let is_marker = own.trim_matches(['\\', '"', '\'', '`']) == MARKER;
        match (now.get(&span.place), before.get(&span.place)) {
            (Some(Some(_)), Some(Some(secret))) if is_marker => known[secret.clone()].to_owned(),
            _ => own.to_owned(),
        }
    })
}

/// The secrets by place. `None` if several have the same place.
fn by_place(spans: &[Span]) -> BTreeMap<Place, Option<Range<usize>>> {
    let mut found = BTreeMap::new();
    for span in spans {
        let range = Some(span.range.clone());
        found.entry(span.place).and_modify(|other| *other = None).or_insert(range);
    }
    found
}

/// The fields whose text contains the marker.
fn marked(spec: &MonitorSpec) -> Vec<String> {
    fields(&serde_json::to_value(spec).unwrap_or_default(), &|text| text.contains(MARKER))
}

/// The fields of `json` with a text that passes `test`.
fn fields(json: &Value, test: &dyn Fn(&str) -> bool) -> Vec<String> {
    let mut found = Vec::new();
    look(json, String::new(), test, &mut found);
    found
}

fn look(json: &Value, field: String, test: &dyn Fn(&str) -> bool, found: &mut Vec<String>) {
    match json {
        Value::String(text) if test(text) => found.push(field),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                look(item, format!("{field}[{index}]"), test, found);
            }
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                let dot = if field.is_empty() { "" } else { "." };
                look(value, format!("{field}{dot}{name}"), test, found);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests;
