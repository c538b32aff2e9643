//! Enforces the per-monitor budget for regular expressions.
//!
//! The budget applies on top of each pattern's own limits, because an agent may keep the patterns
//! of 10,000 monitors in memory.

use super::Problems;
use crate::limits::{PATTERNS, PATTERNS_BYTES, PATTERNS_COMPILED_BYTES};
use crate::pattern::Pattern;

/// The resources used by the patterns validated so far.
#[derive(Default)]
pub(super) struct Spent {
    count: usize,
    source_bytes: usize,
    compiled_bytes: usize,
}

impl Spent {
    fn is_within(&self) -> bool {
        self.count <= PATTERNS
            && self.source_bytes <= PATTERNS_BYTES
            && self.compiled_bytes <= PATTERNS_COMPILED_BYTES
    }
}

impl Problems {
    /// Checks that `source` is a valid pattern and fits within the budget.
    pub(super) fn pattern(&mut self, field: &str, source: &str) {
        // The monitor has already been rejected, so don't waste time compiling more patterns.
        if !self.spent.is_within() {
            return;
        }
        match Pattern::parse(source) {
            Ok(pattern) => self.patterns(field, &[&pattern]),
            Err(rule) => self.unless(false, field, rule.to_string()),
        }
    }

    /// Charges compiled patterns to the budget. Only the first field to exceed it is reported.
    pub(crate) fn patterns(&mut self, field: &str, patterns: &[&Pattern]) {
        if !self.spent.is_within() {
            return;
        }

        let spent = &mut self.spent;
        spent.count += patterns.len();
        spent.source_bytes += patterns.iter().map(|p| p.source_bytes()).sum::<usize>();
        spent.compiled_bytes += patterns.iter().map(|p| p.compiled_bytes()).sum::<usize>();

        let fits = self.spent.is_within();
        self.unless(
            fits,
            field,
            "must leave all regular expressions of the monitor within 64, 4096 bytes \
             as written and 1 MiB compiled",
        );
    }
}
