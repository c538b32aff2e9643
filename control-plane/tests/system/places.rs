//! Enumerates the fields of a request body from its OpenAPI schema.

use serde_json::{Map, Value, json};

/// Recursion limit, which exceeds the depth of any of our schemas.
const MAX_DEPTH: usize = 8;

/// Collects a JSON pointer to every field that `schema` allows, including one element of each array
/// and map.
pub(crate) fn collect_field_pointers(
    schema: &Value,
    document: &Value,
    pointer: String,
    pointers: &mut Vec<String>,
) {
    if let Some(name) = schema["$ref"].as_str() {
        return collect_field_pointers(
            document.pointer(&name[1..]).unwrap(),
            document,
            pointer,
            pointers,
        );
    }
    if pointer.split('/').count() > MAX_DEPTH {
        return;
    }

    for combinator in ["oneOf", "allOf", "anyOf"] {
        for variant in schema[combinator].as_array().into_iter().flatten() {
            collect_field_pointers(variant, document, pointer.clone(), pointers);
        }
    }

    let properties = schema["properties"].as_object().into_iter().flatten();
    let elements = [("0", &schema["items"]), ("any", &schema["additionalProperties"])];
    let elements = elements.into_iter().filter(|(_, schema)| schema.is_object());
    for (name, schema) in properties.map(|(name, schema)| (name.as_str(), schema)).chain(elements) {
        let child_pointer = format!("{pointer}/{name}");
        pointers.push(child_pointer.clone());
        collect_field_pointers(schema, document, child_pointer, pointers);
    }
}

/// Returns `body` with `value` inserted at the given JSON pointer.
pub(crate) fn with_value_at(mut body: Value, pointer: &str, value: Value) -> Value {
    let mut node = &mut body;
    for name in pointer.split('/').skip(1) {
        node = if name == "0" {
            *node = json!([null]);
            &mut node[0]
        } else {
            if !node.is_object() {
                *node = Value::Object(Map::new());
            }
            &mut node[name]
        };
    }
    *node = value;
    body
}
