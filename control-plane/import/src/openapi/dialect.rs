//! Determines which JSON Schema `pattern` and `format` values an agent can validate.

use hyperverge_protocol::schema::is_pattern;
use std::collections::{BTreeMap, BTreeSet};

/// Formats that are validated. `time` and `duration` are excluded, because most frameworks don't
/// serialise them as JSON Schema specifies.
const CHECKED: &str =
    "date date-time email hostname idn-email ipv4 ipv6 iri iri-reference uri uri-reference uuid";
/// Formats that are only hints for code generators, and are ignored without a warning.
const HINTS: &str = "binary byte double float int32 int64 password uint32 uint64";
/// Maximum number of unsupported formats listed in the warning.
const NAMED: usize = 20;

/// Tracks pattern and format support across all schemas in a document.
#[derive(Debug)]
pub(super) struct Dialect {
    checks_formats: bool,
    /// Caches whether each pattern compiles, because compilation is slow and documents often repeat
    /// patterns.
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
