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

mod answer;
mod answer_secrets;
mod encodings;
mod failure;
pub mod fields;
mod message;
mod row;

pub use crate::legacy::{redact_message, replace_values};
pub use answer::redact_answer;
pub use answer_secrets::is_credential;
pub use message::ShownValue;
pub(crate) use message::{redact_value, redact_words};
pub use row::{redact_failed_row, redact_row, redact_sample};

use crate::limits::HEADER_BYTES;
use memchr::memmem;
use std::ops::Range;

/// The replacement for secrets in results. It is shorter than the minimum secret length.
pub const MASK: &str = "***";
/// Minimum length of a cookie or token whose other occurrences are also redacted. Shorter values
/// tend to be settings, such as `lang=en`.
pub const SHORTEST_TOKEN: usize = 8;
/// Minimum length of a secret to redact. Shorter secrets are guessable anyway, and redacting them
/// would make responses unreadable.
pub const SHORTEST: usize = 4;
/// Minimum length at which a fragment from the middle of a secret is redacted.
pub const PIECE: usize = size_of::<u128>();
/// Appended by [`excerpt`] to text that it has truncated.
pub const ELLIPSIS: &str = "\u{2026}";
/// Only this many leading bytes of a secret are searched for. No credential can be longer.
pub const LONGEST: usize = HEADER_BYTES;
/// Headers whose values are never treated as secrets.
const OPEN_HEADERS: [&str; 12] = [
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
pub fn is_open_header(name: &str) -> bool {
    OPEN_HEADERS.iter().any(|open| name.eq_ignore_ascii_case(open))
}

/// Returns the first `limit` characters of `text` as a single line, with an ellipsis if it was
/// truncated.
pub fn excerpt(text: &str, limit: usize) -> String {
    let line = |c: char| if c.is_control() { ' ' } else { c };
    let mut cut: String = text.chars().take(limit).map(line).collect();
    if text.chars().nth(limit).is_some() {
        cut.push_str(ELLIPSIS);
    }
    cut
}

/// Replaces a set of known secrets with a mask, in any of their common encodings.
#[derive(Debug)]
pub struct Redactor {
    forms: Vec<Vec<u8>>,
    mask: &'static str,
}

impl Redactor {
    /// Creates a redactor that replaces `secrets` with `mask`.
    pub fn new(secrets: impl IntoIterator<Item = impl AsRef<[u8]>>, mask: &'static str) -> Self {
        let mut forms = Vec::new();
        for secret in secrets {
            let secret = secret.as_ref();
            if secret.len() >= SHORTEST {
                forms.extend(encodings::forms(&secret[..secret.len().min(LONGEST)]));
            }
        }
        Self { forms, mask }
    }

    /// Redacts `text`. `truncation_points` are the byte offsets at which it was truncated, in
    /// ascending order.
    pub fn text(&self, text: &str, cuts: &[usize]) -> String {
        String::from_utf8_lossy(&self.bytes(text.as_bytes(), cuts)).into_owned()
    }

    /// Like [`Self::redact`], but for arbitrary bytes.
    pub fn bytes(&self, text: &[u8], cuts: &[usize]) -> Vec<u8> {
        self.mask_ranges(text, &self.find_secrets(text, cuts))
    }

    /// Returns the ranges that contain secrets, sorted by start. The ranges may overlap.
    fn find_secrets(&self, text: &[u8], cuts: &[usize]) -> Vec<Range<usize>> {
        let mut found = self.pieces(text);
        for form in &self.forms {
            find(form, text, cuts, &mut found);
        }
        found.sort_unstable_by_key(|range| range.start);

        found
    }

    /// Masks the sorted ranges in `found`, which may extend beyond `text`.
    fn mask_ranges(&self, text: &[u8], found: &[Range<usize>]) -> Vec<u8> {
        let (mut out, mut done) = (Vec::with_capacity(text.len()), 0);
        for range in found.iter().take_while(|range| range.start < text.len()) {
            if range.start >= done {
                out.extend_from_slice(&text[done..range.start]);
                out.extend_from_slice(self.mask.as_bytes());
            }
            done = done.max(range.end).min(text.len());
        }
        out.extend_from_slice(&text[done..]);
        out
    }

    /// Returns every window of [`MIN_FRAGMENT_BYTES`] in `text` that also occurs in a secret.
    fn pieces(&self, text: &[u8]) -> Vec<Range<usize>> {
        let mut known: Vec<u128> = runs(text).collect();
        if known.is_empty() {
            return Vec::new();
        }
        known.sort_unstable();
        known.dedup();

        let mut is_secret = vec![false; known.len()];
        for run in self.forms.iter().flat_map(|form| runs(form)) {
            if let Ok(index) = known.binary_search(&run) {
                is_secret[index] = true;
            }
        }

        let has = |run: &u128| known.binary_search(run).is_ok_and(|index| is_secret[index]);
        let found = runs(text).enumerate().filter(|(_, run)| has(run));
        found.map(|(start, _)| start..start + PIECE).collect()
    }
}

/// Returns each window of [`MIN_FRAGMENT_BYTES`] in `text`, packed into an integer.
fn runs(text: &[u8]) -> impl Iterator<Item = u128> {
    text.array_windows().map(|run| u128::from_ne_bytes(*run))
}

/// Appends to `matches` each occurrence of `secret`, and each prefix of it that ends at a
/// truncation point. Every position is examined at most once, which bounds the running time for any
/// input.
fn find(form: &[u8], text: &[u8], cuts: &[usize], found: &mut Vec<Range<usize>>) {
    let Some(beginning) = form.get(..SHORTEST) else { return };
    let finder = memmem::Finder::new(beginning);
    let mut from = 0;
    while let Some(start) = finder.find(&text[from..]).map(|at| from + at) {
        if text[start..].starts_with(form) {
            found.push(start..start + form.len());
            from = start + form.len();
            continue;
        }

        // Stop at the first truncation point that does not match, because no later one can match
        // either.
        let first = cuts.partition_point(|cut| *cut < start + SHORTEST);
        let begun = cuts[first..].iter().take_while(|cut| form.starts_with(&text[start..**cut]));
        if let Some(end) = begun.last() {
            found.push(start..*end);
            if *end == text.len() {
                return;
            }
        }
        from = start + 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn redacted(secret: &str, text: &str) -> String {
        Redactor::new([secret], "***").text(text, &[])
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
            assert_eq!(redacted(secret, &format!("<{text}> and {text}")), "<***> and ***");
        }
        assert_eq!(redacted("hunter2", "aHVudGVyMg=="), "***==");
        assert_eq!(redacted("aaaa", "aaaaaa"), "***aa");
        assert_eq!(redacted("aaaab", "aaaaab"), "a***");
        assert_eq!(redacted("hunter2", "nothing of hun"), "nothing of hun");
    }

    #[test]
    fn excerpt_marks_its_cut() {
        assert_eq!(excerpt("a\nb", 3), "a b");
        assert_eq!(excerpt("\u{e4}bcd", 3), "\u{e4}bc\u{2026}");
    }

    proptest! {
        #[test]
        fn repeated_secret_leaves_nothing(
            secret in "[a-c!%/ ]{4,12}",
            parts in proptest::collection::vec("[a-c ]{0,6}", 1..6),
        ) {
            let left = redacted(&secret, &parts.join(&secret));
            prop_assert!(!left.contains(&secret), "{left:?}");
        }

        #[test]
        fn any_long_piece_is_redacted(
            secret in "[a-f0-9]{2000}",
            start in 0..1_900_usize,
            length in 16..100_usize,
        ) {
            let text = format!("bad key <{}>", &secret[start..start + length]);
            prop_assert_eq!(redacted(&secret, &text), "bad key <***>");
        }
    }
}
