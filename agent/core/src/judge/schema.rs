//! Validates a response against the JSON schemas in `expect.schema` and `warn.schema`.

use super::Judgement;
use hyperverge_protocol::expression::Facts;
use hyperverge_protocol::failure::FailureMessage;
use hyperverge_protocol::limits::MAX_SCHEMA_STEPS;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::schema::Schema;

/// A monitor's compiled schemas. They are boxed because few monitors have any.
#[derive(Debug)]
pub(super) struct Schemas {
    expect: Option<Box<Schema>>,
    warn: Option<Box<Schema>>,
}

impl Schemas {
    pub(super) fn new(spec: &MonitorSpec) -> Result<Self, FieldProblem> {
        let compile = |field: &str, source: Option<&serde_json::Value>| {
            let schema = source.map(|source| Schema::compile(source).map(Box::new));
            schema.transpose().map_err(|rule| FieldProblem::new(field, rule.to_string()))
        };
        Ok(Self {
            expect: compile("expect.schema", spec.expect.schema.as_ref())?,
            warn: compile("warn.schema", spec.warn.schema.as_ref())?,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.expect.is_none() && self.warn.is_none()
    }

    pub(super) fn must(&self, facts: &Facts<'_>) -> Result<(), Judgement> {
        judge(self.expect.as_deref(), facts).map_err(|why| Judgement::fail(Reason::Schema, why))
    }

    pub(super) fn should(&self, facts: &Facts<'_>) -> Result<(), Judgement> {
        judge(self.warn.as_deref(), facts).map_err(|why| Judgement::degraded(Reason::Schema, why))
    }
}

fn judge(schema: Option<&Schema>, facts: &Facts<'_>) -> Result<(), FailureMessage> {
    let Some(schema) = schema else { return Ok(()) };
    let answer = facts.body_as_json().map_err(|why| format!("the schema cannot apply: {why}"))?;
    schema.verify(answer, facts.body_bytes(), facts.factor() * MAX_SCHEMA_STEPS).map_err(Into::into)
}
