//! Redacts messages from older agents, using their known wording to locate data received from the
//! target.

use crate::redaction::{AssertionValue, ELLIPSIS, redact_prose, redact_value};

/// Separates a failed assertion from the values that it read.
const VALUES: &str = "` is false: ";
/// The text that precedes each string value in a failed assertion's message.
const TEXT: &str = " is \"";

/// Returns the message with its credentials masked, or `None` if it contains none.
pub fn redact_message(message: &str) -> Option<String> {
    let shown = replace_values(message, redact_value).unwrap_or_else(|| {
        // Redact only the server's reply, which follows the address and the agent's explanation.
        let start = [": ", " ("].iter().filter_map(|lead| message.find(lead)).min();
        let (own, words) = message.split_at(start.unwrap_or(message.len()));
        format!("{own}{}", redact_prose(words))
    });
    (shown != message).then_some(shown)
}

/// Replaces the string values in a failed assertion's message. Returns `None` for other messages.
pub fn replace_values(
    message: &str,
    with: impl Fn(AssertionValue<'_>) -> String,
) -> Option<String> {
    let (expression, values) = message.split_once(VALUES)?;
    let mut parts = values.split(TEXT);
    let mut before = parts.next()?;
    let mut shown = format!("{expression}{VALUES}{before}");
    for part in parts {
        let cut = part.find(&format!("{ELLIPSIS}\"")).map(|at| at + ELLIPSIS.len());
        let end = cut.or_else(|| part.find("\", ")).or_else(|| part.rfind('"'));
        let (text, rest) = part.split_at(end.unwrap_or(part.len()));
        let path = before.rsplit(", ").next().unwrap_or(before);
        let value = AssertionValue { path, text, is_cut: cut.is_some() || end.is_none() };
        shown.extend([TEXT, &with(value), rest]);
        before = rest;
    }
    Some(shown)
}
