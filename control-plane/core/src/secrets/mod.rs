//! Redacts the secrets in monitors and channels, and restores them when an edited version is
//! submitted.
//!
//! Secrets are `http.auth`, `login.password`, `tls.key`, the password in `http.proxy`, the values
//! of headers, body fields and parameters with sensitive [`names`], values in URLs, headers and
//! bodies that look like keys, and anything that a `tcp` dialogue sends after a login prompt.
//!
//! Users see [`MARKER`] in place of each secret, and submit the marker to leave the secret
//! unchanged. A stored secret is only restored if its [`destination`] is the same. References to
//! [`named`] secrets are not redacted.

mod audited;
mod codes;
mod destination;
mod dialogue;
pub mod named;
mod placeholders;
mod places;
pub mod source;

pub use audited::redact_audited_changes;
pub use hyperverge_protocol::legacy::redact_cut_message;
use hyperverge_protocol::limits::MAX_REQUEST_BODY_BYTES;
use hyperverge_protocol::monitor::{Auth, MonitorSpec, Step};
use hyperverge_protocol::probes::flow::FlowStep;
use hyperverge_protocol::problem::FieldProblem;
pub use hyperverge_protocol::redaction::fields::MARKER;
use hyperverge_protocol::redaction::fields::{json, names, pairs, span};
pub(crate) use names::percent_decoded;
use placeholders::KnownPlaceholders;
pub use places::FieldFormat;
use serde_json::Value;
use span::{PathHash, Span, redact_spans, replace_spans};
use std::collections::BTreeMap;
use std::ops::Range;

/// The start of each error about a secret that an edit can't keep, by which callers add their own advice.
pub const MUST_BE_REENTERED: &str = "must be re-entered";

/// Replaces [`MARKER`] in an old revision whose secrets may differ from the current secrets. An edit
/// that contains it is rejected, so that restoring the revision can't keep the wrong secret.
pub const OUTDATED_MARKER: &str = "__redacted__outdated__";

/// Returns a copy of `spec` with each secret replaced by the redaction marker.
pub fn redact(spec: &MonitorSpec) -> MonitorSpec {
    let placeholders = KnownPlaceholders::new(&spec.flow.steps);
    redact_with(spec, |format, text| placeholders.redact(format, text))
}

fn redact_with(
    spec: &MonitorSpec,
    redact_field: impl Fn(FieldFormat, &str) -> String,
) -> MonitorSpec {
    let mut redacted_spec = spec.clone();
    places::visit_sensitive_fields(&mut redacted_spec, |_, format, text| {
        *text = redact_field(format, text)
    });
    redacted_spec.tcp.steps = dialogue::redact(&spec.tcp.steps);
    redacted_spec
}

/// Replaces each secret in a flow's steps with the redaction marker.
fn redact_steps(steps: &mut [FlowStep]) {
    let placeholders = KnownPlaceholders::new(steps);
    places::visit_steps(steps, |_, format, text| *text = placeholders.redact(format, text));
}

/// Redacts the secrets in a target URL, so that it can be shown in messages.
pub fn redact_target(target: &str) -> String {
    redact_spans(target, &codes::request_secret_spans(FieldFormat::Url, target))
}

/// Returns the paths of the fields that contain a credential, rather than a reference to a named
/// secret.
pub fn inline_credential_fields(spec: &MonitorSpec) -> Vec<String> {
    let mut spec = spec.clone();
    spec.move_url_credentials();

    // A username is only a credential if there is no password.
    let step_auths = spec.flow.steps.iter_mut().map(|step| &mut step.auth);
    for auth in step_auths.chain([&mut spec.http.auth]) {
        if let Some(Auth::Basic(login) | Auth::Digest(login)) = auth
            && !login.password.is_empty()
        {
            login.username.clear();
        }
    }

    // A dialogue that logs in with a named secret can go on to send ordinary commands.
    let has_reference =
        |step: &Step| matches!(step, Step::Send(text) if named::referenced_names(text).count() > 0);
    let mut redacted_spec = redact(&spec);
    redacted_spec.tcp.steps =
        spec.tcp.steps.split_inclusive(has_reference).flat_map(dialogue::redact).collect();
    fields_with_marker(&redacted_spec)
}

