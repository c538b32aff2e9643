//! Validates the expressions in `assert`, `warn.assert` and `measure`.

use super::Problems;
use crate::expression::{CompileError, Expression};
use crate::limits::{MAX_ASSERTIONS, MAX_MEASUREMENTS, MAX_NAME_BYTES};
use crate::monitor::{Kind, MonitorSpec};
use crate::placeholders::UUID;
use std::collections::BTreeSet;

/// Determines the variables available to an expression.
pub(crate) struct Scope<'a> {
    pub(crate) kind: Kind,
    /// The keys available in `values`.
    pub(crate) values: &'a BTreeSet<&'a str>,
}

impl Scope<'_> {
    /// Validates an expression that must evaluate to a boolean.
    pub(crate) fn check_assertion(&self, source: &str, field: &str, problems: &mut Problems) {
        self.check_parsed(Expression::parse(source, self.kind), field, problems);
    }

    /// Validates an expression that may evaluate to any type.
    pub(crate) fn check_value(&self, source: &str, field: &str, problems: &mut Problems) {
        self.check_parsed(Expression::parse_value(source, self.kind), field, problems);
    }

    fn check_parsed(
        &self,
        parse_result: Result<Expression, CompileError>,
        field: &str,
        problems: &mut Problems,
    ) {
        let expression = match parse_result {
            Ok(expression) => expression,
            Err(error) => return problems.require(false, field, error.to_string()),
        };
        problems.record_pattern_usage(field, &expression.patterns());
        if let Some(name) = expression.value_names().find(|name| !self.values.contains(name)) {
            problems.require(
                false,
                field,
                format!("uses values.{name}, which is not extracted by an earlier step"),
            );
        }
    }
}

pub(super) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    let captured_names =
        spec.flow.steps.iter().flat_map(|step| step.take.keys()).map(String::as_str);
    let has_uuid = spec.kind == Kind::Flow || spec.http.placeholders;
    let values = captured_names.chain(has_uuid.then_some(UUID)).collect();
    let scope = Scope { kind: spec.kind, values: &values };
    check_measure(spec, &scope, problems);
    check_assertions("assert", &spec.assert, &scope, problems);
    check_assertions("warn.assert", &spec.warn.assert, &scope, problems);
}

fn check_assertions(field: &str, sources: &[String], scope: &Scope<'_>, problems: &mut Problems) {
    if sources.len() > MAX_ASSERTIONS {
        return problems.require(false, field, "must contain at most 16 expressions");
    }
    for (index, source) in sources.iter().enumerate() {
        scope.check_assertion(source, &format!("{field}[{index}]"), problems);
    }
}

fn check_measure(spec: &MonitorSpec, scope: &Scope<'_>, problems: &mut Problems) {
    if !spec.measure.is_empty() && !matches!(spec.kind, Kind::Http | Kind::Flow) {
        return problems.require(false, "measure", "is only supported for http and flow checks");
    }

    problems.require(
        spec.measure.len() <= MAX_MEASUREMENTS,
        "measure",
        "must contain at most 8 measurements",
    );
    for (name, source) in spec.measure.iter().take(MAX_MEASUREMENTS) {
        let field = format!("measure.{name}");
        let is_valid_name = (1..=MAX_NAME_BYTES).contains(&name.len())
            && name.bytes().all(|b| b.is_ascii_alphanumeric() || b"_-.".contains(&b));
        problems.require(
            is_valid_name,
            &field,
            "must have a name of 1 to 63 letters, digits, _, - and .",
        );
        scope.check_value(source, &field, problems);
    }
}
