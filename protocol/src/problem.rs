//! Errors in input: the field, and the rule that it breaks.
//!
//! Every parser of this crate returns a list of them. The API answers with them (RFC 9457), the
//! command line prints them, and the link puts them into a refusal.
//!
//! A problem never repeats a value. It repeats a name only if the name cannot be a secret, which
//! [`FieldProblem::new`] checks. Rules must not quote the input.

mod name;

pub(crate) use name::shown;

use serde::{Deserialize, Serialize};

/// One broken rule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FieldProblem {
    /// The field, as a dotted path: `policy.fail_after`, `regions[2]`.
    pub field: String,
    /// The rule, as a sentence: `must be at least 1s`.
    pub rule: String,
}

impl FieldProblem {
    /// A problem with `field`. Parts of it that may be a secret are redacted.
    pub fn new(field: impl AsRef<str>, rule: impl Into<String>) -> Self {
        Self { field: shown(field.as_ref()), rule: rule.into() }
    }
}

impl std::fmt::Display for FieldProblem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.field, self.rule)
    }
}
