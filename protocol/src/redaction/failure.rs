//! Redacts a failure's message and details without relying on the message's wording.

use super::fields::text::spans;
use super::message::{AssertionValue, redact_prose, redact_value};
use super::{ELLIPSIS, Redactor};
use crate::failure::{FailureDetails, FailureMessage, QuotedValue, UntrustedParts};
use crate::limits::MAX_MESSAGE_BYTES;

impl Redactor {
    /// Masks the secrets in a failure's text and details.
    pub fn redact_failure(&self, message: &mut FailureMessage) {
        let text = message.text.as_bytes();
        let secrets = self.find_secrets(text, &truncation_points(&message.text));

        // Compute new offsets from the matches in the whole text, because a secret can start in one
        // part of the message and end in another.
        let masked_prefix = |end: usize| {
            let prefix = text.get(..end).unwrap_or(text);
            String::from_utf8_lossy(&self.mask_ranges(prefix, &secrets)).into_owned()
        };
        message.metadata.untrusted_parts.map_offsets(|offset| masked_prefix(offset).len());
        message.text = masked_prefix(text.len());

        if let UntrustedParts::AssertionValues(values) = &mut message.metadata.untrusted_parts {
            for value in values {
                value.path = self.redact(&value.path, &[]);
            }
        }
        for text in message.metadata.details.strings_mut() {
            *text = self.redact(text, &truncation_points(text));
        }
    }
}

/// Returns the offsets at which a secret may have been cut short.
fn truncation_points(text: &str) -> Vec<usize> {
    // Truncating at a character boundary leaves the text up to three bytes below the limit.
    let end = (text.len() + 3 >= MAX_MESSAGE_BYTES).then_some(text.len());
    text.match_indices(ELLIPSIS).map(|(offset, _)| offset).chain(end).collect()
}

/// Masks anything from the target that looks like a credential, and returns the text and details.
pub(super) fn redact_credentials(message: FailureMessage) -> (String, FailureDetails) {
    let FailureMessage { mut text, mut metadata } = message.truncated();
    match metadata.untrusted_parts {
        UntrustedParts::Anywhere => text = redact_whole_text(&text),
        UntrustedParts::FromOffset(start) => {
            text.replace_range(start.., &redact_prose(&text[start..]))
        }
        UntrustedParts::AssertionValues(values) => {
            // Iterate in reverse, so that a replacement doesn't shift the remaining ranges.
            for QuotedValue { path, range } in values.into_iter().rev() {
                let value =
                    AssertionValue { path: &path, text: &text[range.clone()], is_cut: false };
                text.replace_range(range, &redact_value(value));
            }
        }
    }

    for text in metadata.details.strings_mut() {
        *text = redact_whole_text(text);
        text.truncate(text.floor_char_boundary(MAX_MESSAGE_BYTES));
    }
    (text, metadata.details)
}

/// Redacts text in which any part may contain secrets.
///
/// The text before and after the first port number is searched separately, because an address such
/// as `auth.example:25` would otherwise look like the name of a secret followed by its value.
fn redact_whole_text(text: &str) -> String {
    let secrets = spans(text, 0, false);
    let port_end = text.match_indices(':').find_map(|(colon, _)| {
        let port = text[colon + 1..].split([' ', '/', ':', ',', ')']).next()?;
        // Splitting inside a secret value would separate the rest of the value from its name.
        let is_in_secret = secrets.iter().any(|span| span.range.contains(&colon));
        // After the first word, a name without a dot may be the name of a secret, not a host.
        let is_host = text[..colon].rsplit_once(' ').is_none_or(|(_, name)| name.contains('.'));
        (is_host && port.parse::<u16>().is_ok() && !is_in_secret).then_some(colon + 1 + port.len())
    });
    let (head, tail) = text.split_at(port_end.unwrap_or(0));
    redact_prose(head) + &redact_prose(tail)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_data_is_redacted_only_after_first_colon() {
        for (data, expected) in
            [("é: token=k4Jq81LmZ", "é: token=***"), ("token=k4Jq81LmZ", "token=k4Jq81LmZ")]
        {
            for prefix in ["found ", "Unexpected (TXT): "] {
                let message = FailureMessage::trusted(format!("{prefix}{data}")).quoting(data);
                assert_eq!(redact_credentials(message).0, format!("{prefix}{expected}"));
            }
        }
    }

    #[test]
    fn secret_starting_with_number_is_not_mistaken_for_address() {
        let text = redact_whole_text("it said: password:1234 k4Jq81LmZ");
        assert!(!text.contains("k4Jq81LmZ"), "{text}");
    }

    #[test]
    fn secret_containing_port_number_is_fully_redacted() {
        let text = redact_whole_text(r#"it said: token="db:80 k4Jq81LmZ""#);
        assert!(!text.contains("k4Jq81LmZ"), "{text}");
    }
}
