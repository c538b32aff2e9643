//! Finds values with sensitive field names, in text of any format.
//!
//! This is used to redact both the requests configured in monitors and the responses stored in
//! results.

pub mod json;
mod markup;
pub mod names;
pub mod pairs;
pub mod span;
pub mod text;

use span::{PathHash, Span};

/// Placeholder for a secret that can be restored later. It needs no escaping in JSON, YAML, headers
/// or URLs.
pub const MARKER: &str = "__redacted__";

/// Returns the spans of the secrets in `text`, sorted by position.
pub fn spans(text: &str) -> Vec<Span> {
    if pairs::is_form(text) {
        return pairs::spans(text, 0, PathHash::ROOT);
    }
    json::spans(text).unwrap_or_else(|| text::spans(text, 0, false))
}
