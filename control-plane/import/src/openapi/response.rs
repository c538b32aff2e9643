//! Derives the expected status codes, content types and schema from an operation's successful
//! responses.

use super::document::{Document, Operation, Version, entries, items};
use super::request::{Place, Request};
use crate::draft::Draft;
use hyperverge_protocol::monitor::StatusRange;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const REDIRECTS: [u16; 6] = [300, 301, 302, 303, 307, 308];

/// One representation of a response body: a media type and its schema.
#[derive(Clone, Copy)]
struct Body<'a> {
    media_type: &'a str,
    schema: &'a Value,
}

/// Sets the expected status codes, the expected content type and the `Accept` header. Returns the
/// untranslated response schema, if there is one.
pub(super) fn add(
    document: Document<'_>,
    operation: &Operation<'_>,
    request: &mut Request,
    draft: &mut Draft,
) -> Result<Option<Value>, String> {
    let (mut bodies, mut types) = (Vec::new(), Some(BTreeSet::new()));
    for response in expect_status(document.resolve(&operation.fields["responses"])?, draft)? {
        let response = document.resolve(response).unwrap_or_else(|why| {
            draft.leave_out(format!("a response: {why}"));
            &Value::Null
        });
        let forms = forms(document, operation, response);
        if !forms.is_empty() && forms.iter().all(|body| essence(body) == "text/event-stream") {
            draft.spec.http.stream = true;
            request.add(Place::Header, "Accept".to_owned(), "text/event-stream".to_owned());
        }

        // Don't trust a JSON media type without a usable schema, because generators declare JSON
        // for any response that they can't describe.
        let says_little = |body: &Body<'_>| {
            body.media_type.contains('*')
                || (essence(body).ends_with("json")
                    && (crate::loose::is_empty(body.schema) || !is_json(document, body)))
        };
        let is_known = !forms.is_empty() && !forms.iter().any(says_little);
        if !is_known {
            types = None;
        } else if let Some(collected) = &mut types {
            collected.extend(forms.iter().map(essence));
        }

        let is_checked = |body: &Body<'_>| body.schema.is_object() && is_json(document, body);
        let forms = forms.into_iter().filter(is_checked);
        bodies.push(forms.min_by_key(|body| essence(body) != "application/json"));
    }

    if let Some(types) = types.filter(|types| !types.is_empty()) {
        draft.spec.warn.headers.insert("Content-Type".to_owned(), pattern(&types));
    }

    let Some(first) = bodies.iter().flatten().next() else { return Ok(None) };
    match request.get(Place::Header, "accept") {
        Some(accept) if !accept.contains("json") && !accept.contains('*') => {
            draft.leave_out("the schema: the header `Accept` does not ask for JSON");
            return Ok(None);
        }
        None if !first.media_type.contains('*') => {
            request.add(Place::Header, "Accept".to_owned(), first.media_type.to_owned());
        }
        _ => {}
    }

    if bodies.iter().any(Option::is_none) {
        draft.leave_out("the schema: only some of its successful responses have one");
        return Ok(None);
    }
    let mut schemas: Vec<&Value> = bodies.iter().flatten().map(|body| body.schema).collect();
    schemas.dedup();
    Ok(Some(match schemas[..] {
        [schema] => schema.clone(),
        _ => json!({ "anyOf": schemas }),
    }))
}

/// Builds a regex that matches any of the given media types, with or without parameters.
fn pattern(types: &BTreeSet<String>) -> String {
    let escape = |c: char| {
        if c.is_ascii_punctuation() && !"/-_<>".contains(c) { format!("\\{c}") } else { c.into() }
    };
    let types: Vec<String> = types.iter().map(|one| one.chars().map(escape).collect()).collect();
    format!("(?i)^({}) *(;|$)", types.join("|"))
}

/// Sets the monitor's expected status codes, and returns the responses whose bodies a check might
/// receive.
fn expect_status<'a>(responses: &'a Value, draft: &mut Draft) -> Result<Vec<&'a Value>, String> {
    let listed = || {
        entries(responses).filter_map(|(key, one)| Some((key.parse::<StatusRange>().ok()?, one)))
    };
    let (statuses, successes): (Vec<_>, Vec<_>) =
        listed().filter(|(status, _)| (200..300).contains(&status.first)).unzip();
    let statuses_of_redirects = listed().map(|(status, _)| status);
    let redirects: Vec<_> =
        statuses_of_redirects.filter(|status| REDIRECTS.contains(&status.first)).collect();

    if !statuses.is_empty() {
        draft.spec.expect.status = statuses;
    } else if !redirects.is_empty() {
        draft.spec.expect.status = redirects;
        draft.spec.http.redirects = 0;
    } else if responses.get("101").is_some() {
        return Err("it switches protocols: write a monitor with `type: websocket`".to_owned());
    } else if listed().next().is_none() {
        // Only use `default` if it is the sole response, because otherwise it usually describes
        // errors.
        return Ok(Vec::from_iter(responses.get("default")));
    }
    Ok(successes)
}

fn forms<'a>(
    document: Document<'a>,
    operation: &Operation<'a>,
    response: &'a Value,
) -> Vec<Body<'a>> {
    if document.version != Version::Swagger2 {
        let content = entries(&response["content"]);
        return content
            .map(|(media_type, one)| Body { media_type, schema: &one["schema"] })
            .collect();
    }

    let produces = operation.fields.get("produces").unwrap_or(&document.root["produces"]);
    let mut types: Vec<&str> = items(produces).filter_map(Value::as_str).collect();
    if types.is_empty() {
        types.push("*/*");
    }
    types.into_iter().map(|media_type| Body { media_type, schema: &response["schema"] }).collect()
}

/// Returns the media type in lower case, without parameters.
fn essence(body: &Body<'_>) -> String {
    body.media_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

fn is_json(document: Document<'_>, body: &Body<'_>) -> bool {
    let schema = document.resolve(body.schema).unwrap_or(body.schema);
    match essence(body).as_str() {
        _ if schema["type"] == "file" || schema["format"] == "binary" => false,
        // Generators use `*/*` for JSON, except with a `string` schema, where it means plain text.
        "*/*" => schema["type"] != "string",
        other => other.ends_with("/json") || other.ends_with("+json"),
    }
}
