//! Collects a scenario's validation errors, each with the field that it concerns.

use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeSet;

/// A list of validation errors without duplicates.
#[derive(Debug, Default)]
pub(super) struct ValidationErrors(Vec<FieldProblem>);

impl ValidationErrors {
    /// Records an error with `message` for `field` if `condition` is false.
    pub(super) fn ensure(
        &mut self,
        condition: bool,
        field: impl AsRef<str>,
        message: impl Into<String>,
    ) {
        if !condition {
            self.add(FieldProblem::new(field, message));
        }
    }

    /// Adds an error. Duplicates are ignored, because one entry can expand to many monitors with
    /// the same error.
    pub(super) fn add(&mut self, problem: FieldProblem) {
        if !self.0.contains(&problem) {
            self.0.push(problem);
        }
    }

    /// Records an error for each name that is not in `known_names`.
    pub(super) fn ensure_known<'a>(
        &mut self,
        names: impl Iterator<Item = &'a String>,
        known_names: &BTreeSet<&str>,
        field: &str,
    ) {
        for name in names.filter(|name| !known_names.contains(name.as_str())) {
            let message = match closest_match(name, known_names.iter().copied()) {
                Some(suggestion) => {
                    format!("names `{name}`, which is not there; did you mean `{suggestion}`?")
                }
                None => format!("names `{name}`, which is not there"),
            };
            self.add(FieldProblem::new(field, message));
        }
    }

    /// Returns the number of errors.
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the errors in the order in which they were added.
    pub(super) fn into_vec(self) -> Vec<FieldProblem> {
        self.0
    }
}

/// Returns the known name that `name` is most likely a misspelling of.
pub(super) fn closest_match<'a>(
    name: &str,
    known_names: impl Iterator<Item = &'a str>,
) -> Option<&'a str> {
    known_names
        .map(|candidate| (strsim::damerau_levenshtein(candidate, name), candidate))
        .min()
        .filter(|(distance, candidate)| *distance <= 1 + candidate.len() / 4)
        .map(|(_, candidate)| candidate)
}
