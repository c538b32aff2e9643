//! Parses check messages that have no [`FailureDetails`](crate::failure::FailureDetails).
//!
//! Agents up to version 0.4.0 only send text, and their results remain in the database. No other
//! module may parse a check's message. The patterns here describe released wording, so don't update
//! them when you reword a message.

mod cut_messages;
mod redaction;

pub use cut_messages::redact_cut_message;
pub use redaction::{redact_message, replace_values};

use crate::outcome::Reason;
use crate::redaction::excerpt;
use std::net::IpAddr;

/// The longest server name that released agents report.
const MAX_NODE_NAME_BYTES: usize = 80;

/// Returns the server in a message such as `answered 502, expected 200; answered by web-3`.
pub fn node_of(message: &str) -> Option<&str> {
    let (_, node) = message.rsplit_once("; answered by ")?;
    (1..=MAX_NODE_NAME_BYTES).contains(&node.len()).then_some(node)
}

/// Extracts a short summary, such as `answers 500`, from a failure message. Values over `max_chars`
/// are omitted.
pub fn summary(reason: &str, message: &str, max_chars: usize) -> Option<String> {
    let reason = Reason::parse(reason);

    // Example message: `the answer breaks the schema: $.id is missing (required)`
    if reason == Some(Reason::Schema) {
        return Some(excerpt(
            message.strip_prefix("the answer ").unwrap_or(message),
            3 * max_chars,
        ));
    }

    // Example message: `1 of 3 addresses fails (192.0.2.7): answered 502, expected 200`
    if reason == Some(Reason::SomeAddresses)
        && let Some((addresses, _)) = message.split_once("): ")
    {
        return Some(format!("{addresses})"));
    }

    let (value, rest) = message.split_once(", expected")?;
    if value.chars().count() > max_chars {
        return None;
    }
    let value = [("answered ", "answers "), ("took ", "takes ")]
        .iter()
        .find_map(|(past_tense, present_tense)| {
            Some(format!("{present_tense}{}", value.strip_prefix(past_tense)?))
        })
        .unwrap_or_else(|| value.to_owned());

    // Example message: `took 950 ms, expected at most 500ms; mostly connecting (880 ms)`
    if reason == Some(Reason::Latency)
        && let Some((_, rest)) = rest.split_once("; mostly ")
        && let Some((phase, _)) = rest.split_once(" (")
        && phase.len() <= max_chars
    {
        return Some(format!("{value}, mostly {phase}"));
    }
    Some(value)
}

/// Returns the private IP address that an egress policy blocked.
fn blocked_address(message: &str) -> Option<IpAddr> {
    word_before(message, " is not a public address and no [egress] allow entry lists it")?
        .parse()
        .ok()
}

/// Returns the private IP address or host name that an agent's egress policy blocked.
pub fn blocked_destination(message: &str) -> Option<String> {
    if let Some(address) = blocked_address(message) {
        return Some(address.to_string());
    }
    word_before(message, " resolves to an address that this agent's host does not allow")
        .map(str::to_owned)
}

fn word_before<'a>(message: &'a str, phrase: &str) -> Option<&'a str> {
    message.split_once(phrase)?.0.split_whitespace().next_back()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocked_address_is_extracted_from_legacy_message() {
        let address = IpAddr::from([10, 0, 0, 7]);
        let message = "10.0.0.7 is not a public address and no [egress] allow entry lists it";
        assert_eq!(blocked_address(message), Some(address));
    }

    #[test]
    fn blocked_host_name_is_extracted_from_legacy_message() {
        let message = "step 1, a: db.test resolves to an address that this agent's host does not allow ([egress])";
        assert_eq!(blocked_destination(message).as_deref(), Some("db.test"));
        assert_eq!(blocked_destination("answered 500, expected 200"), None);
    }
}
