//! Finds a value for a parameter from its examples, its default or its only allowed value.

use super::document::{Document, array_items, object_entries, to_unquoted_string};
use serde_json::{Value, json};

/// Maximum depth of nested schemas to search.
const MAX_DEPTH: usize = 8;

pub(super) fn find_value(document: Document<'_>, parameter: &Value) -> Option<Value> {
    // A parameter defined with `content` is serialised as a single string, regardless of its type.
    if let Some((_, media)) = object_entries(&parameter["content"]).next() {
        let value =
            search(document, parameter, MAX_DEPTH).or_else(|| search(document, media, MAX_DEPTH));
        return value.map(|value| json!(to_unquoted_string(&value)));
    }
    search(document, parameter, MAX_DEPTH)
}

/// Returns `true` if the parameter's value comes from `default`, `enum` or `const`, so the API is
/// certain to accept it.
pub(super) fn is_known_valid(document: Document<'_>, parameter: &Value) -> bool {
    let schema = document.resolve(&parameter["schema"]).unwrap_or(&Value::Null);
    let keyword = |key: &str| parameter.get(key).or_else(|| schema.get(key));
    keyword("enum").or(keyword("const")).is_some()
        || keyword("default")
            .is_some_and(|default| find_value(document, parameter).as_ref() == Some(default))
}

/// Searches a parameter or schema for a usable value. Both are handled alike, because Swagger 2.0
/// puts schema keywords directly on parameters.
fn search(document: Document<'_>, fields: &Value, depth: usize) -> Option<Value> {
    let depth = depth.checked_sub(1)?;
    let named_examples = object_entries(&fields["examples"])
        .filter_map(|(_, example)| document.resolve(example).ok());
    let direct_value = [&fields["example"], &fields["x-example"]]
        .into_iter()
        .chain(named_examples.map(|example| &example["value"]))
        .chain(array_items(&fields["examples"]))
        .chain([&fields["default"], &fields["const"]])
        .chain(single_element(&fields["enum"]))
        .find(|value| !crate::lenient::is_empty(value));
    if direct_value.is_some() {
        return direct_value.cloned();
    }

    if let Some(item) = fields.get("items") {
        return search(document, item, depth).map(|item| json!([item]));
    }
    let referenced_schema =
        fields["$ref"].as_str().and_then(|reference| document.lookup_reference(reference).ok());
    let inner = fields.get("schema").or(referenced_schema).or_else(|| fields["allOf"].get(0));
    search(document, inner?, depth)
}

fn single_element(list: &Value) -> Option<&Value> {
    list.as_array().filter(|values| values.len() == 1)?.first()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_value_in_examples_default_const_or_enum() {
        let root = json!({ "openapi": "3.1.0", "seven": { "value": 7, "default": 7 } });
        let document = Document::new(&root).expect("a document");
        for parameter in [
            json!({ "example": 7, "schema": { "default": 1 } }),
            json!({ "x-example": 7 }),
            json!({ "examples": { "a": { "externalValue": "a" }, "b": { "$ref": "#/seven" } } }),
            json!({ "schema": { "examples": [7], "default": 1 } }),
            json!({ "schema": { "allOf": [{ "$ref": "#/seven" }] } }),
            json!({ "example": "", "schema": { "const": 7 } }),
            json!({ "enum": [7] }),
        ] {
            assert_eq!(find_value(document, &parameter), Some(json!(7)), "{parameter}");
        }
        let list = json!({ "schema": { "items": { "example": 7 } } });
        assert_eq!(find_value(document, &list), Some(json!([7])));
    }

    #[test]
    fn multi_value_enum_or_reference_cycle_yields_no_value() {
        let root = json!({ "openapi": "3.1.0", "loop": { "$ref": "#/loop" } });
        let document = Document::new(&root).expect("a document");
        assert_eq!(find_value(document, &json!({ "schema": { "enum": [1, 2] } })), None);
        assert_eq!(find_value(document, &json!({ "schema": { "$ref": "#/loop" } })), None);
    }
}
