//! Finds the values whose names say that they are secret, in a text of any language.
//!
//! Monitors hide them in what they send, and results in what a target answers.

pub mod json;
mod markup;
pub mod names;
pub mod pairs;
pub mod span;
pub mod text;

use span::{Place, Span};

/// Stands for a secret that can be restored. It needs no escaping in JSON, YAML, headers and URLs.
pub const MARKER: &str = "__redacted__";

/// The secrets of `text`, in order.
pub fn spans(text: &str) -> Vec<Span> {
    if pairs::is_form(text) {
        return pairs::spans(text, 0, Place::ROOT);
    }
    json::spans(text).unwrap_or_else(|| text::spans(text, 0, false))
}
