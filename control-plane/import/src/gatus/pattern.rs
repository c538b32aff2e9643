//! Parses the `pat(…)` and `any(…)` functions in Gatus conditions.

use crate::draft::has_variable;

/// Characters that have a special meaning in a regular expression or character class.
const REGEX_METACHARACTERS: &str = r"\.+*?()|[]{}^$&~-";

/// If `text` is a call to `function`, returns the text between the parentheses.
pub(super) fn call_argument<'a>(function: &str, text: &'a str) -> Option<&'a str> {
    text.strip_prefix(function)?.strip_prefix('(')?.strip_suffix(')')
}

/// Returns the arguments of `any(a, b)`, or `text` itself if it is a single value.
pub(super) fn parse_choices(text: &str) -> Vec<&str> {
    call_argument("any", text).map_or(vec![text], |list| list.split(',').map(str::trim).collect())
}

/// If the pattern is a plain substring match, `pat(*text*)`, returns the substring.
pub(super) fn substring_pattern(pattern: &str) -> Option<&str> {
    let text = call_argument("pat", pattern)?.strip_prefix('*')?.strip_suffix('*')?;
    (!text.is_empty() && !text.contains(['*', '?', '[', '\\'])).then_some(text)
}

/// Converts a glob pattern using `*`, `?` and `[a-z]` to a regular expression.
pub(super) fn glob_to_regex(pattern: &str) -> Option<String> {
    // Variables are unsupported, because their values would be substituted without regex escaping.
    if has_variable(pattern) {
        return None;
    }

    let pattern = pattern.replace("$${", "${");
    let mut regex = String::new();
    let mut chars = pattern.chars();
    let mut in_class = false;
    while let Some(c) = chars.next() {
        match (c, in_class) {
            ('*', false) => regex.push_str(".*"),
            ('?', false) => regex.push('.'),
            ('[', false) | (']', true) => {
                in_class = !in_class;
                regex.push(c);
            }
            ('^' | '-', true) => regex.push(c),
            _ => {
                let literal = if c == '\\' { chars.next()? } else { c };
                regex.extend(REGEX_METACHARACTERS.contains(literal).then_some('\\'));
                regex.push(literal);
            }
        }
    }
    Some(format!("(?s)^{regex}$"))
}
