//! Expands `{{target.…}}` placeholders in a template string. Discovered values are escaped or
//! rejected so that they can't inject syntax.

use super::endpoint::Endpoint;
use super::target::{Object, Target};
use crate::session::encode_query_value;

const OPEN_DELIMITER: &str = "{{";
const CLOSE_DELIMITER: &str = "}}";
const VARIABLE_NAMES: &str = "name, url, address, host, port, path, scheme, kind, namespace, object, \
    label.NAME and annotation.NAME";

/// The kind of monitor field that a string appears in, which determines how values are escaped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldContext {
    /// The monitor's name or a label, neither of which is parsed.
    Plain,
    Url,
    /// Any other field, such as an assertion, a JSON body or a header.
    Other,
}

enum Variable<'a> {
    Name,
    Endpoint(fn(&Endpoint) -> String),
    Object(fn(&Object) -> &str),
    Label(&'a str),
    Annotation(&'a str),
}

struct Placeholder<'a> {
    name: &'a str,
    variable: Variable<'a>,
    default: Option<&'a str>,
}

/// Validates all placeholders in `text`.
pub(super) fn validate(mut text: &str) -> Result<(), String> {
    while let Some((_, _, rest)) = next_placeholder(text)? {
        text = rest;
    }
    Ok(())
}

/// Returns the text that the template itself contributes, including defaults. Other placeholders
/// become secret references, so that they aren't mistaken for credentials.
pub(super) fn literal_text(mut text: &str) -> String {
    let mut output = String::new();
    while let Ok(Some((before, placeholder, after))) = next_placeholder(text) {
        let default = placeholder.default.filter(|default| !default.is_empty());
        output.extend([before, default.unwrap_or("{{secret.TARGET}}")]);
        text = after;
    }
    output + text
}

pub(super) fn expand(text: &str, context: FieldContext, target: &Target) -> Result<String, String> {
    let mut output = String::new();
    let mut rest = text;
    while let Some((before, placeholder, after)) = next_placeholder(rest)? {
        let is_entire_string = rest.len() == text.len() && before.is_empty() && after.is_empty();
        output.push_str(before);
        let name = placeholder.name;
        let value = match (placeholder.value(target)?, placeholder.default) {
            (Some(value), _)
                if context == FieldContext::Url
                    && placeholder.is_free_text()
                    && !is_entire_string =>
            {
                encode_query_value(&value)
            }
            (Some(value), _) if could_inject_syntax(&output, &value, context) => {
                return Err(format!(
                    "`target.{name}` contains a character that is not allowed in this field"
                ));
            }
            (Some(value), _) => value,
            (None, Some(default)) => default.to_owned(),
            (None, None) => return Err(format!("the target has no value for `target.{name}`")),
        };
        output.push_str(&value);
        rest = after;
    }
    Ok(output + rest)
}

/// Returns `true` if inserting `value` could form a secret reference or break out of a quoted
/// string.
fn could_inject_syntax(preceding_text: &str, value: &str, context: FieldContext) -> bool {
    let could_form_delimiter =
        value.ends_with('{') || (preceding_text.ends_with('{') && value.starts_with('{'));
    let breaks_quoting = |c: char| matches!(c, '"' | '\'' | '\\') || c.is_control();
    could_form_delimiter
        || value.contains(OPEN_DELIMITER)
        || (context == FieldContext::Other && value.contains(breaks_quoting))
}

/// Splits `text` around its first target placeholder. Flow and secret placeholders are treated as
/// literal text.
fn next_placeholder(text: &str) -> Result<Option<(&str, Placeholder<'_>, &str)>, String> {
    let placeholder_start = text.match_indices('{').find_map(|(index, _)| {
        Some((
            index,
            text[index..].strip_prefix(OPEN_DELIMITER)?.trim_start().strip_prefix("target.")?,
        ))
    });
    let Some((start, rest)) = placeholder_start else { return Ok(None) };

    let (inner, after) =
        rest.split_once(CLOSE_DELIMITER).ok_or("`{{target.` is missing its closing `}}`")?;
    let (name, default) = match inner.split_once('|') {
        Some((name, default)) => (name.trim(), Some(default.trim())),
        None => (inner.trim(), None),
    };
    let variable = parse_variable(name).ok_or_else(|| {
        format!("`target.{name}` does not exist. The available variables are {VARIABLE_NAMES}")
    })?;
    Ok(Some((&text[..start], Placeholder { name, variable, default }, after)))
}

fn parse_variable(name: &str) -> Option<Variable<'_>> {
    Some(match name {
        "name" => Variable::Name,
        "url" => Variable::Endpoint(|endpoint| endpoint.url.to_string()),
        "address" => Variable::Endpoint(Endpoint::address),
        "host" => Variable::Endpoint(Endpoint::host_name),
        "port" => Variable::Endpoint(|endpoint| endpoint.port.to_string()),
        "path" => Variable::Endpoint(|endpoint| endpoint.path().to_owned()),
        "scheme" => Variable::Endpoint(|endpoint| endpoint.scheme.as_str().to_owned()),
        "kind" => Variable::Object(|object| object.kind),
        "namespace" => Variable::Object(|object| &object.namespace),
        "object" => Variable::Object(|object| &object.name),
        _ => match name.split_once('.')? {
            ("label" | "labels", key) => Variable::Label(key),
            ("annotation" | "annotations", key) => Variable::Annotation(key),
            _ => return None,
        },
    })
}

impl Placeholder<'_> {
    fn is_free_text(&self) -> bool {
        matches!(self.variable, Variable::Label(_) | Variable::Annotation(_))
    }

    fn value(&self, target: &Target) -> Result<Option<String>, String> {
        let object = target.object.as_ref();
        let value = match self.variable {
            Variable::Name => Some(target.name.clone()),
            Variable::Endpoint(getter) => Some(getter(target.endpoint.as_ref()?)),
            Variable::Object(getter) => object.map(|object| getter(object).to_owned()),
            Variable::Label(key) => target.labels.get(key).cloned(),
            Variable::Annotation(key) => {
                object.and_then(|object| object.annotations.get(key).cloned())
            }
        };
        Ok(value.filter(|value| !value.is_empty()))
    }
}
