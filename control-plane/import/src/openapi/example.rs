//! Finds a value for a parameter from its examples, its default or its only allowed value.

use super::document::{Document, entries, items, plain};
use serde_json::{Value, json};

/// Maximum depth of nested schemas to search.
const DEPTH: usize = 8;

pub(super) fn of(document: Document<'_>, parameter: &Value) -> Option<Value> {
    // A parameter defined with `content` is serialised as a single string, regardless of its type.
    if let Some((_, media)) = entries(&parameter["content"]).next() {
        let value = search(document, parameter, DEPTH).or_else(|| search(document, media, DEPTH));
        return value.map(|value| json!(plain(&value)));
    }
    search(document, parameter, DEPTH)
}

/// Returns `true` if the parameter's value comes from `default`, `enum` or `const`, so the API is
/// certain to accept it.
pub(super) fn is_fixed(document: Document<'_>, parameter: &Value) -> bool {
    let schema = document.resolve(&parameter["schema"]).unwrap_or(&Value::Null);
    let has = |key: &str| parameter.get(key).or_else(|| schema.get(key));
    has("enum").or(has("const")).is_some()
        || has("default").is_some_and(|it| of(document, parameter).as_ref() == Some(it))
}

/// Searches a parameter or schema for a usable value. Both are handled alike, because Swagger 2.0
/// puts schema keywords directly on parameters.
fn search(document: Document<'_>, fields: &Value, depth: usize) -> Option<Value> {
    let depth = depth.checked_sub(1)?;
    let named = entries(&fields["examples"]).filter_map(|(_, one)| document.resolve(one).ok());
    let own = [&fields["example"], &fields["x-example"]]
        .into_iter()
        .chain(named.map(|example| &example["value"]))
        .chain(items(&fields["examples"]))
        .chain([&fields["default"], &fields["const"]])
        .chain(only(&fields["enum"]))
        .find(|value| !crate::loose::is_empty(value));
    if own.is_some() {
        return own.cloned();
    }

    if let Some(item) = fields.get("items") {
        return search(document, item, depth).map(|item| json!([item]));
    }
    let referenced = fields["$ref"].as_str().and_then(|one| document.target(one).ok());
    let inner = fields.get("schema").or(referenced).or_else(|| fields["allOf"].get(0));
    search(document, inner?, depth)
}

fn only(list: &Value) -> Option<&Value> {
    list.as_array().filter(|values| values.len() == 1)?.first()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_source_gives_a_value() {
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
            assert_eq!(of(document, &parameter), Some(json!(7)), "{parameter}");
        }
        let list = json!({ "schema": { "items": { "example": 7 } } });
        assert_eq!(of(document, &list), Some(json!([7])));
    }

    #[test]
    fn a_choice_or_a_loop_gives_no_value() {
        let root = json!({ "openapi": "3.1.0", "loop": { "$ref": "#/loop" } });
        let document = Document::new(&root).expect("a document");
        assert_eq!(of(document, &json!({ "schema": { "enum": [1, 2] } })), None);
        assert_eq!(of(document, &json!({ "schema": { "$ref": "#/loop" } })), None);
    }
}
