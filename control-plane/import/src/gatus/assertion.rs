//! Converts Gatus conditions on the response body or status to CEL expressions.
//!
//! Gatus compares values as strings for `==` and `!=`, and as integers for the other operators. A
//! missing or null value is not equal to anything.

use super::pattern::{argument, choices, regex};
use crate::draft::has_variable;
use serde_json::json;

/// Maximum length of a JSON path. A longer path would not fit in an assertion.
const PATH_BYTES: usize = 1_024;

/// The left-hand side of a condition, translated to CEL.
struct Operand {
    value: String,
    sort: Sort,
    /// CEL conditions that must all hold for the value to exist.
    guards: Vec<String>,
}

#[derive(Clone, Copy, PartialEq)]
enum Sort {
    Text,
    Number,
    Json,
}

pub(super) fn of(left: &str, sign: &str, right: &str) -> Option<String> {
    if let Some(inner) = argument("has", left) {
        return presence(&Operand::new(inner)?, truth(sign, right)?);
    }
    let operand = Operand::new(left)?;
    if !matches!(sign, "==" | "!=") {
        return order(&operand, sign, right);
    }
    let test = equality(&operand, right)?;
    Some(match (sign, operand.guards.join(" && ")) {
        ("==", _) => test,
        (_, guards) if guards.is_empty() && argument("pat", right).is_some() => format!("!{test}"),
        (_, guards) if guards.is_empty() => format!("!({test})"),
        (_, guards) => format!("!({guards} && {test})"),
    })
}

/// Returns the CEL expression for a placeholder such as `[BODY].id`.
pub(super) fn value(text: &str) -> Option<String> {
    Operand::new(text).map(|operand| operand.value)
}

/// For a comparison with `true` or `false`, returns the left-hand value that satisfies it.
pub(super) fn truth(sign: &str, right: &str) -> Option<bool> {
    let value: bool = right.parse().ok()?;
    matches!(sign, "==" | "!=").then_some(value == (sign == "=="))
}

impl Operand {
    fn new(text: &str) -> Option<Self> {
        let plain =
            |value: &str, sort| Some(Self { value: value.to_owned(), sort, guards: vec![] });
        match (text, argument("len", text)) {
            ("[STATUS]", _) => plain("response.status", Sort::Number),
            ("[BODY]", _) => plain("response.body.trim()", Sort::Text),
            (_, Some(inner)) => {
                let Self { value, guards, .. } = Self::in_json(inner)?;
                Some(Self { value: format!("size({value})"), sort: Sort::Number, guards })
            }
            _ => Self::in_json(text),
        }
    }

    /// Parses a JSON path such as `[BODY].items[0].id`.
    fn in_json(text: &str) -> Option<Self> {
        let fits = |c: char| c.is_ascii_alphanumeric() || "._-[]".contains(c);
        let path = text.strip_prefix("[BODY]").filter(|path| path.starts_with(['.', '[']))?;
        // Limit the path length, because each segment's guards repeat all preceding segments.
        let mut rest = Some(path).filter(|it| it.len() <= PATH_BYTES && it.chars().all(fits))?;

        let (mut value, mut guards) = ("response.json()".to_owned(), Vec::new());
        while !rest.is_empty() {
            let step;
            (step, rest) =
                rest.split_at(rest[1..].find(['.', '[']).map_or(rest.len(), |at| at + 1));
            let (guard, access) = match step.strip_prefix('[') {
                Some(index) => {
                    (format!("size({value}) > {}", index.strip_suffix(']')?), step.to_owned())
                }
                None if step.contains('-')
                    || step[1..].starts_with(|c: char| c.is_ascii_digit()) =>
                {
                    let key = json!(step[1..]);
                    (format!("{key} in {value}"), format!("[{key}]"))
                }
                None => (format!("has({value}{step})"), step.to_owned()),
            };
            guards.push(guard);
            value.push_str(&access);
            guards.push(format!("{value} != null"));
        }
        Some(Self { value, sort: Sort::Json, guards })
    }

    fn text(&self) -> String {
        if self.sort == Sort::Text { self.value.clone() } else { format!("string({})", self.value) }
    }
}

fn presence(operand: &Operand, is_wanted: bool) -> Option<String> {
    let test = match operand.sort {
        Sort::Json => operand.guards.join(" && "),
        Sort::Text => format!("{} != \"\"", operand.value),
        Sort::Number => return None,
    };
    Some(if is_wanted { test } else { format!("!({test})") })
}

fn order(operand: &Operand, sign: &str, right: &str) -> Option<String> {
    let limit = match has_variable(right) {
        true => format!("int(double({}))", json!(right)),
        false => (right.parse().ok().filter(|limit: &f64| limit.is_finite())? as i64).to_string(),
    };
    Some(match operand.sort {
        Sort::Number => format!("{} {sign} {limit}", operand.value),
        Sort::Text | Sort::Json => format!("int(double({})) {sign} {limit}", operand.value),
    })
}

fn equality(operand: &Operand, right: &str) -> Option<String> {
    if let Some(pattern) = argument("pat", right) {
        return Some(format!("{}.matches({})", operand.text(), json!(regex(pattern)?)));
    }
    let (value, sort) = match has_variable(right) {
        true => (operand.text(), Sort::Text),
        false => (operand.value.clone(), operand.sort),
    };
    let each = choices(right).into_iter().map(|one| literals(one, sort));
    Some(match each.collect::<Option<Vec<_>>>()?.concat().as_slice() {
        [one] => format!("{value} == {one}"),
        many => format!("{value} in [{}]", many.join(", ")),
    })
}

/// Returns the CEL literals of the given type that Gatus would format as `text`.
fn literals(text: &str, sort: Sort) -> Option<Vec<String>> {
    let quoted = json!(text).to_string();
    let is_number = text.parse().is_ok_and(|it: f64| it.is_finite() && it.to_string() == text)
        || text.parse().is_ok_and(|it: i64| it.to_string() == text);
    match sort {
        Sort::Text => Some(vec![quoted]),
        Sort::Number => is_number.then(|| vec![text.to_owned()]),
        Sort::Json if is_number || ["true", "false", "[]", "{}"].contains(&text) => {
            Some(vec![text.to_owned(), quoted])
        }
        Sort::Json => (!text.starts_with(['[', '{'])).then(|| vec![quoted]),
    }
}
