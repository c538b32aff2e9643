//! Validation errors, each consisting of a field path and the rule that was violated.
//!
//! Every parser in this crate returns a list of these errors. The API returns them as problem
//! details (RFC 9457), the CLI prints them, and the agent protocol includes them in rejections.
//!
//! A message quotes the input only if it is a quantity, such as a number or duration, because text
//! may be a secret. Field names are included only if they do not look like secrets, which
//! [`FieldProblem::new`] enforces.

mod name;

pub(crate) use name::redact_path;

use crate::redaction::ELLIPSIS;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

/// Maximum length of an error message, which may quote its input.
pub const MAX_MESSAGE_CHARS: usize = 2_000;

/// Shortens an error message to [`MAX_MESSAGE_CHARS`], so that quoting a large input can't multiply
/// its size.
pub fn truncate_message(message: String) -> String {
    match message.char_indices().nth(MAX_MESSAGE_CHARS) {
        Some((end, _)) => format!("{}{ELLIPSIS}", &message[..end]),
        None => message,
    }
}

/// A validation error for one field.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FieldProblem {
    /// The path to the field, such as `policy.fail_after` or `regions[2]`.
    pub field: String,
    /// The rule that was violated, such as `must be at least 1s`.
    pub rule: String,
}

impl FieldProblem {
    /// Creates an error for `field`, redacting any part of the path that could be a secret.
    pub fn new(field: impl AsRef<str>, rule: impl Into<String>) -> Self {
        Self { field: redact_path(field.as_ref()), rule: truncate_message(rule.into()) }
    }

    /// Returns an error that gives `value` and `range`, if the quantity `value` is outside `range`.
    pub fn out_of_range<T>(field: &str, value: T, range: RangeInclusive<T>) -> Option<Self>
    where
        T: PartialOrd + std::fmt::Display,
    {
        (!range.contains(&value)).then(|| {
            let (min, max) = range.into_inner();
            Self::new(field, format!("must be between {min} and {max}, not {value}"))
        })
    }
}

impl std::fmt::Display for FieldProblem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.field, self.rule)
    }
}
