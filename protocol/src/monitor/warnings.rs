//! Warnings about monitor settings that are valid but probably unintended.

use super::MonitorSpec;
use crate::schema::unknown_keywords;
use serde_json::Value;

impl MonitorSpec {
    /// Returns a warning for each schema keyword that has no effect.
    pub fn warnings(&self) -> Vec<String> {
        let schema_warnings = |(field, schema): (String, &Value)| {
            unknown_keywords(schema).into_iter().map(move |warning| format!("{field} {warning}"))
        };
        self.schemas().flat_map(schema_warnings).collect()
    }

    /// Returns the JSON Schemas of the monitor and its flow steps, each with its field path.
    pub(super) fn schemas(&self) -> impl Iterator<Item = (String, &Value)> {
        let fields = [("expect.schema", &self.expect.schema), ("warn.schema", &self.warn.schema)];
        let monitor_schemas = fields
            .into_iter()
            .filter_map(|(field, schema)| schema.as_ref().map(|schema| (field.to_owned(), schema)));
        let step_schemas = self.flow.steps.iter().enumerate().filter_map(|(index, step)| {
            step.warn
                .schema
                .as_ref()
                .map(|schema| (format!("flow.steps[{index}].warn.schema"), schema))
        });
        monitor_schemas.chain(step_schemas)
    }
}
