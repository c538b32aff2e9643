//! Reduces a JSON schema to the properties that clients depend on.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum depth to which references are followed.
const REFERENCES: usize = 16;

/// A schema with its references, `allOf` parts and alternatives merged.
#[derive(Debug, Default)]
pub(super) struct Shape {
    /// The allowed types. Empty means any type.
    pub(super) types: BTreeSet<String>,
    /// The allowed enum values. Empty means any value.
    pub(super) words: BTreeSet<String>,
    pub(super) fields: BTreeMap<String, Value>,
    pub(super) required: BTreeSet<String>,
    pub(super) items: Option<Value>,
}

/// Flattens `schema`, resolving its references against `document`.
pub(super) fn shape(document: &Value, schema: &Value) -> Shape {
    follow(document, schema, REFERENCES)
}

fn follow(document: &Value, schema: &Value, references: usize) -> Shape {
    let deeper = |schema| follow(document, schema, references - 1);
    if references == 0 {
        return Shape::default();
    }
    if let Some(target) = schema["$ref"].as_str().and_then(|target| target.strip_prefix('#')) {
        return document.pointer(target).map(deeper).unwrap_or_default();
    }

    let mut shape = Shape {
        types: strings(&schema["type"]),
        words: list(&schema["enum"]).map(ToString::to_string).collect(),
        fields: schema["properties"].as_object().cloned().unwrap_or_default().into_iter().collect(),
        required: strings(&schema["required"]),
        items: schema.get("items").cloned(),
    };
    for part in list(&schema["allOf"]) {
        let part = deeper(part);
        shape.required.extend(part.required.iter().cloned());
        shape.merge(part);
    }

    for alternatives in [&schema["oneOf"], &schema["anyOf"]] {
        let alternatives: Vec<_> = list(alternatives).map(deeper).collect();
        // A field is only guaranteed if every object alternative requires it.
        let objects = alternatives.iter().filter(|one| !one.fields.is_empty());
        let common = objects.map(|one| one.required.clone()).reduce(|all, one| &all & &one);
        shape.required.extend(common.unwrap_or_default());
        alternatives.into_iter().for_each(|one| shape.merge(one));
    }
    shape
}

impl Shape {
    fn merge(&mut self, other: Self) {
        self.types.extend(other.types);
        self.words.extend(other.words);
        self.fields.extend(other.fields);
        self.items = self.items.take().or(other.items);
    }
}

/// Converts a string or an array of strings to a set.
fn strings(value: &Value) -> BTreeSet<String> {
    let one = value.as_str().map(str::to_owned);
    one.into_iter().chain(list(value).filter_map(Value::as_str).map(str::to_owned)).collect()
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn references_and_alternatives_are_one_shape() {
        let document = json!({ "schemas": {
            "Named": { "type": "object", "properties": { "name": {} }, "required": ["name"] },
        } });
        let named = json!({ "$ref": "#/schemas/Named" });
        let more = json!({ "type": "object", "properties": { "size": {} }, "required": ["size"] });
        let both = shape(&document, &json!({ "allOf": [named, more] }));
        assert_eq!(both.required, ["name", "size"].map(str::to_owned).into());
        let either = shape(&document, &json!({ "oneOf": [{ "type": "null" }, named, more] }));
        assert_eq!(either.fields.len(), 2);
        assert!(either.required.is_empty());
        assert_eq!(either.types, ["null", "object"].map(str::to_owned).into());
    }
}
