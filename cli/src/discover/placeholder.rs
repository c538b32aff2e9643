//! Expands `{{target.…}}` placeholders in a template string. Discovered values are escaped or
//! rejected so that they can't inject syntax.

use super::endpoint::Endpoint;
use super::target::{Object, Target};
use crate::session::in_query;

const OPENING: &str = "{{";
const CLOSING: &str = "}}";
const VARIABLES: &str = "name, url, address, host, port, path, scheme, kind, namespace, object, \
    label.NAME and annotation.NAME";

/// The kind of monitor field that a string appears in, which determines how values are escaped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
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
pub(super) fn check(mut text: &str) -> Result<(), String> {
    while let Some((_, _, rest)) = next(text)? {
        text = rest;
    }
    Ok(())
}

pub(super) fn fill(text: &str, place: Place, target: &Target) -> Result<String, String> {
    let (mut done, mut rest) = (String::new(), text);
    while let Some((before, placeholder, after)) = next(rest)? {
        let is_whole = rest.len() == text.len() && before.is_empty() && after.is_empty();
        done.push_str(before);
        let name = placeholder.name;
        let value = match (placeholder.value(target)?, placeholder.default) {
            (Some(value), _) if place == Place::Url && placeholder.is_free_text() && !is_whole => {
                in_query(&value)
            }
            (Some(value), _) if is_syntax(&done, &value, place) => {
                return Err(format!("`target.{name}` has a character that is not allowed there"));
            }
            (Some(value), _) => value,
            (None, Some(default)) => default.to_owned(),
            (None, None) => return Err(format!("it has no value for `target.{name}`")),
        };
        done.push_str(&value);
        rest = after;
    }
    Ok(done + rest)
}

/// Returns `true` if inserting `value` could form a secret reference or break out of a quoted
/// string.
fn is_syntax(before: &str, value: &str, place: Place) -> bool {
    let joins = value.ends_with('{') || (before.ends_with('{') && value.starts_with('{'));
    let ends_text = |c: char| matches!(c, '"' | '\'' | '\\') || c.is_control();
    joins || value.contains(OPENING) || (place == Place::Other && value.contains(ends_text))
}

/// Splits `text` around its first target placeholder. Flow and secret placeholders are treated as
/// literal text.
fn next(text: &str) -> Result<Option<(&str, Placeholder<'_>, &str)>, String> {
    let found = text.match_indices('{').find_map(|(at, _)| {
        Some((at, text[at..].strip_prefix(OPENING)?.trim_start().strip_prefix("target.")?))
    });
    let Some((at, rest)) = found else { return Ok(None) };

    let (inner, after) = rest.split_once(CLOSING).ok_or("`{{target.` has no `}}` after it")?;
    let (name, default) = match inner.split_once('|') {
        Some((name, default)) => (name.trim(), Some(default.trim())),
        None => (inner.trim(), None),
    };
    let variable = variable(name)
        .ok_or_else(|| format!("`target.{name}` does not exist; a target has {VARIABLES}"))?;
    Ok(Some((&text[..at], Placeholder { name, variable, default }, after)))
}

fn variable(name: &str) -> Option<Variable<'_>> {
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
            Variable::Endpoint(part) => Some(part(target.endpoint.as_ref()?)),
            Variable::Object(part) => object.map(|object| part(object).to_owned()),
            Variable::Label(key) => target.labels.get(key).cloned(),
            Variable::Annotation(key) => object.and_then(|one| one.annotations.get(key).cloned()),
        };
        Ok(value.filter(|value| !value.is_empty()))
    }
}
