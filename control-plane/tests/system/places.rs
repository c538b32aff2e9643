//! Enumerates the fields of a request body from its OpenAPI schema.

use serde_json::{Map, Value, json};

/// Recursion limit, which exceeds the depth of any of our schemas.
const DEPTH: usize = 8;

/// Collects a JSON pointer to every field that `schema` allows, including one element of each array
/// and map.
pub(crate) fn fields(schema: &Value, document: &Value, place: String, found: &mut Vec<String>) {
    if let Some(name) = schema["$ref"].as_str() {
        return fields(document.pointer(&name[1..]).unwrap(), document, place, found);
    }
    if place.split('/').count() > DEPTH {
        return;
    }

    for sort in ["oneOf", "allOf", "anyOf"] {
        for one in schema[sort].as_array().into_iter().flatten() {
            fields(one, document, place.clone(), found);
        }
    }

    let named = schema["properties"].as_object().into_iter().flatten();
    let more = [("0", &schema["items"]), ("any", &schema["additionalProperties"])];
    let more = more.into_iter().filter(|(_, schema)| schema.is_object());
    for (name, schema) in named.map(|(name, schema)| (name.as_str(), schema)).chain(more) {
        let place = format!("{place}/{name}");
        found.push(place.clone());
        fields(schema, document, place, found);
    }
}

/// Returns `body` with `value` inserted at the given JSON pointer.
pub(crate) fn with(mut body: Value, place: &str, value: Value) -> Value {
    let mut at = &mut body;
    for name in place.split('/').skip(1) {
        at = if name == "0" {
            *at = json!([null]);
            &mut at[0]
        } else {
            if !at.is_object() {
                *at = Value::Object(Map::new());
            }
            &mut at[name]
        };
    }
    *at = value;
    body
}
