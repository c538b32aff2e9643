//! Formats assertion failure messages, which show the expression and the values it read.

use super::error::Error;
use super::evaluate::evaluate;
use super::fact::Facts;
use super::node::Node;
use super::times::format_duration;
use super::value::{Map, Value};
use crate::date::rfc3339;
use crate::failure::FailureMessage;
use crate::redaction::{excerpt, is_status_word};

/// Maximum number of characters of an expression to include in a message.
const MAX_SOURCE_CHARS: usize = 200;
/// Maximum number of characters of a value to include in a message.
const MAX_VALUE_CHARS: usize = 60;
/// Maximum number of values to include in a message.
const MAX_VALUES: usize = 4;

/// Formats the message for an assertion that evaluated to false, for example:
///
/// > `response.json().status == "ok"` is false: response.json().status is "degraded"
pub(super) fn assertion_failed(source: &str, root: &Node, facts: &Facts<'_>) -> FailureMessage {
    let mut message =
        FailureMessage::assertion(format!("`{}` is false", excerpt(source, MAX_SOURCE_CHARS)));
    let mut static_paths = Vec::new();
    collect_static_paths(root, &mut static_paths);

    let mut separator = ": ";
    for (path, node) in static_paths.into_iter().take(MAX_VALUES) {
        let label = format!("{separator}{path} is ");
        message = match evaluate(node, facts) {
            Ok(Value::Text(text))
                if node.static_path_root().is_none_or(|fact| fact.is_displayable())
                    || is_status_word(text.as_str().trim()) =>
            {
                let value = excerpt(text.as_str(), MAX_VALUE_CHARS);
                message.append(&label).append("\"").append_value(&path, &value).append("\"")
            }
            Ok(value) => message.append(&label).append(&describe(&value)),
            Err(Error::BudgetExceeded(_)) => break,
            Err(_) => message.append(&label).append("missing"),
        };
        separator = ", ";
    }
    message
}

/// Formats the message for an expression that could not be evaluated, for example:
///
/// > `response.json().status == "ok"` could not be evaluated: response.json().status is missing
pub(super) fn evaluation_failed(source: &str, error: &Error) -> FailureMessage {
    let error = error.to_string();
    FailureMessage::trusted(format!(
        "`{}` could not be evaluated: ",
        excerpt(source, MAX_SOURCE_CHARS)
    ))
    .append(&excerpt(&error, MAX_SOURCE_CHARS))
}

/// Collects the distinct variable paths in `node`, such as `response.json().id`, that have no
/// computed indices. Only complete paths are included, not their prefixes.
fn collect_static_paths<'n>(node: &'n Node, paths: &mut Vec<(String, &'n Node)>) {
    if node.static_path_root().is_some() {
        let path = node.path();
        if !paths.iter().any(|(other, _)| *other == path) {
            paths.push((path, node));
        }
        return;
    }
    for child in node.children() {
        collect_static_paths(child, paths);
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
        Value::Duration(ms) => format_duration(*ms),
        Value::Text(text) => format!("a string of {} bytes", text.as_str().len()),
        Value::List(list) => format!("a list of length {}", list.len()),
        Value::Map(Map::Headers(headers)) => format!("{} headers", headers.len()),
        Value::Map(map) => format!("an object with {} fields", map.len()),
    }
}
