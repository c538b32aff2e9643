//! Collects a scenario's validation errors, each with the field that it concerns.

use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeSet;

/// A list of validation errors without duplicates.
#[derive(Debug, Default)]
pub(super) struct Problems(Vec<FieldProblem>);

impl Problems {
    /// Records that `field` violates `rule` if `condition` is false.
    pub(super) fn unless(&mut self, holds: bool, field: impl AsRef<str>, rule: impl Into<String>) {
        if !holds {
            self.add(FieldProblem::new(field, rule));
        }
    }

    /// Adds an error. Duplicates are ignored, because one entry can expand to many monitors with
    /// the same error.
    pub(super) fn add(&mut self, problem: FieldProblem) {
        if !self.0.contains(&problem) {
            self.0.push(problem);
        }
    }

    /// Records an error for each name that is not in `known`.
    pub(super) fn unless_known<'a>(
        &mut self,
        given: impl Iterator<Item = &'a String>,
        known: &BTreeSet<&str>,
        field: &str,
    ) {
        for name in given.filter(|name| !known.contains(name.as_str())) {
            let rule = match nearest(name, known.iter().copied()) {
                Some(word) => format!("names `{name}`, which is not there; did you mean `{word}`?"),
                None => format!("names `{name}`, which is not there"),
            };
            self.add(FieldProblem::new(field, rule));
        }
    }

    /// Returns the number of errors.
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the errors in the order in which they were added.
    pub(super) fn into_list(self) -> Vec<FieldProblem> {
        self.0
    }
}

/// Returns the known name that `name` is most likely a misspelling of.
pub(super) fn nearest<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    known
        .map(|word| (strsim::damerau_levenshtein(word, name), word))
        .min()
        .filter(|(distance, word)| *distance <= 1 + word.len() / 4)
        .map(|(_, word)| word)
}
