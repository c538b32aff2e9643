//! Assigns values to an operation's parameters.

use super::document::{Document, Operation, array_items};
use super::request::{ParameterLocation, RequestBuilder};
use super::structured::Parameter;
use super::{example, style};
use crate::draft::Draft;
use crate::report::value_flag;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Parameter values supplied with `--value`, and a record of which have been used.
#[derive(Debug)]
pub(super) struct ParameterValues<'a> {
    overrides: &'a [(String, String)],
    used_names: BTreeSet<&'a str>,
}

impl<'a> ParameterValues<'a> {
    pub(super) fn new(overrides: &'a [(String, String)]) -> Self {
        Self { overrides, used_names: BTreeSet::new() }
    }

    pub(super) fn unused(&self) -> impl Iterator<Item = &str> {
        self.overrides
            .iter()
            .map(|(name, _)| name.as_str())
            .filter(|name| !self.used_names.contains(name))
    }

    /// Returns the names of all values, with and without the prefix that limits a value to `operation`.
    pub(super) fn names(&self, operation: &Operation<'_>) -> Vec<&'a str> {
        let prefix = operation.id().map(|id| format!("{id}.")).unwrap_or_default();
        let names = self.overrides.iter().map(|(name, _)| name.as_str());
        names.clone().chain(names.filter_map(|name| name.strip_prefix(&prefix))).collect()
    }

    /// Looks up a parameter's value and marks it as used. An operation-specific value takes
    /// precedence over a global one.
    pub(super) fn lookup(&mut self, operation: &Operation<'_>, name: &str) -> Option<String> {
        let overrides = self.overrides;
        let find = |name: &str| overrides.iter().rfind(|(key, _)| key == name);
        let candidates = [operation.id().and_then(|id| find(&format!("{id}.{name}"))), find(name)];
        self.used_names.extend(candidates.iter().flatten().map(|(name, _)| name.as_str()));
        let (_, value) = candidates.into_iter().flatten().next()?;
        Some(value.clone())
    }
}

/// Adds all required parameters to the request, along with any optional parameters supplied with
/// `--value`.
pub(super) fn add_to_request(
    document: Document<'_>,
    operation: &Operation<'_>,
    values: &mut ParameterValues<'_>,
    request: &mut RequestBuilder,
    draft: &mut Draft,
) -> Result<(), String> {
    let parameters = declared_parameters(document, operation)?;
    let mut missing_names = Vec::new();
    let mut names_using_examples = Vec::new();
    for name in request.placeholders() {
        let parameter = parameters.get(&("path", name.as_str())).copied().unwrap_or(&Value::Null);
        let value =
            Parameter { document, operation, name: &name, fields: parameter }.value(values, draft);
        names_using_examples.extend(
            (value.is_none() && !example::is_known_valid(document, parameter))
                .then(|| name.clone()),
        );
        let value = value.or_else(|| example::find_value(document, parameter));
        // Reject empty and dot segments, which would change the request path.
        let text = value.map(|value| style::serialize_path(parameter, &name, &value));
        match text.filter(|text| !matches!(text.as_str(), "" | "." | "..")) {
            Some(text) => request.path = request.path.replace(&format!("{{{name}}}"), &text),
            None => missing_names.push(name),
        }
    }

    for (&(location, name), parameter) in &parameters {
        let Some(location) = ParameterLocation::parse(location) else { continue };
        let is_header = |header: &str| {
            location == ParameterLocation::Header && name.eq_ignore_ascii_case(header)
        };
        let is_authorization = is_header("authorization");
        let has_credentials = request.get(location, name).is_some()
            || (is_authorization && draft.spec.http.auth.is_some());
        if has_credentials {
            continue;
        }

        let is_required = parameter["required"] == true;
        // Never use an example for `Authorization`, because example credentials are not real.
        let example = || example::find_value(document, parameter).filter(|_| !is_authorization);
        let value = Parameter { document, operation, name, fields: parameter }.value(values, draft);
        let is_id = matches!(
            crate::name::to_kebab_case(name).rsplit('-').next(),
            Some("id" | "ids" | "uuid")
        );
        if value.is_none() && is_required && is_id && !example::is_known_valid(document, parameter)
        {
            names_using_examples.push(name.to_owned());
        }

        match value.or_else(|| is_required.then(example).flatten()) {
            Some(value) if location == ParameterLocation::Query => {
                let mut pairs = style::serialize_query(document.version, parameter, name, &value);
                // An object's property may also be declared as a parameter.
                pairs.retain(|(name, _)| request.get(location, name).is_none());
                for (name, value) in pairs {
                    request.add(location, name, value);
                }
            }
            Some(value) => {
                request.add(location, name.to_owned(), style::serialize_header(parameter, &value))
            }
            None if !is_required || is_header("accept") || is_header("content-type") => {}
            None => missing_names.push(name.to_owned()),
        }
    }

    if needs_body(document, operation, &parameters) {
        return Err(
            "the operation requires a request body, which GET checks cannot send".to_owned()
        );
    }
    draft.missing_values.extend(missing_names);
    warn_about_examples(&names_using_examples, draft);
    Ok(())
}

fn warn_about_examples(names: &[String], draft: &mut Draft) {
    if !names.is_empty() {
        let flags: Vec<String> = names.iter().map(|name| value_flag(name)).collect();
        let message =
            "the request uses example values from the document, which may not exist on your server";
        draft.warnings.push(format!("{message}. Add {}", flags.join(" ")));
    }
}

/// Parameter definitions, keyed by `(location, name)`.
type Parameters<'a> = BTreeMap<(&'a str, &'a str), &'a Value>;

/// Collects an operation's parameters. Operation-level definitions override path-level ones.
fn declared_parameters<'a>(
    document: Document<'a>,
    operation: &Operation<'a>,
) -> Result<Parameters<'a>, String> {
    let mut parameters = Parameters::new();
    for parameter in array_items(&operation.path_item["parameters"])
        .chain(array_items(&operation.fields["parameters"]))
    {
        let parameter = document
            .resolve(parameter)
            .map_err(|error| format!("cannot resolve a parameter: {error}"))?;
        parameters.extend(
            parameter["in"].as_str().zip(parameter["name"].as_str()).map(|key| (key, parameter)),
        );
    }
    Ok(parameters)
}

fn needs_body(
    document: Document<'_>,
    operation: &Operation<'_>,
    parameters: &Parameters<'_>,
) -> bool {
    let body_parameters =
        parameters.iter().filter(|((location, _), _)| matches!(*location, "body" | "formData"));
    let body = document.resolve(&operation.fields["requestBody"]).ok();
    body_parameters
        .map(|(_, parameter)| *parameter)
        .chain(body)
        .any(|body| body["required"] == true)
}
