//! What is valid in a monitor, but probably a mistake.

use super::MonitorSpec;
use crate::schema::unknown_keywords;
use serde_json::Value;

impl MonitorSpec {
    /// A sentence for each part that checks nothing.
    pub fn warnings(&self) -> Vec<String> {
        let of_schema = |(field, schema): (String, &Value)| {
            unknown_keywords(schema).into_iter().map(move |what| format!("{field} {what}"))
        };
        self.schemas().flat_map(of_schema).collect()
    }

    /// Its schemas and those of its steps, each with its field.
    pub(super) fn schemas(&self) -> impl Iterator<Item = (String, &Value)> {
        let own = [("expect.schema", &self.expect.schema), ("warn.schema", &self.warn.schema)];
        let own = own.into_iter().filter_map(|(at, it)| it.as_ref().map(|it| (at.to_owned(), it)));
        let of_steps = self.flow.steps.iter().enumerate().filter_map(|(index, step)| {
            step.warn.schema.as_ref().map(|it| (format!("flow.steps[{index}].warn.schema"), it))
        });
        own.chain(of_steps)
    }
}
