//! Converts Serde errors into actionable messages that identify the offending field.
//!
//! Unlike Serde's messages, these never quote the value. It may be a secret entered in the wrong
//! field, and errors end up in logs, tickets and screenshots. Only [`super::quantity`] adds a value.

use super::node::PathSegment;
use super::unknown;
use crate::problem::FieldProblem;
use serde::de::{self, Expected, Unexpected};
use std::fmt::{self, Display};

/// Maps the prefixes of other crates' error messages to user-facing replacements.
const EXTERNAL_ERROR_MESSAGES: [(&str, &str); 2] =
    [("UUID parsing failed", "must be a UUID"), ("invalid IP address", "must be an IP address")];

/// An error in the value at `path` or, if `field` is set, in one of that value's fields.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct DeserializeError {
    /// The path to the value, innermost segment first.
    path: Vec<PathSegment>,
    pub(super) field: Option<(FieldErrorKind, String)>,
    pub(super) message: String,
}

/// The ways in which an object's set of fields can be wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldErrorKind {
    Unknown,
    Missing,
    Duplicate,
}

impl DeserializeError {
    pub(super) fn new(message: impl Into<String>) -> Self {
        Self { path: Vec::new(), field: None, message: message.into() }
    }

    fn for_field(kind: FieldErrorKind, name: &str, message: impl Into<String>) -> Self {
        Self { field: Some((kind, name.to_owned())), ..Self::new(message) }
    }

    /// Prepends a path segment as the error propagates to the parent value.
    pub(super) fn prepend_segment(mut self, segment: PathSegment) -> Self {
        self.path.push(segment);
        self
    }

    /// Returns the path to the value, starting at the document root.
    pub(super) fn path(&self) -> Vec<PathSegment> {
        self.path.iter().rev().cloned().collect()
    }

    /// Converts the error into a field path and a user-facing message.
    pub(super) fn to_problem(&self) -> FieldProblem {
        let last_segment = self.field.iter().map(|(_, name)| PathSegment::Field(name.clone()));
        let mut field_path = String::new();
        for segment in self.path().into_iter().chain(last_segment) {
            match segment {
                // Quote an empty name, because an empty path refers to the whole document.
                PathSegment::Field(name) if name.is_empty() => field_path.push_str("\"\""),
                PathSegment::Field(name) if field_path.is_empty() => field_path.push_str(&name),
                PathSegment::Field(name) => field_path.extend([".", &name]),
                PathSegment::Index(index) => field_path.push_str(&format!("[{index}]")),
            }
        }
        FieldProblem::new(field_path, &self.message)
    }
}

impl std::error::Error for DeserializeError {}

impl Display for DeserializeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_problem().fmt(f)
    }
}

impl de::Error for DeserializeError {
    fn custom<T: Display>(message: T) -> Self {
        let message = message.to_string();
        if message.starts_with("must ") {
            return Self::new(message);
        }
        let known_error =
            EXTERNAL_ERROR_MESSAGES.iter().find(|(prefix, _)| message.starts_with(prefix));
        Self::new(known_error.map_or("must be valid", |(_, replacement)| replacement))
    }

    fn invalid_type(found: Unexpected, expected: &dyn Expected) -> Self {
        let expected = expected.to_string();
        let expected = describe_expected(&expected);
        // A field that is described by an example may accept other numbers than this one.
        let is_number =
            matches!(found, Unexpected::Unsigned(_) | Unexpected::Signed(_) | Unexpected::Float(_));
        if is_number && expected.contains("such as") {
            return Self::new(format!("must be {expected}"));
        }

        // Omit the allowed range, which is not helpful when the value is not even a number.
        let expected =
            if expected.starts_with("a whole number") { "a whole number" } else { expected };
        Self::new(format!("must be {expected}, not {}", describe_unexpected(found)))
    }

    fn invalid_value(_: Unexpected, expected: &dyn Expected) -> Self {
        Self::new(format!("must be {}", describe_expected(&expected.to_string())))
    }

    fn invalid_length(_: usize, expected: &dyn Expected) -> Self {
        Self::new(format!("must be {}", describe_expected(&expected.to_string())))
    }

    fn unknown_variant(_: &str, known_variants: &'static [&'static str]) -> Self {
        Self::new(format!("must be {}", format_alternatives(known_variants)))
    }

    fn unknown_field(name: &str, known_fields: &'static [&'static str]) -> Self {
        Self::for_field(
            FieldErrorKind::Unknown,
            name,
            unknown::unknown_field_message(name, known_fields),
        )
    }

    fn missing_field(name: &'static str) -> Self {
        Self::for_field(FieldErrorKind::Missing, name, "is required")
    }

    fn duplicate_field(name: &'static str) -> Self {
        Self::for_field(FieldErrorKind::Duplicate, name, "must not be specified more than once")
    }
}

/// Formats a list of alternatives as "`a`", "`a` or `b`" or "one of `a`, `b`, `c`".
pub(super) fn format_alternatives(names: &[&str]) -> String {
    match names {
        [] => "absent".to_owned(),
        [name] => format!("`{name}`"),
        [first, second] => format!("`{first}` or `{second}`"),
        names => format!("one of `{}`", names.join("`, `")),
    }
}

/// Describes the type of an unexpected value in JSON terms.
pub(super) fn describe_unexpected(found: Unexpected) -> &'static str {
    match found {
        Unexpected::Bool(_) => "true or false",
        Unexpected::Unsigned(_) | Unexpected::Signed(_) => "a whole number",
        Unexpected::Float(_) => "a decimal number",
        Unexpected::Str(_) | Unexpected::Char(_) | Unexpected::Bytes(_) => "a string",
        Unexpected::Unit | Unexpected::Option => "null",
        Unexpected::Seq => "a list",
        Unexpected::Map => "an object",
        _ => "this",
    }
}

/// Translates Serde's description of an expected type into JSON terms.
fn describe_expected(expected: &str) -> &str {
    match expected {
        "a sequence" => "a list",
        "a map" => "an object",
        "a boolean" => "true or false",
        "u8" => "a whole number between 0 and 255",
        "u16" => "a whole number between 0 and 65535",
        "u32" => "a whole number between 0 and 4294967295",
        "u64" | "usize" => "a whole number, 0 or more",
        "i32" | "i64" => "a whole number",
        _ if expected.starts_with("struct ") => "an object",
        _ => expected,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::de::Error;

    const SECRET: &str = "hunter2-16C7e42F292c6912E7710c83";

    #[test]
    fn error_messages_never_include_input_value() {
        for error in [
            DeserializeError::invalid_type(Unexpected::Str(SECRET), &"u8"),
            DeserializeError::invalid_value(Unexpected::Str(SECRET), &"a list"),
            DeserializeError::unknown_variant(SECRET, &["a", "b"]),
            DeserializeError::unknown_field(SECRET, &["a", "b"]),
            DeserializeError::custom(format!("`{SECRET}` must be a network")),
            DeserializeError::custom(format!("UUID parsing failed: found `{SECRET}` at 1")),
            DeserializeError::new("must be a list")
                .prepend_segment(PathSegment::Field(SECRET.to_owned())),
        ] {
            let problem = error.to_string();
            assert!(!problem.contains("hunter2"), "{problem}");
        }
    }
}
