//! What an agent can check of a schema: its patterns and its formats.

use hyperverge_protocol::schema::is_pattern;
use std::collections::{BTreeMap, BTreeSet};

/// `time` and `duration` are missing, because most frameworks do not write them as JSON Schema asks.
const CHECKED: &str =
    "date date-time email hostname idn-email ipv4 ipv6 iri iri-reference uri uri-reference uuid";
/// These only help to generate code.
const HINTS: &str = "binary byte double float int32 int64 password uint32 uint64";
/// The most formats that the report names.
const NAMED: usize = 20;

/// The schemas of a document share it.
#[derive(Debug)]
pub(super) struct Dialect {
    checks_formats: bool,
    /// Whether each pattern compiles. Documents repeat their patterns, and compiling is slow.
    patterns: BTreeMap<String, bool>,
    unchecked: BTreeSet<String>,
}

impl Dialect {
    pub(super) fn new(checks_formats: bool) -> Self {
        Self { checks_formats, patterns: BTreeMap::new(), unchecked: BTreeSet::new() }
    }

    pub(super) fn has_pattern(&mut self, pattern: &str) -> bool {
        *self.patterns.entry(pattern.to_owned()).or_insert_with(|| is_pattern(pattern))
    }

    pub(super) fn has_format(&mut self, format: &str) -> bool {
        let is_among = |words: &str| words.split(' ').any(|word| word == format);
        if self.checks_formats
            && !is_among(CHECKED)
            && !is_among(HINTS)
            && self.unchecked.len() < NAMED
        {
            self.unchecked.insert(format.to_owned());
        }
        self.checks_formats && is_among(CHECKED)
    }

    pub(super) fn warning(self) -> Option<String> {
        let formats = Vec::from_iter(self.unchecked).join("`, `");
        (!formats.is_empty()).then(|| format!("these formats are not checked: `{formats}`"))
    }
}
