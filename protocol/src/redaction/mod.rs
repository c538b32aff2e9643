//! Redacts secrets from text received from servers.
//!
//! Check results of every kind, responses from notification channels and job logs all pass through
//! [`Redactor`]. The text has often been truncated already, by a limit or by the server, so the
//! redactor removes the following in all common encodings:
//!
//! - a complete secret of at least [`MIN_SECRET_BYTES`];
//! - a prefix of at least [`MIN_SECRET_BYTES`] that ends at a truncation point;
//! - any other fragment of at least [`MIN_FRAGMENT_BYTES`].
//!
//! Secrets issued by a target, such as cookies and tokens, are not known in advance. [`redact_row`]
//! detects them by name and format.
//!
//! To shorten text for a message, use [`excerpt`], which marks the truncation point.

mod command_line;
mod diagnostics;
mod encodings;
mod failure;
pub mod fields;
mod json_tokens;
mod log;
mod message;
mod response;
mod response_secrets;
mod row;

pub use crate::legacy::{redact_message, replace_values};
pub use log::redact_log;
pub use message::AssertionValue;
pub(crate) use message::{redact_prose, redact_value};
pub use response::redact_response;
pub use response_secrets::is_credential;
pub(crate) use response_secrets::is_status_word;
pub use row::{redact_failed_row, redact_row, redact_sample};

use crate::limits::MAX_HEADER_BYTES;
use memchr::memmem;
use std::ops::Range;

/// The replacement for secrets in results. It is shorter than the minimum secret length.
pub const MASK: &str = "***";
/// Minimum length of a cookie or token whose other occurrences are also redacted. Shorter values
/// tend to be settings, such as `lang=en`.
pub const MIN_TOKEN_BYTES: usize = 8;
/// Minimum length of a secret to redact. Shorter secrets are guessable anyway, and redacting them
/// would make responses unreadable.
pub const MIN_SECRET_BYTES: usize = 4;
/// Minimum length at which a fragment from the middle of a secret is redacted.
pub const MIN_FRAGMENT_BYTES: usize = size_of::<u128>();
/// Appended by [`excerpt`] to text that it has truncated.
pub const ELLIPSIS: &str = "\u{2026}";
/// Only this many leading bytes of a secret are searched for. No credential can be longer.
pub const MAX_SECRET_BYTES: usize = MAX_HEADER_BYTES;
/// Headers whose values are never treated as secrets.
const NON_SENSITIVE_HEADERS: [&str; 12] = [
    "accept",
    "accept-charset",
    "accept-encoding",
    "accept-language",
    "cache-control",
    "content-language",
    "content-type",
    "origin",
    "pragma",
    "range",
    "referer",
    "user-agent",
];

/// Returns `true` if the header's value may appear unredacted in results.
pub fn is_non_sensitive_header(name: &str) -> bool {
    NON_SENSITIVE_HEADERS.iter().any(|header| name.eq_ignore_ascii_case(header))
}

/// Returns the first `limit` characters of `text` as a single line, with an ellipsis if it was
/// truncated.
pub fn excerpt(text: &str, limit: usize) -> String {
    let replace_control = |c: char| if c.is_control() { ' ' } else { c };
    let mut excerpt_text: String = text.chars().take(limit).map(replace_control).collect();
    if text.chars().nth(limit).is_some() {
        excerpt_text.push_str(ELLIPSIS);
    }
    excerpt_text
}

/// Replaces a set of known secrets with a mask, in any of their common encodings.
#[derive(Debug)]
pub struct Redactor {
    encoded_secrets: Vec<Vec<u8>>,
    mask: &'static str,
}

impl Redactor {
    /// Creates a redactor that replaces `secrets` with `mask`.
    pub fn new(secrets: impl IntoIterator<Item = impl AsRef<[u8]>>, mask: &'static str) -> Self {
        let mut encoded_secrets = Vec::new();
        for secret in secrets {
            let secret = secret.as_ref();
            if secret.len() >= MIN_SECRET_BYTES {
                encoded_secrets.extend(encodings::all_encodings(
                    &secret[..secret.len().min(MAX_SECRET_BYTES)],
                ));
            }
        }
        Self { encoded_secrets, mask }
    }

    /// Redacts `text`. `truncation_points` are the byte offsets at which it was truncated, in
    /// ascending order.
    pub fn redact(&self, text: &str, truncation_points: &[usize]) -> String {
        String::from_utf8_lossy(&self.redact_bytes(text.as_bytes(), truncation_points)).into_owned()
    }

    /// Like [`Self::redact`], but for arbitrary bytes.
    pub fn redact_bytes(&self, text: &[u8], truncation_points: &[usize]) -> Vec<u8> {
        self.mask_ranges(text, &self.find_secrets(text, truncation_points))
    }

    /// Returns the ranges that contain secrets, sorted by start. The ranges may overlap.
    fn find_secrets(&self, text: &[u8], truncation_points: &[usize]) -> Vec<Range<usize>> {
        let mut matches = self.find_fragments(text);
        for secret in &self.encoded_secrets {
            find_secret(secret, text, truncation_points, &mut matches);
        }
        matches.sort_unstable_by_key(|range| range.start);

        matches
    }

