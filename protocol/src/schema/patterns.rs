//! Limits on the regular expressions in a schema.

use super::{MAX_EXCERPT_CHARS, Schema, SchemaError};
use crate::limits::MAX_TOTAL_COMPILED_PATTERN_BYTES;
use crate::pattern::{Pattern, PatternError};
use crate::redaction::excerpt;

/// Returns `true` if `source` is allowed as a schema's `pattern`.
pub fn is_pattern(source: &str) -> bool {
    Schema::compile(&serde_json::json!({ "pattern": source })).is_ok()
}

/// Tracks the total compiled size of a schema's patterns.
#[derive(Debug, Default)]
pub(super) struct PatternBudget(usize);

impl PatternBudget {
    /// Charges a pattern to the budget, and returns its matching cost in steps per 32 bytes of
    /// input.
    pub(super) fn add(&mut self, source: &str) -> Result<u64, SchemaError> {
        // Replace `\w`, `\d` and `\s` before measuring. They are ASCII-only in JSON Schema, and so
        // compile much smaller than their Unicode versions.
        let ascii_source = ['w', 'd', 's', 'W', 'D', 'S']
            .iter()
            .fold(source.to_owned(), |text, class| text.replace(&format!("\\{class}"), r"\x30"));
        let pattern = match Pattern::parse(&ascii_source) {
            Ok(pattern) => pattern,
            Err(PatternError::Length) if source.is_empty() => return Ok(1),
            Err(_) => return Err(SchemaError::Pattern(excerpt(source, MAX_EXCERPT_CHARS))),
        };

        self.0 += pattern.compiled_bytes();
        if self.0 > MAX_TOTAL_COMPILED_PATTERN_BYTES {
            return Err(SchemaError::Pattern(excerpt(source, MAX_EXCERPT_CHARS)));
        }

        // Charge only a fraction of the worst-case cost, because the regex engine rarely has all
        // its states active at once.
        Ok(1 + pattern.steps(32) as u64 / 16)
    }
}
