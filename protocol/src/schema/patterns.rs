//! The regular expressions of a schema.

use super::{SHOWN_CHARS, Schema, SchemaRule};
use crate::limits::PATTERNS_COMPILED_BYTES;
use crate::pattern::{Pattern, PatternRule};
use crate::redaction::excerpt;

/// Whether a schema may have this `pattern`.
pub fn is_pattern(source: &str) -> bool {
    Schema::compile(&serde_json::json!({ "pattern": source })).is_ok()
}

/// The compiled size of the patterns so far.
#[derive(Debug, Default)]
pub(super) struct PatternBudget(usize);

impl PatternBudget {
    /// Counts a pattern, and returns the steps that it needs for 32 bytes of text.
    pub(super) fn add(&mut self, source: &str) -> Result<u64, SchemaRule> {
        // In a schema, these classes have only ASCII, and are much smaller than ours.
        let ascii = ['w', 'd', 's', 'W', 'D', 'S']
            .iter()
            .fold(source.to_owned(), |text, class| text.replace(&format!("\\{class}"), r"\x30"));
        let pattern = match Pattern::parse(&ascii) {
            Ok(pattern) => pattern,
            Err(PatternRule::Length) if source.is_empty() => return Ok(1),
            Err(_) => return Err(SchemaRule::Pattern(excerpt(source, SHOWN_CHARS))),
        };
        self.0 += pattern.compiled_bytes();
        if self.0 > PATTERNS_COMPILED_BYTES {
            return Err(SchemaRule::Pattern(excerpt(source, SHOWN_CHARS)));
        }
        // The engine seldom has all its states active at once.
        Ok(1 + pattern.steps(32) as u64 / 16)
    }
}
