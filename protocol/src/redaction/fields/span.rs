//! Locations of secrets within text.

use super::MARKER;
use sha2::{Digest, Sha256};
use std::ops::Range;

/// The location of a secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Span {
    /// The secret's byte range, including any quotes.
    pub range: Range<usize>,
    /// Whether the span covers a complete JSON value.
    pub json: bool,
    /// Identifies the secret's field, so that the secret can be restored after the text is edited.
    pub place: PathHash,
}

/// A hash of the field names leading to a secret. Hashing bounds memory use, because a text can
/// contain thousands of long names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct PathHash([u8; 32]);

impl PathHash {
    pub const ROOT: Self = Self([0; 32]);

    /// Returns the hash of the path `inner` nested under this path.
    pub fn join(self, inner: Self) -> Self {
        let mut hash = Sha256::new();
        hash.update(self.0);
        hash.update(inner.0);
        Self(hash.finalize().into())
    }

    /// Returns the hash of the field `name` under this path.
    pub fn child(self, name: &str) -> Self {
        let mut hash = Sha256::new();
        hash.update(self.0);
        hash.update(name);
        Self(hash.finalize().into())
    }
}

impl Span {
    pub fn new(range: Range<usize>, place: PathHash) -> Self {
        Self { range, json: false, place }
    }
}

/// Replaces each span in `text` with the redaction marker.
pub fn redact_spans(text: &str, spans: &[Span]) -> String {
    replace_spans(text, spans, |span| quoted_marker(&text[span.range.clone()], span.json))
}

/// Replaces each span in `text` with the result of `replacement`. The spans must be sorted.
pub fn replace_spans(text: &str, spans: &[Span], replacement: impl Fn(&Span) -> String) -> String {
    let mut out = String::with_capacity(text.len());
    let mut cursor = 0;
    for span in spans {
        out.push_str(&text[cursor..span.range.start]);
        out.push_str(&replacement(span));
        cursor = span.range.end;
    }
    out + &text[cursor..]
}

/// Returns the marker, quoted in the same way as `secret`. A JSON number, array or object is
/// replaced with a quoted marker, so that the document stays valid.
fn quoted_marker(secret: &str, is_json_value: bool) -> String {
    let backslashes = secret.len() - secret.trim_start_matches('\\').len();
    let is_quoted = secret[backslashes..].starts_with(['"', '\'', '`']);
    match (is_quoted, is_json_value) {
        (true, _) => {
            let quote = &secret[..=backslashes];
            format!("{quote}{MARKER}{quote}")
        }
        (false, true) => format!("\"{MARKER}\""),
        (false, false) => MARKER.to_owned(),
    }
}

/// Sorts `spans` and removes any that overlap an earlier span.
pub fn sort_and_dedup(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort_by_key(|span| (span.range.start, usize::MAX - span.range.end));
    let mut end = 0;
    spans.retain(|span| {
        let is_disjoint = span.range.start >= end;
        end = end.max(span.range.end);
        is_disjoint
    });
    spans
}
