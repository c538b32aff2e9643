//! Checks repository conventions that the compiler can't enforce.
//!
//! Each rule is a pure function from a [`Tree`] to its [`Finding`]s, so it can be tested with a
//! tiny in-memory tree. To add a rule, create a module with
//! `pub(super) fn check(tree: &Tree) -> Vec<Finding>` and a test in which the rule fails, and
//! register it in [`RULES`].

mod architecture;
mod fields;
mod file_length;
mod file_names;
mod ignored_tests;
mod layers;
mod links;
mod metric_names;
mod migrations;
mod module_docs;
mod promql;
mod pure_dependencies;
mod pure_imports;
mod root_paths;
mod runbooks;
mod tree;

use std::fmt;

pub(crate) use tree::Tree;

/// The crates that must take the time and randomness as parameters.
const PURE_CRATES: [&str; 4] =
    ["protocol", "control-plane/api-types", "control-plane/core", "agent/core"];

type CheckFn = fn(&Tree) -> Vec<Finding>;

/// All rules, with the names shown in their findings.
pub(crate) const RULES: [(&str, CheckFn); 14] = [
    ("file-length", file_length::check),
    ("file-names", file_names::check),
    ("module-head", module_docs::check),
    ("pure-dependencies", pure_dependencies::check),
    ("pure-imports", pure_imports::check),
    ("layers", layers::check),
    ("ignored-tests", ignored_tests::check),
    ("architecture", architecture::check),
    ("links", links::check),
    ("migrations", migrations::check),
    ("metric-names", metric_names::check),
    ("references", crate::references::check),
    ("runbooks", runbooks::check),
    ("fields", fields::check),
];

/// A rule violation at a specific location.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Finding {
    path: String,
    line: usize,
    message: String,
    rule: &'static str,
}

impl Finding {
    /// Creates a finding for a one-based line number. [`check`] fills in the rule's name.
    fn at_line(path: &str, line: usize, message: impl Into<String>) -> Self {
        Self { path: path.to_owned(), line, message: message.into(), rule: "" }
    }

    /// Creates a finding for a whole file or directory.
    pub(crate) fn for_path(path: &str, message: impl Into<String>) -> Self {
        Self::at_line(path, 0, message)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(f, "{}: {} [{}]", self.path, self.message, self.rule),
            line => write!(f, "{}:{line}: {} [{}]", self.path, self.message, self.rule),
        }
    }
}

/// Runs all rules and returns their findings, sorted by path and line.
pub(crate) fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings: Vec<Finding> = RULES
        .iter()
        .flat_map(|(rule, check)| {
            check(tree).into_iter().map(|finding| Finding { rule, ..finding })
        })
        .collect();
    findings.sort();
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finding_includes_rule_name() {
        let tree = Tree::from_files(&[
            ("migrations/checksums.txt", ""),
            ("agent/src/utils.rs", "//! Odds and ends.\n"),
        ]);
        let messages: Vec<String> = check(&tree).iter().map(ToString::to_string).collect();
        assert_eq!(messages.len(), 1, "{messages:?}");
        assert!(
            messages[0].starts_with("agent/src/utils.rs: ")
                && messages[0].ends_with("[file-names]"),
            "{messages:?}"
        );
    }
}
