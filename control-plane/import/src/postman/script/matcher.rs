//! Translates Chai matchers, such as `eql` and `include`, to CEL assertions.

use super::expectation::Test;
use super::term::{BODY, JSON, STATUS, Term, field};
use serde_json::Value;

/// Builds a test that compares `subject` with `expected`. `operator` must be valid in both
/// JavaScript and CEL.
pub(super) fn compared(subject: &str, mark: &str, other: &Term, is_denied: bool) -> Test {
    let number = match other {
        Term::Literal(value) if subject == STATUS => value.as_f64(),
        _ => None,
    };
    let Some(number) = number else {
        return match (mark, is_denied) {
            ("!=", false) => equality(subject, format!("{subject} == {}", other.source()), true),
            ("==", _) => equality(subject, format!("{subject} == {}", other.source()), is_denied),
            _ => Test::assertion(is_denied, format!("{subject} {mark} {}", other.source())),
        };
    };

    Test::status(is_denied, |status| match f64::from(status).total_cmp(&number) {
        std::cmp::Ordering::Less => matches!(mark, "<" | "<=" | "!="),
        std::cmp::Ordering::Equal => matches!(mark, "==" | "<=" | ">="),
        std::cmp::Ordering::Greater => matches!(mark, ">" | ">=" | "!="),
    })
}

/// Builds an equality test. A negated test also passes if the field is missing, as it would in
/// JavaScript.
fn equality(subject: &str, source: String, is_denied: bool) -> Test {
    let is_field = [JSON, "response.headers"]
        .iter()
        .any(|it| subject.len() > it.len() && subject.starts_with(it));
    if is_denied
        && is_field
        && let Some(exists) = presence(subject)
    {
        Test::Assertion(format!("!({exists} && {source})"))
    } else {
        Test::assertion(is_denied, source)
    }
}

pub(super) fn matched(
    subject: &str,
    word: &str,
    arguments: &[Term],
    is_denied: bool,
) -> Option<Test> {
    let mark = match word {
        "eql" | "eqls" | "equal" | "equals" | "eq" => Some("=="),
        "below" | "lessThan" | "lt" => Some("<"),
        "above" | "greaterThan" | "gt" => Some(">"),
        "most" | "lte" => Some("<="),
        "least" | "gte" => Some(">="),
        _ => None,
    };
    if let Some(mark) = mark {
        return Some(compared(subject, mark, arguments.first()?, is_denied));
    }

    let source = match (word, arguments) {
        ("oneOf", [Term::Literal(Value::Array(all))]) if subject == STATUS => {
            return Some(Test::status(is_denied, |status| all.contains(&status.into())));
        }
        ("within", [Term::Literal(low), Term::Literal(high)]) if subject == STATUS => {
            let range = low.as_u64()?..=high.as_u64()?;
            return Some(Test::status(is_denied, |status| range.contains(&status.into())));
        }
        ("oneOf", [all]) => {
            return Some(equality(subject, format!("{subject} in {}", all.source()), is_denied));
        }
        ("include" | "includes" | "contain" | "contains", [Term::Read(part)]) if part == STATUS => {
            return matched(STATUS, "oneOf", &[Term::Literal(subject.parse().ok()?)], is_denied);
        }
        ("property", [Term::Literal(key), size]) if key == "length" => {
            format!("size({subject}) == {}", size.source())
        }
        ("within", [low, high]) => {
            format!("({subject} >= {} && {subject} <= {})", low.source(), high.source())
        }
        ("true" | "false" | "null", []) => {
            return Some(equality(subject, format!("{subject} == {word}"), is_denied));
        }
        ("ok", []) if !is_denied => format!("!({subject} in [null, false, 0, \"\"])"),
        ("exist", []) if !is_denied => format!("{subject} != null"),
        ("exist", []) => {
            return Some(Test::Assertion(format!(
                "(!{} || {subject} == null)",
                presence(subject)?
            )));
        }
        ("undefined", []) => return Some(Test::assertion(!is_denied, presence(subject)?)),
        ("empty", []) => format!("size({subject}) == 0"),
        ("length" | "lengthOf", [size]) => format!("size({subject}) == {}", size.source()),
        ("property", [key]) => format!("{} in {subject}", key.source()),
        ("property", [Term::Literal(key), value]) if !is_denied => {
            format!("{} == {}", field(subject, key), value.source())
        }
        ("match", [pattern]) => format!("{subject}.matches({})", pattern.source()),
        ("a" | "an", [Term::Literal(Value::String(sort))]) if !is_denied => of_sort(subject, sort)?,
        ("include" | "includes" | "contain" | "contains" | "string", [part]) => {
            return included(subject, part, is_denied);
        }
        _ => return None,
    };
    Some(Test::assertion(is_denied, source))
}

/// Returns a CEL expression that tests whether the last field, header or index in `subject` exists.
fn presence(subject: &str) -> Option<String> {
    match subject.strip_suffix(']').and_then(|it| it.rsplit_once('[')) {
        Some((of, key)) if key.starts_with('"') => Some(format!("({key} in {of})")),
        Some((of, index)) => Some(format!("(size({of}) > {})", index.parse::<u32>().ok()?)),
        None => Some(format!("has({subject})")),
    }
}

/// Returns an expression that tests the type of `subject`.
///
/// Assertions have no type operator, so each expression is chosen to be false or an error for all
/// other types.
fn of_sort(subject: &str, sort: &str) -> Option<String> {
    Some(match sort.to_lowercase().as_str() {
        "string" => format!("string({subject}) == {subject}"),
        "number" => format!("double({subject}) == {subject}"),
        "boolean" => format!("{subject} in [true, false]"),
        "array" => format!("{subject}.map(item, item) == {subject}"),
        "object" => format!("{subject}.map(key, key) != {subject}"),
        "null" => format!("{subject} == null"),
        _ => return None,
    })
}

/// Builds a containment test for a subject that may be a string or a list.
///
/// Both forms are joined with `||`, which ignores the error from the form that doesn't apply.
fn included(subject: &str, part: &Term, is_denied: bool) -> Option<Test> {
    let (not, text) = (if is_denied { "!" } else { "" }, part.source());
    let (in_text, in_list) =
        (format!("{not}{subject}.contains({text})"), format!("{not}({text} in {subject})"));
    Some(Test::Assertion(match part {
        Term::Literal(Value::Object(_) | Value::Array(_)) => return None,
        _ if subject == BODY || subject.starts_with("response.headers") => in_text,
        Term::Literal(Value::String(_)) | Term::Read(_) => format!("({in_text} || {in_list})"),
        Term::Literal(_) => in_list,
    }))
}
