//! Converts Gatus conditions on the response body or status to CEL expressions.
//!
//! Gatus compares values as strings for `==` and `!=`, and as integers for the other operators. A
//! missing or null value is not equal to anything.

use super::pattern::{call_argument, glob_to_regex, parse_choices};
use crate::draft::has_variable;
use serde_json::json;

/// Maximum length of a JSON path. A longer path would not fit in an assertion.
const MAX_PATH_BYTES: usize = 1_024;

/// The left-hand side of a condition, translated to CEL.
struct Operand {
    expression: String,
    value_type: ValueType,
    /// CEL conditions that must all hold for the value to exist.
    guards: Vec<String>,
}

#[derive(Clone, Copy, PartialEq)]
enum ValueType {
    Text,
    Number,
    Json,
}

pub(super) fn to_cel(left: &str, operator: &str, right: &str) -> Option<String> {
    if let Some(inner) = call_argument("has", left) {
        return presence_expression(&Operand::parse(inner)?, expected_bool(operator, right)?);
    }
    let operand = Operand::parse(left)?;
    if !matches!(operator, "==" | "!=") {
        return ordering_expression(&operand, operator, right);
    }
    let comparison = equality_expression(&operand, right)?;
    Some(match (operator, operand.guards.join(" && ")) {
        ("==", _) => comparison,
        (_, guards) if guards.is_empty() && call_argument("pat", right).is_some() => {
            format!("!{comparison}")
        }
        (_, guards) if guards.is_empty() => format!("!({comparison})"),
        (_, guards) => format!("!({guards} && {comparison})"),
    })
}

/// Returns the CEL expression for a placeholder such as `[BODY].id`.
pub(super) fn placeholder_to_cel(text: &str) -> Option<String> {
    Operand::parse(text).map(|operand| operand.expression)
}

/// For a comparison with `true` or `false`, returns the left-hand value that satisfies it.
pub(super) fn expected_bool(operator: &str, right: &str) -> Option<bool> {
    let value: bool = right.parse().ok()?;
    matches!(operator, "==" | "!=").then_some(value == (operator == "=="))
}

impl Operand {
    fn parse(text: &str) -> Option<Self> {
        let operand_without_guards = |value: &str, value_type| {
            Some(Self { expression: value.to_owned(), value_type, guards: vec![] })
        };
        match (text, call_argument("len", text)) {
            ("[STATUS]", _) => operand_without_guards("response.status", ValueType::Number),
            ("[BODY]", _) => operand_without_guards("response.body.trim()", ValueType::Text),
            (_, Some(inner)) => {
                let Self { expression, guards, .. } = Self::from_json_path(inner)?;
                Some(Self {
                    expression: format!("size({expression})"),
                    value_type: ValueType::Number,
                    guards,
                })
            }
            _ => Self::from_json_path(text),
        }
    }

    /// Parses a JSON path such as `[BODY].items[0].id`.
    fn from_json_path(text: &str) -> Option<Self> {
        let is_path_char = |c: char| c.is_ascii_alphanumeric() || "._-[]".contains(c);
        let path = text.strip_prefix("[BODY]").filter(|path| path.starts_with(['.', '[']))?;
        // Limit the path length, because the existence check generated for each segment repeats all
        // preceding segments.
        let mut rest = Some(path)
            .filter(|path| path.len() <= MAX_PATH_BYTES && path.chars().all(is_path_char))?;

        let mut expression = "response.json()".to_owned();
        let mut guards = Vec::new();
        while !rest.is_empty() {
            let segment;
            (segment, rest) =
                rest.split_at(rest[1..].find(['.', '[']).map_or(rest.len(), |offset| offset + 1));
            let (guard, accessor) = match segment.strip_prefix('[') {
                Some(index) => (
                    format!("size({expression}) > {}", index.strip_suffix(']')?),
                    segment.to_owned(),
                ),
                None if segment.contains('-')
                    || segment[1..].starts_with(|c: char| c.is_ascii_digit()) =>
                {
                    let key = json!(segment[1..]);
                    (format!("{key} in {expression}"), format!("[{key}]"))
                }
                None => (format!("has({expression}{segment})"), segment.to_owned()),
            };
            guards.push(guard);
            expression.push_str(&accessor);
            guards.push(format!("{expression} != null"));
        }
        Some(Self { expression, value_type: ValueType::Json, guards })
    }

    fn string_expression(&self) -> String {
        if self.value_type == ValueType::Text {
            self.expression.clone()
        } else {
            format!("string({})", self.expression)
        }
    }
}

fn presence_expression(operand: &Operand, must_exist: bool) -> Option<String> {
    let condition = match operand.value_type {
        ValueType::Json => operand.guards.join(" && "),
        ValueType::Text => format!("{} != \"\"", operand.expression),
        ValueType::Number => return None,
    };
    Some(if must_exist { condition } else { format!("!({condition})") })
}

fn ordering_expression(operand: &Operand, operator: &str, right: &str) -> Option<String> {
    let limit = if has_variable(right) {
        format!("int(double({}))", json!(right))
    } else {
        (right.parse().ok().filter(|limit: &f64| limit.is_finite())? as i64).to_string()
    };
    Some(match operand.value_type {
        ValueType::Number => format!("{} {operator} {limit}", operand.expression),
        ValueType::Text | ValueType::Json => {
            format!("int(double({})) {operator} {limit}", operand.expression)
        }
    })
}

fn equality_expression(operand: &Operand, right: &str) -> Option<String> {
    if let Some(pattern) = call_argument("pat", right) {
        return Some(format!(
            "{}.matches({})",
            operand.string_expression(),
            json!(glob_to_regex(pattern)?)
        ));
    }
    let (value, value_type) = if has_variable(right) {
        (operand.string_expression(), ValueType::Text)
    } else {
        (operand.expression.clone(), operand.value_type)
    };
    let literal_sets =
        parse_choices(right).into_iter().map(|choice| matching_literals(choice, value_type));
    Some(match literal_sets.collect::<Option<Vec<_>>>()?.concat().as_slice() {
        [literal] => format!("{value} == {literal}"),
        alternatives => format!("{value} in [{}]", alternatives.join(", ")),
    })
}

/// Returns the CEL literals of the given type that Gatus would format as `text`.
fn matching_literals(text: &str, value_type: ValueType) -> Option<Vec<String>> {
    let quoted = json!(text).to_string();
    let is_number =
        text.parse().is_ok_and(|number: f64| number.is_finite() && number.to_string() == text)
            || text.parse().is_ok_and(|number: i64| number.to_string() == text);
    match value_type {
        ValueType::Text => Some(vec![quoted]),
        ValueType::Number => is_number.then(|| vec![text.to_owned()]),
        ValueType::Json if is_number || ["true", "false", "[]", "{}"].contains(&text) => {
            Some(vec![text.to_owned(), quoted])
        }
        ValueType::Json => (!text.starts_with(['[', '{'])).then(|| vec![quoted]),
    }
}
