//! Warnings about monitor settings that are valid but probably unintended.

use super::MonitorSpec;
use crate::schema::unknown_keywords;
use serde_json::Value;

impl MonitorSpec {
    /// Returns a warning for each schema keyword that has no effect.
    pub fn warnings(&self) -> Vec<String> {
        let of_schema = |(field, schema): (String, &Value)| {
            unknown_keywords(schema).into_iter().map(move |what| format!("{field} {what}"))
        };
        self.schemas().flat_map(of_schema).collect()
    }

    /// Returns the JSON Schemas of the monitor and its flow steps, each with its field path.
    pub(super) fn schemas(&self) -> impl Iterator<Item = (String, &Value)> {
        let own = [("expect.schema", &self.expect.schema), ("warn.schema", &self.warn.schema)];
        let own = own.into_iter().filter_map(|(at, it)| it.as_ref().map(|it| (at.to_owned(), it)));
        let of_steps = self.flow.steps.iter().enumerate().filter_map(|(index, step)| {
            step.warn.schema.as_ref().map(|it| (format!("flow.steps[{index}].warn.schema"), it))
        });
        own.chain(of_steps)
    }
}
