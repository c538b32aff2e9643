//! Validates the expressions in `assert` and `measure`.

use super::Problems;
use crate::expression::{Expression, Rule};
use crate::limits::{ASSERTIONS, MEASUREMENTS, NAME_BYTES};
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
    pub(crate) fn test(&self, source: &str, field: &str, found: &mut Problems) {
        self.check(Expression::parse(source, self.kind), field, found);
    }

    /// Validates an expression that may evaluate to any type.
    pub(crate) fn value(&self, source: &str, field: &str, found: &mut Problems) {
        self.check(Expression::parse_value(source, self.kind), field, found);
    }

    fn check(&self, parsed: Result<Expression, Rule>, field: &str, found: &mut Problems) {
        let expression = match parsed {
            Ok(expression) => expression,
            Err(rule) => return found.unless(false, field, rule.to_string()),
        };
        found.patterns(field, &expression.patterns());
        if let Some(name) = expression.value_names().find(|name| !self.values.contains(name)) {
            found.unless(false, field, format!("uses values.{name}, which no earlier step takes"));
        }
    }
}

pub(super) fn check(spec: &MonitorSpec, found: &mut Problems) {
    let taken = spec.flow.steps.iter().flat_map(|step| step.take.keys()).map(String::as_str);
    let has_id = spec.kind == Kind::Flow || spec.http.placeholders;
    let values = taken.chain(has_id.then_some(UUID)).collect();
    let scope = Scope { kind: spec.kind, values: &values };
    check_measure(spec, &scope, found);

    if spec.assert.len() > ASSERTIONS {
        return found.unless(false, "assert", "must be at most 16 expressions");
    }
    for (index, source) in spec.assert.iter().enumerate() {
        scope.test(source, &format!("assert[{index}]"), found);
    }
}

fn check_measure(spec: &MonitorSpec, scope: &Scope<'_>, found: &mut Problems) {
    if !spec.measure.is_empty() && !matches!(spec.kind, Kind::Http | Kind::Flow) {
        return found.unless(false, "measure", "must be absent unless kind is http or flow");
    }

    found.unless(spec.measure.len() <= MEASUREMENTS, "measure", "must be at most 8 numbers");
    for (name, source) in spec.measure.iter().take(MEASUREMENTS) {
        let field = format!("measure.{name}");
        let is_name = (1..=NAME_BYTES).contains(&name.len())
            && name.bytes().all(|b| b.is_ascii_alphanumeric() || b"_-.".contains(&b));
        found.unless(is_name, &field, "must have a name of 1 to 63 letters, digits, _, - and .");
        scope.value(source, &field, found);
    }
}