/// Replaces the redaction markers in `new_spec` with the secrets from `stored_spec`.
///
/// # Errors
///
/// Returns an error for each redacted field that has no stored secret, or whose secret would be
/// sent to a different destination.
pub fn restore(
    new_spec: MonitorSpec,
    stored_spec: Option<&MonitorSpec>,
) -> Result<MonitorSpec, Vec<FieldProblem>> {
    let marker_fields = fields_with_marker(&new_spec);
    if marker_fields.is_empty() {
        return Ok(new_spec);
    }

    let reject = |fields: Vec<String>, message: &str| {
        Err(fields.into_iter().map(|field| FieldProblem::new(field, message)).collect())
    };
    let outdated_fields = fields_containing(&new_spec, OUTDATED_MARKER);
    if !outdated_fields.is_empty() {
        let message = format!(
            "{MUST_BE_REENTERED}, because the monitor's secrets have changed since that revision, \
             and old values aren't stored. To keep the current value instead, use `{MARKER}`"
        );
        return reject(outdated_fields, &message);
    }
    let Some(stored_spec) = stored_spec else {
        return reject(
            marker_fields,
            "must be the actual secret: `__redacted__` can only keep a value already saved in \
             this monitor",
        );
    };

    let restored_spec = restore_fields(new_spec.clone(), stored_spec);
    let unresolved_fields = fields_with_marker(&restored_spec);
    if !unresolved_fields.is_empty() {
        return reject(
            unresolved_fields,
            &format!(
                "{MUST_BE_REENTERED} in full, because the text around `__redacted__` changed or \
                 there is no saved value"
            ),
        );
    }

    // Older revisions and exports also have markers for values that aren't secret.
    if let Some(field) = destination::first_changed_field(&restored_spec, stored_spec)
        && redact(stored_spec) != *stored_spec
    {
        let message = format!(
            "{MUST_BE_REENTERED}, because changing {field} affects where or how the secret is sent"
        );
        return reject(marker_fields, &message);
    }

    // Reject edits to the surrounding text that would stop a secret from being redacted.
    // Placeholders are redacted for this comparison, because older exports have markers for them.
    if redact_with(&restored_spec, FieldFormat::redact)
        != redact_with(&new_spec, FieldFormat::redact)
    {
        return reject(
            marker_fields,
            &format!("{MUST_BE_REENTERED} in full, because the text around `__redacted__` changed"),
        );
    }
    Ok(restored_spec)
}

fn restore_fields(mut new_spec: MonitorSpec, stored_spec: &MonitorSpec) -> MonitorSpec {
    let mut secrets = BTreeMap::new();
    places::visit_sensitive_fields(&mut stored_spec.clone(), |field, format, text| {
        secrets.insert(field.to_ascii_lowercase(), (format, std::mem::take(text)));
    });

    let placeholders = KnownPlaceholders::new(&stored_spec.flow.steps);
    places::visit_sensitive_fields(&mut new_spec, |field, format, text| {
        let entry = secrets
            .get(&field.to_ascii_lowercase())
            .filter(|(stored_format, _)| *stored_format == format);
        if let Some((_, stored_text)) = entry {
            let is_unchanged = *text == placeholders.redact(format, stored_text);
            *text = if is_unchanged {
                stored_text.clone()
            } else {
                restore_text(format, text, stored_text)
            };
        }
    });
    dialogue::restore(&mut new_spec.tcp.steps, &stored_spec.tcp.steps);
    new_spec
}

/// Replaces the redaction markers in `text` with the secrets from `stored_text`.
///
/// In structured text, each secret is matched by its location. Unstructured text must be otherwise
/// unchanged.
pub(crate) fn restore_text(format: FieldFormat, text: &str, stored_text: &str) -> String {
    if !text.contains(MARKER) || text.len() > MAX_REQUEST_BODY_BYTES {
        return text.to_owned();
    }

    let stored_spans = format.secret_spans(stored_text);
    // Accept exports from version 0.2.0, which redacted headers containing placeholders as free
    // text.
    let is_legacy_redaction = || {
        stored_text.contains("{{")
            && text == redact_spans(stored_text, &FieldFormat::Text.secret_spans(stored_text))
    };
    if text == redact_spans(stored_text, &stored_spans) || is_legacy_redaction() {
        return stored_text.to_owned();
    }
    if !format.is_structured(text) || !format.is_structured(stored_text) {
        return text.to_owned();
    }

    let new_spans = format.secret_spans(text);
    let new_ranges = ranges_by_location(&new_spans);
    let stored_ranges = ranges_by_location(&stored_spans);
    replace_spans(text, &new_spans, |span| {
        let submitted_value = &text[span.range.clone()];
        let is_marker = submitted_value.trim_matches(['\\', '"', '\'', '`']) == MARKER;
        match (new_ranges.get(&span.place), stored_ranges.get(&span.place)) {
            (Some(Some(_)), Some(Some(secret))) if is_marker => {
                stored_text[secret.clone()].to_owned()
            }
            _ => submitted_value.to_owned(),
        }
    })
}

/// Maps each location to its secret's byte range, or to `None` if several secrets share that
/// location.
fn ranges_by_location(spans: &[Span]) -> BTreeMap<PathHash, Option<Range<usize>>> {
    let mut ranges = BTreeMap::new();
    for span in spans {
        let range = Some(span.range.clone());
        ranges.entry(span.place).and_modify(|existing| *existing = None).or_insert(range);
    }
    ranges
}

/// Returns the paths of the fields that contain the redaction marker.
pub fn fields_with_marker(spec: &MonitorSpec) -> Vec<String> {
    fields_containing(spec, MARKER)
}

fn fields_containing(spec: &MonitorSpec, marker: &str) -> Vec<String> {
    matching_fields(&serde_json::to_value(spec).unwrap_or_default(), &|text| text.contains(marker))
}

/// Returns the paths of the strings in `json` that match `predicate`.
fn matching_fields(json: &Value, predicate: &dyn Fn(&str) -> bool) -> Vec<String> {
    let mut paths = Vec::new();
    collect_matching_fields(json, String::new(), predicate, &mut paths);
    paths
}

fn collect_matching_fields(
    json: &Value,
    field: String,
    predicate: &dyn Fn(&str) -> bool,
    paths: &mut Vec<String>,
) {
    match json {
        Value::String(text) if predicate(text) => paths.push(field),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                collect_matching_fields(item, format!("{field}[{index}]"), predicate, paths);
            }
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                let dot = if field.is_empty() { "" } else { "." };
                collect_matching_fields(value, format!("{field}{dot}{name}"), predicate, paths);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests;
