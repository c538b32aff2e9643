//! Adds the rejected value and the allowed range to errors about numbers and durations.

use super::node::Node;

/// Separates a rule from the value that violates it.
const VALUE_SEPARATOR: &str = ", not ";
/// The start of the rule for a number that doesn't fit its field's integer type.
const INTEGER_RULE_PREFIX: &str = "must be a whole number between 0 and ";
/// Terms that identify a rule about a quantity. Other fields may hold a numeric secret, such as a PIN.
const QUANTITY_TERMS: [&str; 5] = ["number", "duration", "percentage", "status code", "a day"];
const UNITS: [&str; 9] = ["", "%", "ms", "s", "m", "h", "d", "w", "y"];
/// A longer number is more likely to be a misplaced key than a quantity.
const MAX_QUANTITY_BYTES: usize = 12;

/// Appends `value` to `rule` if the rule expects a quantity, and `value` is one.
pub(super) fn append_value(rule: &mut String, value: &Node) {
    let text = match value {
        Node::Number(number) => number.to_string(),
        Node::Text(text) => text.trim().to_owned(),
        _ => return,
    };
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit() || "-.".contains(c));
    let is_quantity = unit != text && UNITS.contains(&unit) && text.len() <= MAX_QUANTITY_BYTES;
    let expects_quantity = QUANTITY_TERMS.iter().any(|term| rule.contains(term));
    if is_quantity && expects_quantity && !rule.contains(VALUE_SEPARATOR) {
        rule.extend([VALUE_SEPARATOR, &text]);
    }
}

/// Returns the largest value of the integer type whose range `rule` gives.
///
/// That value stands in for a number that doesn't fit the type, so that validation reports the
/// field's own range for [`narrow_range`].
pub(super) fn integer_max(rule: &str) -> Option<u64> {
    rule.strip_prefix(INTEGER_RULE_PREFIX)?.split(VALUE_SEPARATOR).next()?.parse().ok()
}

/// Replaces the range of an integer type in `rule` with the range in `validation_rule`.
pub(super) fn narrow_range(rule: &str, validation_rule: &str) -> Option<String> {
    let range =
        validation_rule.strip_suffix(&format!("{VALUE_SEPARATOR}{}", integer_max(rule)?))?;
    let value = rule.find(VALUE_SEPARATOR).map_or("", |start| &rule[start..]);
    Some(format!("{range}{value}"))
}
