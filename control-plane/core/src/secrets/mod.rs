//! Redacts the secrets in monitors and channels, and restores them when an edited version is
//! submitted.
//!
//! Secrets are `http.auth`, `login.password`, `tls.key`, the password in `http.proxy`, the values
//! of headers, body fields and parameters with sensitive [`names`], and anything that a `tcp`
//! dialogue sends after a login prompt.
//!
//! Users see [`MARKER`] in place of each secret, and submit the marker to leave the secret
//! unchanged. A stored secret is only restored if its [`destination`] is the same. References to
//! [`named`] secrets are not redacted.

mod destination;
mod dialogue;
pub mod named;
mod placeholders;
mod places;
pub mod source;

pub use hyperverge_protocol::legacy::redact_cut_message;
use hyperverge_protocol::limits::MAX_REQUEST_BODY_BYTES;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::probes::flow::FlowStep;
use hyperverge_protocol::problem::FieldProblem;
pub use hyperverge_protocol::redaction::fields::MARKER;
use hyperverge_protocol::redaction::fields::{json, names, pairs, span, text};
pub(crate) use names::percent_decoded;
pub use places::Form;
use serde_json::Value;
use span::{PathHash, Span, redact_spans, replace_spans};
use std::collections::BTreeMap;
use std::ops::Range;

/// Returns a copy of `spec` with each secret replaced by the redaction marker.
pub fn redact(spec: &MonitorSpec) -> MonitorSpec {
    let mut shown = spec.clone();
    places::visit(&mut shown, |_, form, text| *text = form.redact(text));
    shown.tcp.steps = dialogue::redact(&spec.tcp.steps);
    shown
}

/// Replaces each secret in a flow's steps with the redaction marker.
pub fn redact_steps(steps: &mut [FlowStep]) {
    places::visit_steps(steps, |_, form, text| *text = form.redact(text));
}

/// Redacts the secrets in a target URL, so that it can be shown in messages.
pub fn redact_target(target: &str) -> String {
    redact_spans(target, &Form::Url.spans(target))
}

/// Replaces the redaction markers in `new` with the secrets from `stored`.
///
/// # Errors
///
/// Returns an error for each redacted field that has no stored secret, or whose secret would be
/// sent to a different destination.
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

    // Reject edits to the surrounding text that would stop a secret from being redacted.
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

/// Replaces the redaction markers in `text` with the secrets from `stored_text`.
///
/// In structured text, each secret is matched by its location. Unstructured text must be otherwise
/// unchanged.
pub(crate) fn with_secrets(form: Form, text: &str, known: &str) -> String {
    if !text.contains(MARKER) || text.len() > MAX_REQUEST_BODY_BYTES {
        return text.to_owned();
    }

    let stored = form.spans(known);
    // Accept exports from version 0.2.0, which redacted headers containing placeholders as free
    // text.
    let is_older_form =
        || known.contains("{{") && text == redact_spans(known, &Form::Text.spans(known));
    if text == redact_spans(known, &stored) || is_older_form() {
        return known.to_owned();
    }
    if !form.is_structured(text) || !form.is_structured(known) {
        return text.to_owned();
    }

    let given = form.spans(text);
    let (now, before) = (by_place(&given), by_place(&stored));
    replace_spans(text, &given, |span| {
        let own = &text[span.range.clone()];
        let is_marker = own.trim_matches(['\\', '"', '\'', '`']) == MARKER;
        match (now.get(&span.place), before.get(&span.place)) {
            (Some(Some(_)), Some(Some(secret))) if is_marker => known[secret.clone()].to_owned(),
            _ => own.to_owned(),
        }
    })
}

/// Maps each location to its secret's byte range, or to `None` if several secrets share that
/// location.
fn by_place(spans: &[Span]) -> BTreeMap<PathHash, Option<Range<usize>>> {
    let mut found = BTreeMap::new();
    for span in spans {
        let range = Some(span.range.clone());
        found.entry(span.place).and_modify(|other| *other = None).or_insert(range);
    }
    found
}

/// Returns the paths of the fields that contain the redaction marker.
fn marked(spec: &MonitorSpec) -> Vec<String> {
    fields(&serde_json::to_value(spec).unwrap_or_default(), &|text| text.contains(MARKER))
}

/// Returns the paths of the strings in `json` that match `predicate`.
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
