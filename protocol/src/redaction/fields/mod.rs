//! The definition of a secret: a value with a sensitive name ([`names`]), or a value in a request
//! that looks like a generated key ([`keys`]).
//!
//! The control plane encrypts what [`request`] finds. Agents mask those values in results, and also
//! any other request value that could be a secret, because masking too much there loses nothing.

pub mod json;
pub mod keys;
mod markup;
pub mod names;
pub mod pairs;
pub mod request;
pub mod span;
pub mod text;

use span::{PathHash, Span};

/// Placeholder for a secret that can be restored later. It needs no escaping in JSON, YAML, headers
/// or URLs.
pub const MARKER: &str = "__redacted__";

/// Returns the spans of the values with sensitive names in `text`, sorted by position.
pub fn spans(text: &str) -> Vec<Span> {
    if pairs::is_form(text) {
        return pairs::spans(text, 0, PathHash::ROOT);
    }
    json::spans(text).unwrap_or_else(|| text::spans(text, 0, false))
}
