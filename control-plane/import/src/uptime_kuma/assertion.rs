//! Converts Uptime Kuma's JSON queries and conditions to CEL expressions.

use super::entry::Entry;
use crate::loose;
use hyperverge_protocol::monitor::RecordType;
use serde::Deserialize;
use serde_json::json;

/// A single comparison or a group of nested conditions.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Condition {
    and_or: String,
    operator: String,
    value: String,
    children: Vec<Self>,
}

/// Converts a JSON query to CEL. Returns `None` unless the query is a simple path, such as
/// `$.items[0].state`.
pub(super) fn json_query(entry: &Entry) -> Option<String> {
    let path = entry.json_path.trim();
    let path = path.strip_prefix('$').filter(|rest| !rest.starts_with(char::is_alphabetic));
    let path = path.unwrap_or(entry.json_path.trim()).trim_start_matches('.');

    let mut value = "response.json()".to_owned();
    for step in path.split('.').filter(|_| !path.is_empty()) {
        let (key, indexes) = step.split_at(step.find('[').unwrap_or(step.len()));
        let is_key = key.chars().all(|c| c.is_alphanumeric() || c == '_');
        let is_index = indexes.chars().all(|c| c.is_ascii_digit() || "[]".contains(c));
        if !is_key || !is_index || step.is_empty() {
            return None;
        }
        if !key.is_empty() {
            value += &format!("[{}]", json!(key));
        }
        value += indexes;
    }

    let expected = &entry.expected_value;
    match entry.json_path_operator.as_deref().unwrap_or("==") {
        "==" => Some(format!("string({value}) == {}", json!(expected))),
        "!=" => Some(format!("{value} != null && string({value}) != {}", json!(expected))),
        "contains" => Some(format!("string({value}).contains({})", json!(expected))),
        sign @ ("<" | "<=" | ">" | ">=") => {
            let limit = expected.trim().parse().ok().filter(|limit: &f64| limit.is_finite())?;
            Some(format!("double({value}) {sign} {limit}"))
        }
        _ => None,
    }
}

/// Returns an expression that requires at least one DNS record to satisfy the monitor's conditions.
pub(super) fn dns_conditions(entry: &Entry) -> Option<String> {
    let test = group(&loose::plain::<Vec<Condition>>(&entry.conditions)?)?;
    match entry.dns_resolve_type {
        RecordType::A | RecordType::Aaaa => Some(format!("dns.answers.exists(record, {test})")),
        RecordType::Txt => {
            Some(format!("dns.text_parts.exists(parts, parts.exists(record, {test}))"))
        }
        _ => None,
    }
}

/// Joins conditions from left to right, because Uptime Kuma gives `and` and `or` equal precedence.
fn group(conditions: &[Condition]) -> Option<String> {
    let (first, others) = conditions.split_first()?;
    others.iter().try_fold(first.test()?, |left, next| {
        let sign = if next.and_or == "or" { "||" } else { "&&" };
        Some(format!("({left} {sign} {})", next.test()?))
    })
}

impl Condition {
    fn test(&self) -> Option<String> {
        if !self.children.is_empty() {
            return group(&self.children);
        }

        let value = json!(self.value);
        let positive = self.operator.strip_prefix("not_");
        let test = match positive.unwrap_or(&self.operator) {
            "equals" => format!("record == {value}"),
            "contains" => format!("record.contains({value})"),
            "starts_with" => format!("record.startsWith({value})"),
            "ends_with" => format!("record.endsWith({value})"),
            _ => return None,
        };
        Some(if positive.is_some() { format!("!({test})") } else { test })
    }
}
