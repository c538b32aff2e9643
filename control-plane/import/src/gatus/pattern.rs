//! The functions `pat(…)` and `any(…)` of Gatus.

use crate::draft::has_variable;

/// Characters with a meaning in a regular expression, or in one of its classes.
const SPECIAL: &str = r"\.+*?()|[]{}^$&~-";

/// The text between the brackets of a call of `function`.
pub(super) fn argument<'a>(function: &str, text: &'a str) -> Option<&'a str> {
    text.strip_prefix(function)?.strip_prefix('(')?.strip_suffix(')')
}

/// The values of `any(a, b)`, or the one value.
pub(super) fn choices(text: &str) -> Vec<&str> {
    argument("any", text).map_or(vec![text], |list| list.split(',').map(str::trim).collect())
}

/// The text of `pat(*text*)`, if it has no further wildcard.
pub(super) fn contained(pattern: &str) -> Option<&str> {
    let text = argument("pat", pattern)?.strip_prefix('*')?.strip_suffix('*')?;
    (!text.is_empty() && !text.contains(['*', '?', '[', '\\'])).then_some(text)
}

/// Converts a pattern with `*`, `?` and `[a-z]` to a regular expression.
pub(super) fn regex(pattern: &str) -> Option<String> {
    // The value of a variable would not be escaped.
    if has_variable(pattern) {
        return None;
    }
    let pattern = pattern.replace("$${", "${");
    let (mut regex, mut chars, mut is_class) = (String::new(), pattern.chars(), false);
    while let Some(c) = chars.next() {
        match (c, is_class) {
            ('*', false) => regex.push_str(".*"),
            ('?', false) => regex.push('.'),
            ('[', false) | (']', true) => {
                is_class = !is_class;
                regex.push(c);
            }
            ('^' | '-', true) => regex.push(c),
            _ => {
                let plain = if c == '\\' { chars.next()? } else { c };
                regex.extend(SPECIAL.contains(plain).then_some('\\'));
                regex.push(plain);
            }
        }
    }
    Some(format!("(?s)^{regex}$"))
}
