//! Assigns values to an operation's parameters.

use super::document::{Document, Operation, items};
use super::request::{Place, Request};
use super::{example, style};
use crate::draft::Draft;
use crate::values;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Parameter values supplied with `--value`, and a record of which have been used.
#[derive(Debug)]
pub(super) struct Values<'a> {
    given: &'a [(String, String)],
    used: BTreeSet<&'a str>,
}

impl<'a> Values<'a> {
    pub(super) fn new(given: &'a [(String, String)]) -> Self {
        Self { given, used: BTreeSet::new() }
    }

    pub(super) fn unused(&self) -> impl Iterator<Item = &str> {
        self.given.iter().map(|(name, _)| name.as_str()).filter(|name| !self.used.contains(name))
    }

    /// Looks up a parameter's value and marks it as used. An operation-specific value takes
    /// precedence over a global one, and `${NAME}` is preserved as a variable reference.
    fn take(&mut self, operation: &Operation<'_>, name: &str, draft: &mut Draft) -> Option<Value> {
        let given = self.given;
        let find = |name: &str| given.iter().rfind(|(known, _)| known == name);
        let found = [operation.id().and_then(|id| find(&format!("{id}.{name}"))), find(name)];
        self.used.extend(found.iter().flatten().map(|(name, _)| name.as_str()));
        let (_, value) = found.into_iter().flatten().next()?;
        Some(json!(values::text(value, draft)))
    }
}

/// Adds all required parameters to the request, along with any optional parameters supplied with
/// `--value`.
pub(super) fn add(
    document: Document<'_>,
    operation: &Operation<'_>,
    values: &mut Values<'_>,
    request: &mut Request,
    draft: &mut Draft,
) -> Result<(), String> {
    let parameters = declared(document, operation)?;
    let (mut missing, mut made_up) = (Vec::new(), Vec::new());
    for name in request.placeholders() {
        let parameter = parameters.get(&("path", name.as_str())).copied().unwrap_or(&Value::Null);
        let value = values.take(operation, &name, draft);
        made_up.extend(
            (value.is_none() && !example::is_fixed(document, parameter)).then(|| name.clone()),
        );
        let value = value.or_else(|| example::of(document, parameter));
        // Reject empty and dot segments, which would change the request path.
        let text = value.map(|value| style::path(parameter, &name, &value));
        match text.filter(|text| !matches!(text.as_str(), "" | "." | "..")) {
            Some(text) => request.path = request.path.replace(&format!("{{{name}}}"), &text),
            None => missing.push(name),
        }
    }

    for (&(place, name), parameter) in &parameters {
        let Some(place) = Place::of(place) else { continue };
        let is_header = |known: &str| place == Place::Header && name.eq_ignore_ascii_case(known);
        let is_authorization = is_header("authorization");
        let has_credentials = request.get(place, name).is_some()
            || (is_authorization && draft.spec.http.auth.is_some());
        if has_credentials {
            continue;
        }

        let is_required = parameter["required"] == true;
        // Never use an example for `Authorization`, because example credentials are not real.
        let example = || example::of(document, parameter).filter(|_| !is_authorization);
        let value = values.take(operation, name, draft);
        let is_id =
            matches!(crate::name::words(name).rsplit('-').next(), Some("id" | "ids" | "uuid"));
        if value.is_none() && is_required && is_id && !example::is_fixed(document, parameter) {
            made_up.push(name.to_owned());
        }

        match value.or_else(|| is_required.then(example).flatten()) {
            Some(value) if place == Place::Query => {
                for (name, value) in style::query(document.version, parameter, name, &value) {
                    request.add(place, name, value);
                }
            }
            Some(value) => request.add(place, name.to_owned(), style::header(parameter, &value)),
            None if !is_required || is_header("accept") || is_header("content-type") => {}
            None => missing.push(name.to_owned()),
        }
    }

    if needs_body(document, operation, &parameters) {
        return Err("it needs a body, which a GET check does not send".to_owned());
    }
    let options = |names: &[String]| {
        names.iter().map(|name| format!("--value {name}=VALUE")).collect::<Vec<_>>().join(" ")
    };
    if !missing.is_empty() {
        return Err(format!("a required parameter has no known value. Add {}", options(&missing)));
    }
    if !made_up.is_empty() {
        let what = "it asks for the document's example, which may not exist";
        draft.warnings.push(format!("{what}. Add {}", options(&made_up)));
    }
    Ok(())
}

/// Parameter definitions, keyed by `(location, name)`.
type Parameters<'a> = BTreeMap<(&'a str, &'a str), &'a Value>;

/// Collects an operation's parameters. Operation-level definitions override path-level ones.
fn declared<'a>(
    document: Document<'a>,
    operation: &Operation<'a>,
) -> Result<Parameters<'a>, String> {
    let mut parameters = Parameters::new();
    for one in items(&operation.item["parameters"]).chain(items(&operation.fields["parameters"])) {
        let one = document.resolve(one).map_err(|why| format!("a parameter is unknown: {why}"))?;
        parameters.extend(one["in"].as_str().zip(one["name"].as_str()).map(|key| (key, one)));
    }
    Ok(parameters)
}

fn needs_body(document: Document<'_>, operation: &Operation<'_>, all: &Parameters<'_>) -> bool {
    let in_body = all.iter().filter(|((place, _), _)| matches!(*place, "body" | "formData"));
    let body = document.resolve(&operation.fields["requestBody"]).ok();
    in_body.map(|(_, parameter)| *parameter).chain(body).any(|body| body["required"] == true)
}
