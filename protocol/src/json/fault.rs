//! Converts Serde errors into actionable messages that identify the offending field.
//!
//! Unlike Serde's messages, these never quote the value. It may be a secret entered in the wrong
//! field, and errors end up in logs, tickets and screenshots.

use super::node::Step;
use super::unknown;
use crate::problem::FieldProblem;
use serde::de::{self, Expected, Unexpected};
use std::fmt::{self, Display};

/// Maps the prefixes of other crates' error messages to user-facing replacements.
const OTHERS: [(&str, &str); 2] =
    [("UUID parsing failed", "must be a UUID"), ("invalid IP address", "must be an IP address")];

/// An error in the value at `path` or, if `field` is set, in one of that value's fields.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Fault {
    /// The path to the value, innermost segment first.
    path: Vec<Step>,
    pub(super) field: Option<(FieldFault, String)>,
    rule: String,
}

/// The ways in which an object's set of fields can be wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldFault {
    Unknown,
    Missing,
    Repeated,
}

impl Fault {
    pub(super) fn new(rule: impl Into<String>) -> Self {
        Self { path: Vec::new(), field: None, rule: rule.into() }
    }

    fn of_field(fault: FieldFault, name: &str, rule: impl Into<String>) -> Self {
        Self { field: Some((fault, name.to_owned())), ..Self::new(rule) }
    }

    /// Prepends a path segment as the error propagates to the parent value.
    pub(super) fn within(mut self, step: Step) -> Self {
        self.path.push(step);
        self
    }

    /// Returns the path to the value, starting at the document root.
    pub(super) fn path(&self) -> Vec<Step> {
        self.path.iter().rev().cloned().collect()
    }

    /// Converts the error into a field path and a user-facing message.
    pub(super) fn problem(&self) -> FieldProblem {
        let last = self.field.iter().map(|(_, name)| Step::Field(name.clone()));
        let mut place = String::new();
        for step in self.path().into_iter().chain(last) {
            match step {
                // Quote an empty name, because an empty path refers to the whole document.
                Step::Field(name) if name.is_empty() => place.push_str("\"\""),
                Step::Field(name) if place.is_empty() => place.push_str(&name),
                Step::Field(name) => place.extend([".", &name]),
                Step::Item(index) => place.push_str(&format!("[{index}]")),
            }
        }
        FieldProblem::new(place, &self.rule)
    }
}

impl std::error::Error for Fault {}

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.problem().fmt(f)
    }
}

impl de::Error for Fault {
    fn custom<T: Display>(message: T) -> Self {
        let message = message.to_string();
        if message.starts_with("must ") {
            return Self::new(message);
        }
        let known = OTHERS.iter().find(|(start, _)| message.starts_with(start));
        Self::new(known.map_or("must be valid", |(_, rule)| rule))
    }

    fn invalid_type(found: Unexpected, wanted: &dyn Expected) -> Self {
        // Omit the allowed range, which is not helpful when the value is not even a number.
        let wanted = wanted.to_string();
        let wanted = in_json(&wanted);
        let wanted = if wanted.starts_with("a whole number") { "a whole number" } else { wanted };
        Self::new(format!("must be {wanted}, not {}", sort(found)))
    }

    fn invalid_value(_: Unexpected, wanted: &dyn Expected) -> Self {
        Self::new(format!("must be {}", in_json(&wanted.to_string())))
    }

    fn invalid_length(_: usize, wanted: &dyn Expected) -> Self {
        Self::new(format!("must be {}", in_json(&wanted.to_string())))
    }

    fn unknown_variant(_: &str, known: &'static [&'static str]) -> Self {
        Self::new(format!("must be {}", one_of(known)))
    }

    fn unknown_field(name: &str, known: &'static [&'static str]) -> Self {
        Self::of_field(FieldFault::Unknown, name, unknown::rule(name, known))
    }

    fn missing_field(name: &'static str) -> Self {
        Self::of_field(FieldFault::Missing, name, "must be given")
    }

    fn duplicate_field(name: &'static str) -> Self {
        Self::of_field(FieldFault::Repeated, name, "must be given once")
    }
}

/// Formats a list of alternatives as "`a`", "`a` or `b`" or "one of `a`, `b`, `c`".
pub(super) fn one_of(words: &[&str]) -> String {
    match words {
        [] => "absent".to_owned(),
        [one] => format!("`{one}`"),
        [one, other] => format!("`{one}` or `{other}`"),
        words => format!("one of `{}`", words.join("`, `")),
    }
}

/// Describes the type of an unexpected value in JSON terms.
pub(super) fn sort(found: Unexpected) -> &'static str {
    match found {
        Unexpected::Bool(_) => "true or false",
        Unexpected::Unsigned(_) | Unexpected::Signed(_) => "a whole number",
        Unexpected::Float(_) => "a fraction",
        Unexpected::Str(_) | Unexpected::Char(_) | Unexpected::Bytes(_) => "a string",
        Unexpected::Unit | Unexpected::Option => "null",
        Unexpected::Seq => "a list",
        Unexpected::Map => "an object",
        _ => "this",
    }
}

/// Translates Serde's description of an expected type into JSON terms.
fn in_json(wanted: &str) -> &str {
    match wanted {
        "a sequence" => "a list",
        "a map" => "an object",
        "a boolean" => "true or false",
        "u8" => "a whole number of 0 to 255",
        "u16" => "a whole number of 0 to 65535",
        "u32" => "a whole number of 0 to 4294967295",
        "u64" | "usize" => "a whole number, 0 or more",
        "i32" | "i64" => "a whole number",
        _ if wanted.starts_with("struct ") => "an object",
        _ => wanted,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::de::Error;

    const SECRET: &str = "hunter2-16C7e42F292c6912E7710c83";

    #[test]
    fn a_value_is_never_repeated() {
        for fault in [
            Fault::invalid_type(Unexpected::Str(SECRET), &"u8"),
            Fault::invalid_value(Unexpected::Str(SECRET), &"a list"),
            Fault::unknown_variant(SECRET, &["a", "b"]),
            Fault::unknown_field(SECRET, &["a", "b"]),
            Fault::custom(format!("`{SECRET}` must be a network")),
            Fault::custom(format!("UUID parsing failed: found `{SECRET}` at 1")),
            Fault::new("must be a list").within(Step::Field(SECRET.to_owned())),
        ] {
            let problem = fault.to_string();
            assert!(!problem.contains("hunter2"), "{problem}");
        }
    }
}
