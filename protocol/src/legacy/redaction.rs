//! Redacts check messages, using their known wording to locate data received from the target.
//!
//! This applies to stored results and buffered batches, and is the last step of an agent's own
//! redaction (`redaction::redact_row`).

use crate::redaction::{AssertionValue, ELLIPSIS, redact_prose, redact_value};

/// Separates a failed assertion from the values that it read.
const VALUES_SEPARATOR: &str = "` is false: ";
/// The text that precedes each string value in a failed assertion's message.
const STRING_VALUE_PREFIX: &str = " is \"";

/// Returns the message with its credentials masked, or `None` if it contains none.
pub fn redact_message(message: &str) -> Option<String> {
    let redacted_message = replace_values(message, redact_value).unwrap_or_else(|| {
        // Redact only the server's reply, which follows the address and the agent's explanation.
        let start = [": ", " ("].iter().filter_map(|separator| message.find(separator)).min();
        let (agent_text, server_reply) = message.split_at(start.unwrap_or(message.len()));
        format!("{agent_text}{}", redact_prose(server_reply))
    });
    (redacted_message != message).then_some(redacted_message)
}

/// Replaces the string values in a failed assertion's message. Returns `None` for other messages.
pub fn replace_values(
    message: &str,
    replacement_for: impl Fn(AssertionValue<'_>) -> String,
) -> Option<String> {
    let (expression, values) = message.split_once(VALUES_SEPARATOR)?;
    let mut parts = values.split(STRING_VALUE_PREFIX);
    let mut preceding_text = parts.next()?;
    let mut output = format!("{expression}{VALUES_SEPARATOR}{preceding_text}");
    for part in parts {
        let truncation_end =
            part.find(&format!("{ELLIPSIS}\"")).map(|offset| offset + ELLIPSIS.len());
        let end = truncation_end.or_else(|| part.find("\", ")).or_else(|| part.rfind('"'));
        let (text, rest) = part.split_at(end.unwrap_or(part.len()));
        let path = preceding_text.rsplit(", ").next().unwrap_or(preceding_text);
        let value =
            AssertionValue { path, text, is_cut: truncation_end.is_some() || end.is_none() };
        output.extend([STRING_VALUE_PREFIX, &replacement_for(value), rest]);
        preceding_text = rest;
    }
    Some(output)
}
