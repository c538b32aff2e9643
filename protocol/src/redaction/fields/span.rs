//! A secret within a text.

use super::MARKER;
use sha2::{Digest, Sha256};
use std::ops::Range;

/// Where a secret is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Span {
    /// With its quotes, if it has any.
    pub range: Range<usize>,
    /// It is a whole value of a JSON document.
    pub json: bool,
    /// What it belongs to. It can be restored to the same place of a changed text.
    pub place: Place,
}

/// A hash of the names around a secret, because a text can have thousands of long names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place([u8; 32]);

impl Place {
    pub const ROOT: Self = Self([0; 32]);

    /// `inner`, seen from outside this place.
    pub fn around(self, inner: Self) -> Self {
        let mut hash = Sha256::new();
        hash.update(self.0);
        hash.update(inner.0);
        Self(hash.finalize().into())
    }

    /// The place `name` within this one.
    pub fn within(self, name: &str) -> Self {
        let mut hash = Sha256::new();
        hash.update(self.0);
        hash.update(name);
        Self(hash.finalize().into())
    }
}

impl Span {
    pub fn new(range: Range<usize>, place: Place) -> Self {
        Self { range, json: false, place }
    }
}

/// `text` with the marker in place of each of `spans`.
pub fn redacted(text: &str, spans: &[Span]) -> String {
    replaced(text, spans, |span| shown(&text[span.range.clone()], span.json))
}

/// `text` with something else in place of each of `spans`, which are in order.
pub fn replaced(text: &str, spans: &[Span], with: impl Fn(&Span) -> String) -> String {
    let mut out = String::with_capacity(text.len());
    let mut done = 0;
    for span in spans {
        out.push_str(&text[done..span.range.start]);
        out.push_str(&with(span));
        done = span.range.end;
    }
    out + &text[done..]
}

/// The marker in the quotes that the secret has. A number, list or object of JSON gets quotes,
/// so that the text stays JSON.
fn shown(secret: &str, json: bool) -> String {
    let backslashes = secret.len() - secret.trim_start_matches('\\').len();
    let is_quoted = secret[backslashes..].starts_with(['"', '\'', '`']);
    match (is_quoted, json) {
        (true, _) => {
            let quote = &secret[..=backslashes];
            format!("{quote}{MARKER}{quote}")
        }
        (false, true) => format!("\"{MARKER}\""),
        (false, false) => MARKER.to_owned(),
    }
}

/// Sorts `spans` and leaves out what lies within another.
pub fn in_order(mut spans: Vec<Span>) -> Vec<Span> {
    spans.sort_by_key(|span| (span.range.start, usize::MAX - span.range.end));
    let mut end = 0;
    spans.retain(|span| {
        let is_apart = span.range.start >= end;
        end = end.max(span.range.end);
        is_apart
    });
    spans
}
