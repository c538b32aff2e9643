//! Evaluates a monitor's `assert` and `measure` expressions, and a flow step's `take` and `until`
//! expressions.

use super::Judgement;
use hyperverge_protocol::expression::{Expression, Facts, CompileError, ResponseUsage};
use hyperverge_protocol::failure::FailureMessage;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::outcome::{Measurements, Reason};
use hyperverge_protocol::problem::FieldProblem;
use serde_json::Value;
use std::collections::BTreeMap;

type Named = Vec<(String, Expression)>;

#[derive(Debug)]
pub(super) struct Assertions {
    expressions: Vec<Expression>,
    measures: Named,
    /// Expressions that extract values for later steps of a flow.
    takes: Named,
    /// Boxed to save space, since few monitors have an `until` condition.
    until: Option<Box<Expression>>,
}

impl Assertions {
    /// Compiles the expressions in `spec`. A flow step is passed as an `http` spec that contains
    /// only that step.
    pub(super) fn new(spec: &MonitorSpec) -> Result<Self, FieldProblem> {
        let refused = |field: String| move |rule: CompileError| FieldProblem::new(field, rule.to_string());
        let test = |field, source| Expression::parse(source, spec.kind).map_err(refused(field));
        let named = |field: &str, sources: &BTreeMap<String, String>| {
            let compile = |(name, source): (&String, &String)| {
                let value = Expression::parse_value(source, spec.kind);
                Ok((name.clone(), value.map_err(refused(format!("{field}.{name}")))?))
            };
            sources.iter().map(compile).collect::<Result<Named, FieldProblem>>()
        };

        let sources = spec.assert.iter().enumerate();
        let expressions = sources.map(|(index, source)| test(format!("assert[{index}]"), source));
        let step = if spec.kind == Kind::Http { spec.flow.steps.first() } else { None };
        let until = step.and_then(|step| step.until.as_ref());
        Ok(Self {
            expressions: expressions.collect::<Result<_, _>>()?,
            measures: named("measure", &spec.measure)?,
            takes: step.map_or(Ok(Vec::new()), |step| named("take", &step.take))?,
            until: until
                .map(|source| test("until".to_owned(), source).map(Box::new))
                .transpose()?,
        })
    }

    pub(super) fn uses(&self) -> ResponseUsage {
        let named = self.measures.iter().chain(&self.takes).map(|(_, expression)| expression);
        let all = self.expressions.iter().chain(named).chain(self.until.as_deref());
        all.map(Expression::response_usage).fold(ResponseUsage::default(), |all, one| ResponseUsage {
            body: all.body || one.body,
            headers: all.headers || one.headers,
        })
    }

    /// Returns the index of the first assertion that requires something to be absent from the body.
    pub(super) fn denial(&self) -> Option<usize> {
        self.expressions.iter().position(Expression::has_negated_body_test)
    }

    pub(super) fn must(&self, facts: &Facts<'_>) -> Result<(), Judgement> {
        self.expressions.iter().try_for_each(|expression| expression.verify(facts).map_err(failed))
    }

    /// Returns `true` if all assertions that read the body pass.
    pub(super) fn hold_for_body(&self, facts: &Facts<'_>) -> bool {
        self.expressions.iter().all(|it| !it.response_usage().body || it.verify(facts).is_ok())
    }

    /// Checks the step's `until` condition. An error means that the step must be repeated.
    pub(super) fn until(&self, facts: &Facts<'_>) -> Result<(), Judgement> {
        let judged = self.until.as_ref().map_or(Ok(()), |until| until.verify(facts));
        facts.renew_budget();
        judged.map_err(failed)
    }

    /// Evaluates the `take` expressions, returning a name and value or an error for each.
    pub(super) fn take(&self, facts: &Facts<'_>) -> Vec<Result<(String, Value), Judgement>> {
        facts.renew_budget();
        let take = |(name, expression): &(String, Expression)| {
            expression.value(facts).map(|value| (name.clone(), value)).map_err(failed)
        };
        self.takes.iter().map(take).collect()
    }

    /// Evaluates the `measure` expressions, skipping values that are missing from the response.
    pub(super) fn measure(&self, facts: &Facts<'_>) -> Measurements {
        facts.renew_budget();
        let numbers = self.measures.iter();
        Measurements::new(numbers.filter_map(|(name, it)| Some((name.clone(), it.number(facts)?))))
    }
}

fn failed(message: impl Into<FailureMessage>) -> Judgement {
    Judgement::fail(Reason::Assertion, message)
}
