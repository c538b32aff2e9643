//! Formats assertion failure messages, which show the expression and the values it read.

use super::error::Error;
use super::evaluate::evaluate;
use super::fact::Facts;
use super::node::Node;
use super::times::duration_text;
use super::value::{Map, Value};
use crate::date::rfc3339;
use crate::failure::FailureMessage;
use crate::redaction::excerpt;

/// Maximum number of characters of an expression to include in a message.
const SOURCE_CHARS: usize = 200;
/// Maximum number of characters of a value to include in a message.
const VALUE_CHARS: usize = 60;
/// Maximum number of values to include in a message.
const VALUES: usize = 4;

/// Formats the message for an assertion that evaluated to false, for example:
///
/// > `response.json().status == "ok"` is false: response.json().status is "degraded"
pub(super) fn is_false(source: &str, root: &Node, facts: &Facts<'_>) -> FailureMessage {
    let mut message =
        FailureMessage::assertion(format!("`{}` is false", excerpt(source, SOURCE_CHARS)));
    let mut named = Vec::new();
    paths(root, &mut named);

    let mut before = ": ";
    for (path, node) in named.into_iter().take(VALUES) {
        let label = format!("{before}{path} is ");
        message = match evaluate(node, facts) {
            Ok(Value::Text(text)) if node.fixed_path().is_none_or(|fact| fact.is_shown()) => {
                let value = excerpt(text.as_str(), VALUE_CHARS);
                message.append(&label).append("\"").append_value(&path, &value).append("\"")
            }
            Ok(value) => message.append(&label).append(&describe(&value)),
            Err(Error::TooCostly(_)) => break,
            Err(_) => message.append(&label).append("not there"),
        };
        before = ", ";
    }
    message
}

/// Formats the message for an expression that could not be evaluated, for example:
///
/// > `response.json().status == "ok"` has no value: response.json().status is not there
pub(super) fn has_no_value(source: &str, error: &Error) -> FailureMessage {
    let error = error.to_string();
    FailureMessage::trusted(format!("`{}` has no value: ", excerpt(source, SOURCE_CHARS)))
        .append(&excerpt(&error, SOURCE_CHARS))
}

/// Collects the distinct fact paths in `node` that have no computed indices. Only complete paths
/// are included, not their prefixes.
fn paths<'n>(node: &'n Node, found: &mut Vec<(String, &'n Node)>) {
    if node.fixed_path().is_some() {
        let path = node.path();
        if !found.iter().any(|(other, _)| *other == path) {
            found.push((path, node));
        }
        return;
    }
    for child in node.children() {
        paths(child, found);
    }
}

fn describe(value: &Value<'_>) -> String {
    match value {
        Value::Null => "null".to_owned(),
        Value::Bool(value) => value.to_string(),
        Value::Int(value) => value.to_string(),
        Value::Uint(value) => value.to_string(),
        Value::Double(value) => format!("{}", (value * 1e6).round() / 1e6),
        Value::Time(ms) => rfc3339(*ms),
        Value::Duration(ms) => duration_text(*ms),
        Value::Text(text) => format!("a text of {} bytes", text.as_str().len()),
        Value::List(list) => format!("a list of {}", list.len()),
        Value::Map(Map::Headers(headers)) => format!("{} headers", headers.len()),
        Value::Map(map) => format!("an object of {} fields", map.len()),
    }
}