    /// Replaces each of the sorted `secret_ranges` with the mask. The ranges may extend beyond
    /// `text`.
    fn mask_ranges(&self, text: &[u8], secret_ranges: &[Range<usize>]) -> Vec<u8> {
        let mut out = Vec::with_capacity(text.len());
        let mut cursor = 0;
        for range in secret_ranges.iter().take_while(|range| range.start < text.len()) {
            if range.start >= cursor {
                out.extend_from_slice(&text[cursor..range.start]);
                out.extend_from_slice(self.mask.as_bytes());
            }
            cursor = cursor.max(range.end).min(text.len());
        }
        out.extend_from_slice(&text[cursor..]);
        out
    }

    /// Returns every window of [`MIN_FRAGMENT_BYTES`] in `text` that also occurs in a secret.
    fn find_fragments(&self, text: &[u8]) -> Vec<Range<usize>> {
        let mut text_windows: Vec<u128> = packed_windows(text).collect();
        if text_windows.is_empty() {
            return Vec::new();
        }
        text_windows.sort_unstable();
        text_windows.dedup();

        let mut is_secret = vec![false; text_windows.len()];
        for window in self.encoded_secrets.iter().flat_map(|secret| packed_windows(secret)) {
            if let Ok(index) = text_windows.binary_search(&window) {
                is_secret[index] = true;
            }
        }

        let is_secret_window =
            |window: &u128| text_windows.binary_search(window).is_ok_and(|index| is_secret[index]);
        let matches =
            packed_windows(text).enumerate().filter(|(_, window)| is_secret_window(window));
        matches.map(|(start, _)| start..start + MIN_FRAGMENT_BYTES).collect()
    }
}

/// Returns each window of [`MIN_FRAGMENT_BYTES`] in `text`, packed into an integer.
fn packed_windows(text: &[u8]) -> impl Iterator<Item = u128> {
    text.array_windows().map(|window| u128::from_ne_bytes(*window))
}

/// Appends to `matches` each occurrence of `secret`, and each prefix of it that ends at a
/// truncation point. Every position is examined at most once, which bounds the running time for any
/// input.
fn find_secret(
    secret: &[u8],
    text: &[u8],
    truncation_points: &[usize],
    matches: &mut Vec<Range<usize>>,
) {
    let Some(prefix) = secret.get(..MIN_SECRET_BYTES) else { return };
    let finder = memmem::Finder::new(prefix);
    let mut search_start = 0;
    while let Some(start) = finder.find(&text[search_start..]).map(|offset| search_start + offset) {
        if text[start..].starts_with(secret) {
            matches.push(start..start + secret.len());
            search_start = start + secret.len();
            continue;
        }

        // Stop at the first truncation point that does not match, because no later one can match
        // either.
        let first_point =
            truncation_points.partition_point(|point| *point < start + MIN_SECRET_BYTES);
        let matching_points = truncation_points[first_point..]
            .iter()
            .take_while(|point| secret.starts_with(&text[start..**point]));
        if let Some(end) = matching_points.last() {
            matches.push(start..*end);
            if *end == text.len() {
                return;
            }
        }
        search_start = start + 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn redact(secret: &str, text: &str) -> String {
        Redactor::new([secret], "***").redact(text, &[])
    }

    #[test]
    fn secret_is_redacted_in_every_encoding() {
        let secret = "p\u{e4}ss/w\"d+1";
        for text in [
            secret,
            "p%C3%A4ss%2Fw%22d%2B1",
            "p%c3%a4ss%2fw%22d%2b1",
            "p\u{e4}ss/w\\\"d+1",
            "p\u{e4}ss/w&quot;d+1",
        ] {
            assert_eq!(redact(secret, &format!("<{text}> and {text}")), "<***> and ***");
        }
        assert_eq!(redact("hunter2", "aHVudGVyMg=="), "***==");
        assert_eq!(redact("aaaa", "aaaaaa"), "***aa");
        assert_eq!(redact("aaaab", "aaaaab"), "a***");
        assert_eq!(redact("hunter2", "nothing of hun"), "nothing of hun");
    }

    #[test]
    fn excerpt_marks_truncation_with_ellipsis() {
        assert_eq!(excerpt("a\nb", 3), "a b");
        assert_eq!(excerpt("\u{e4}bcd", 3), "\u{e4}bc\u{2026}");
    }

    proptest! {
        #[test]
        fn every_occurrence_of_secret_is_redacted(
            secret in "[a-c!%/ ]{4,12}",
            parts in proptest::collection::vec("[a-c ]{0,6}", 1..6),
        ) {
            let output = redact(&secret, &parts.join(&secret));
            prop_assert!(!output.contains(&secret), "{output:?}");
        }

        #[test]
        fn long_secret_fragment_is_redacted(
            secret in "[a-f0-9]{2000}",
            start in 0..1_900_usize,
            length in 16..100_usize,
        ) {
            let text = format!("bad key <{}>", &secret[start..start + length]);
            prop_assert_eq!(redact(&secret, &text), "bad key <***>");
        }
    }
}
