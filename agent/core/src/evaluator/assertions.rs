//! Evaluates a monitor's `assert`, `warn.assert` and `measure` expressions, and a flow step's `take`
//! and `until` expressions.

use super::Violation;
use hyperverge_protocol::expression::{CompileError, Expression, Facts, ResponseUsage};
use hyperverge_protocol::failure::FailureMessage;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::outcome::{Measurements, Reason};
use hyperverge_protocol::problem::FieldProblem;
use serde_json::Value;
use std::collections::BTreeMap;

type NamedExpressions = Vec<(String, Expression)>;

#[derive(Debug)]
pub(super) struct Assertions {
    required: Vec<Expression>,
    warnings: Vec<Expression>,
    measurements: NamedExpressions,
    /// Expressions that extract values for later steps of a flow.
    extractions: NamedExpressions,
    /// Boxed to save space, since few monitors have an `until` condition.
    until_condition: Option<Box<Expression>>,
}

impl Assertions {
    /// Compiles the expressions in `spec`. A flow step is passed as an `http` spec that contains
    /// only that step.
    pub(super) fn new(spec: &MonitorSpec) -> Result<Self, FieldProblem> {
        let field_error =
            |field: String| move |error: CompileError| FieldProblem::new(field, error.to_string());
        let compile_condition =
            |field, source: &str| Expression::parse(source, spec.kind).map_err(field_error(field));
        let compile_named = |field: &str, sources: &BTreeMap<String, String>| {
            let compile = |(name, source): (&String, &String)| {
                let value = Expression::parse_value(source, spec.kind);
                Ok((name.clone(), value.map_err(field_error(format!("{field}.{name}")))?))
            };
            sources.iter().map(compile).collect::<Result<NamedExpressions, FieldProblem>>()
        };
        let compile_list = |field: &str, sources: &[String]| {
            let sources = sources.iter().enumerate();
            sources
                .map(|(index, source)| compile_condition(format!("{field}[{index}]"), source))
                .collect::<Result<Vec<Expression>, FieldProblem>>()
        };

        let step = if spec.kind == Kind::Http { spec.flow.steps.first() } else { None };
        let until = step.and_then(|step| step.until.as_ref());
        Ok(Self {
            required: compile_list("assert", &spec.assert)?,
            warnings: compile_list("warn.assert", &spec.warn.assert)?,
            measurements: compile_named("measure", &spec.measure)?,
            extractions: step.map_or(Ok(Vec::new()), |step| compile_named("take", &step.take))?,
            until_condition: until
                .map(|source| compile_condition("until".to_owned(), source).map(Box::new))
                .transpose()?,
        })
    }

    pub(super) fn required_inputs(&self) -> ResponseUsage {
        let named_expressions =
            self.measurements.iter().chain(&self.extractions).map(|(_, expression)| expression);
        let assertions = self.required.iter().chain(&self.warnings);
        let expressions =
            assertions.chain(named_expressions).chain(self.until_condition.as_deref());
        expressions.map(Expression::response_usage).fold(
            ResponseUsage::default(),
            |combined, inputs| ResponseUsage {
                body: combined.body || inputs.body,
                headers: combined.headers || inputs.headers,
            },
        )
    }

    /// Returns the field of the first assertion that requires something to be absent from the body.
    pub(super) fn first_negative_assertion(&self) -> Option<String> {
        let find = |field: &str, expressions: &[Expression]| {
            let index = expressions.iter().position(Expression::has_negated_body_test)?;
            Some(format!("{field}[{index}]"))
        };
        find("assert", &self.required).or_else(|| find("warn.assert", &self.warnings))
    }

    pub(super) fn check_required(&self, facts: &Facts<'_>) -> Result<(), Violation> {
        self.required
            .iter()
            .try_for_each(|expression| expression.verify(facts).map_err(assertion_failure))
    }

    pub(super) fn check_warnings(&self, facts: &Facts<'_>) -> Result<(), Violation> {
        facts.renew_budget();
        self.warnings
            .iter()
            .try_for_each(|expression| expression.verify(facts))
            .map_err(|message| Violation::degraded(Reason::Assertion, message))
    }

    /// Returns `true` if all required assertions that read the body pass. Warnings are left out, so
    /// that they can't keep a stream open until the check times out.
    pub(super) fn body_assertions_pass(&self, facts: &Facts<'_>) -> bool {
        self.required
            .iter()
            .all(|expression| !expression.response_usage().body || expression.verify(facts).is_ok())
    }

    /// Checks the step's `until` condition. An error means that the step must be repeated.
    pub(super) fn check_until(&self, facts: &Facts<'_>) -> Result<(), Violation> {
        let result = self.until_condition.as_ref().map_or(Ok(()), |until| until.verify(facts));
        facts.renew_budget();
        result.map_err(assertion_failure)
    }

    /// Evaluates the `take` expressions, returning a name and value or an error for each.
    pub(super) fn extract_values(
        &self,
        facts: &Facts<'_>,
    ) -> Vec<Result<(String, Value), Violation>> {
        facts.renew_budget();
        let extract = |(name, expression): &(String, Expression)| {
            expression.value(facts).map(|value| (name.clone(), value)).map_err(assertion_failure)
        };
        self.extractions.iter().map(extract).collect()
    }

    /// Evaluates the `measure` expressions, skipping values that are missing from the response.
    pub(super) fn measure(&self, facts: &Facts<'_>) -> Measurements {
        facts.renew_budget();
        let expressions = self.measurements.iter();
        Measurements::new(
            expressions
                .filter_map(|(name, expression)| Some((name.clone(), expression.number(facts)?))),
        )
    }
}

fn assertion_failure(message: impl Into<FailureMessage>) -> Violation {
    Violation::fail(Reason::Assertion, message)
}
