//! Reduces a JSON schema to the properties that clients depend on.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum depth to which references are followed.
const MAX_REF_DEPTH: usize = 16;

/// A schema with its references, `allOf` parts and alternatives merged.
#[derive(Debug, Default)]
pub(super) struct FlatSchema {
    /// The allowed types. Empty means any type.
    pub(super) types: BTreeSet<String>,
    /// The allowed enum values. Empty means any value.
    pub(super) enum_values: BTreeSet<String>,
    pub(super) fields: BTreeMap<String, Value>,
    pub(super) required: BTreeSet<String>,
    pub(super) items: Option<Value>,
}

/// Flattens `schema`, resolving its references against `document`.
pub(super) fn flatten_schema(document: &Value, schema: &Value) -> FlatSchema {
    flatten_to_depth(document, schema, MAX_REF_DEPTH)
}

fn flatten_to_depth(document: &Value, schema: &Value, remaining_depth: usize) -> FlatSchema {
    let recurse = |schema| flatten_to_depth(document, schema, remaining_depth - 1);
    if remaining_depth == 0 {
        return FlatSchema::default();
    }
    if let Some(target) = schema["$ref"].as_str().and_then(|target| target.strip_prefix('#')) {
        return document.pointer(target).map(recurse).unwrap_or_default();
    }

    let mut flat = FlatSchema {
        types: string_set(&schema["type"]),
        enum_values: array_items(&schema["enum"]).map(ToString::to_string).collect(),
        fields: schema["properties"].as_object().cloned().unwrap_or_default().into_iter().collect(),
        required: string_set(&schema["required"]),
        items: schema.get("items").cloned(),
    };
    for part in array_items(&schema["allOf"]) {
        let part = recurse(part);
        flat.required.extend(part.required.iter().cloned());
        flat.merge(part);
    }

    for alternatives in [&schema["oneOf"], &schema["anyOf"]] {
        let alternatives: Vec<_> = array_items(alternatives).map(recurse).collect();
        // A field is only guaranteed if every object alternative requires it.
        let objects = alternatives.iter().filter(|variant| !variant.fields.is_empty());
        let always_required = objects
            .map(|variant| variant.required.clone())
            .reduce(|common, variant| &common & &variant);
        flat.required.extend(always_required.unwrap_or_default());
        alternatives.into_iter().for_each(|variant| flat.merge(variant));
    }
    flat
}

impl FlatSchema {
    fn merge(&mut self, other: Self) {
        self.types.extend(other.types);
        self.enum_values.extend(other.enum_values);
        self.fields.extend(other.fields);
        self.items = self.items.take().or(other.items);
    }
}

/// Converts a string or an array of strings to a set.
fn string_set(value: &Value) -> BTreeSet<String> {
    let single_value = value.as_str().map(str::to_owned);
    single_value
        .into_iter()
        .chain(array_items(value).filter_map(Value::as_str).map(str::to_owned))
        .collect()
}

fn array_items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn flatten_schema_merges_ref_all_of_and_one_of() {
        let document = json!({ "schemas": {
            "Named": { "type": "object", "properties": { "name": {} }, "required": ["name"] },
        } });
        let name_schema = json!({ "$ref": "#/schemas/Named" });
        let size_schema =
            json!({ "type": "object", "properties": { "size": {} }, "required": ["size"] });
        let all_of = flatten_schema(&document, &json!({ "allOf": [name_schema, size_schema] }));
        assert_eq!(all_of.required, ["name", "size"].map(str::to_owned).into());
        let one_of = flatten_schema(
            &document,
            &json!({ "oneOf": [{ "type": "null" }, name_schema, size_schema] }),
        );
        assert_eq!(one_of.fields.len(), 2);
        assert!(one_of.required.is_empty());
        assert_eq!(one_of.types, ["null", "object"].map(str::to_owned).into());
    }
}
