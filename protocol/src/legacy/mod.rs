//! Parses check messages that have no [`FailureDetails`](crate::failure::FailureDetails).
//!
//! Agents up to version 0.4.0 only sent text, and their results remain in databases and result
//! buffers. No other module may parse a check's message. The patterns here describe stored wording,
//! so don't update them when you reword a message.

mod cut_messages;
mod redaction;

pub use cut_messages::redact_cut_message;
pub use redaction::{redact_message, replace_values};

use crate::failure::{Observed, SlowPhase};
use crate::outcome::Reason;
use crate::redaction::excerpt;
use std::net::IpAddr;

/// The longest server name in stored messages.
const MAX_NODE_NAME_BYTES: usize = 80;

/// Returns the server in a message such as `answered 502, expected 200; answered by web-3`.
pub fn node_of(message: &str) -> Option<&str> {
    let (_, node) = message.rsplit_once("; answered by ")?;
    (1..=MAX_NODE_NAME_BYTES).contains(&node.len()).then_some(node)
}

/// Extracts a short summary, such as `HTTP 500`, from a failure message. Values over `max_chars`
/// are omitted.
pub fn summary(reason: &str, message: &str, max_chars: usize) -> Option<String> {
    let reason = Reason::parse(reason);

    // Example message: `the answer breaks the schema: $.id is missing (required)`
    if reason == Some(Reason::Schema) {
        let summary = message.replacen("the answer breaks", "response does not match", 1);
        return Some(excerpt(&summary, 3 * max_chars));
    }

    // Example message: `1 of 3 addresses fails (192.0.2.7): answered 502, expected 200`
    if reason == Some(Reason::SomeAddresses)
        && let Some((addresses, _)) = message.split_once("): ")
    {
        return Some(format!(
            "{})",
            addresses.replacen("fails", "fail", 1).replacen(
                "addresses fail",
                "IP addresses failed",
                1
            )
        ));
    }

    let (value, rest) = message.split_once(", expected")?;
    if value.chars().count() > max_chars {
        return None;
    }
    let value = parse_observed(value).map_or_else(|| value.to_owned(), |value| value.to_string());

    // Example message: `took 950 ms, expected at most 500ms; mostly connecting (880 ms)`
    if reason == Some(Reason::Latency)
        && let Some((_, rest)) = rest.split_once("; mostly ")
        && let Some((phase, _)) = rest.split_once(" (")
        && phase.len() <= max_chars
    {
        let phase = parse_phase(phase).map_or_else(|| phase.to_owned(), |phase| phase.to_string());
        return Some(format!("{value}, mostly {phase}"));
    }
    Some(value)
}

/// Parses the most common observations, so that old and new agents produce the same summary.
fn parse_observed(text: &str) -> Option<Observed> {
    if let Some(remaining) = text.strip_prefix("the certificate is good for ") {
        return match remaining.split_once(" more ")? {
            (days, "days") => days.parse().ok().map(Observed::CertificateDaysLeft),
            (hours, _) => hours.parse().ok().map(Observed::CertificateHoursLeft),
        };
    }
    Some(match text.strip_prefix("answered ")? {
        "with authority (AA)" => Observed::DnsAuthoritative(true),
        "without authority (AA)" => Observed::DnsAuthoritative(false),
        code => {
            code.parse().map_or_else(|_| Observed::DnsRcode(code.to_owned()), Observed::HttpStatus)
        }
    })
}

fn parse_phase(text: &str) -> Option<SlowPhase> {
    match text {
        "resolving the name" => Some(SlowPhase::Resolve),
        "connecting" => Some(SlowPhase::Connect),
        "in the TLS handshake" => Some(SlowPhase::Tls),
        "waiting for the answer" => Some(SlowPhase::Processing),
        "reading the answer" => Some(SlowPhase::Transfer),
        _ => None,
    }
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
    fn legacy_messages_are_summarised_in_current_wording() {
        for (reason, message, expected) in [
            ("status", "answered 503, expected 200-299", "HTTP 503"),
            ("dns_rcode", "answered SERVFAIL, expected NOERROR", "DNS response code SERVFAIL"),
            (
                "certificate_days",
                "the certificate is good for 1 more days, expected at least 7",
                "certificate expires in 1 day",
            ),
            (
                "latency",
                "took 950 ms, expected at most 500ms; mostly reading the answer (880 ms)",
                "took 950 ms, mostly downloading the response",
            ),
            (
                "some_addresses",
                "1 of 3 addresses fails (192.0.2.7): answered 502, expected 200",
                "1 of 3 IP addresses failed (192.0.2.7)",
            ),
        ] {
            assert_eq!(summary(reason, message, 60).as_deref(), Some(expected));
        }
    }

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
