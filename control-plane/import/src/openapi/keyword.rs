//! Translates keywords that contain no subschemas to JSON Schema 2020-12.
//!
//! Only known keywords with well-formed values are kept. This removes annotations and extensions,
//! and prevents a mistake such as `required: true` from invalidating the whole schema.

use super::document::items;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

const TYPES: [&str; 7] = ["array", "boolean", "integer", "null", "number", "object", "string"];
/// Keywords that can reject null even if `type` allows it.
const COMBINATIONS: [&str; 7] = ["$ref", "allOf", "anyOf", "const", "if", "not", "oneOf"];

/// Returns the schema's own validation keywords, excluding subschemas. `write_only` properties are
/// made optional, because responses omit them.
pub(super) fn rules(
    schema: &Map<String, Value>,
    write_only: &BTreeSet<&str>,
) -> Map<String, Value> {
    let rule = |keyword: &str, value: &Value| match keyword {
        "type" => types(value),
        "const" => Some(value.clone()),
        "enum" => value.as_array().filter(|values| !values.is_empty()).map(|_| value.clone()),
        "required" => names(value, write_only),
        "dependentRequired" => {
            let lists = value.as_object()?.iter();
            let lists = lists.filter_map(|(name, list)| Some((name, names(list, write_only)?)));
            Some(lists.collect())
        }
        "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum" => {
            value.is_number().then(|| value.clone())
        }
        "multipleOf" => value.as_f64().filter(|factor| *factor > 0.0).map(|_| value.clone()),
        "minLength" | "maxLength" | "minItems" | "maxItems" | "minProperties" | "maxProperties"
        | "minContains" | "maxContains" => value.as_u64().map(Value::from),
        "uniqueItems" => (value == true).then(|| value.clone()),
        _ => None,
    };

    let kept = schema.iter().filter_map(|(key, value)| Some((key.clone(), rule(key, value)?)));
    let mut rules: Map<String, Value> = kept.collect();
    for (flag, bound) in [("exclusiveMinimum", "minimum"), ("exclusiveMaximum", "maximum")] {
        if schema.get(flag) == Some(&Value::Bool(true))
            && let Some(number) = rules.remove(bound)
        {
            rules.insert(flag.to_owned(), number);
        }
    }
    rules
}

/// Translates the `type` keyword. Returns `None` for non-JSON types such as `file`.
fn types(value: &Value) -> Option<Value> {
    let known = |one: &Value| {
        // YAML parses an unquoted `null` as a null value rather than a string.
        let word = if one.is_null() { "null" } else { one.as_str()? };
        TYPES.into_iter().find(|known| *known == word)
    };
    match value {
        Value::String(_) => known(value).map(Value::from),
        _ => {
            let types: BTreeSet<&str> = items(value).map(known).collect::<Option<_>>()?;
            (!types.is_empty()).then(|| json!(types))
        }
    }
}

fn names(list: &Value, write_only: &BTreeSet<&str>) -> Option<Value> {
    let names = items(list).filter_map(Value::as_str).filter(|name| !write_only.contains(name));
    let names: BTreeSet<&str> = names.collect();
    (!names.is_empty()).then(|| json!(names))
}

pub(super) fn is_nullable(schema: &Value) -> bool {
    schema["nullable"] == true || schema["x-nullable"] == true
}

/// Extends a translated schema to also accept null.
pub(super) fn or_null(mut rules: Map<String, Value>) -> Value {
    if COMBINATIONS.into_iter().any(|keyword| rules.contains_key(keyword)) {
        return json!({ "anyOf": [{ "type": "null" }, rules] });
    }

    for (keyword, null) in [("type", json!("null")), ("enum", Value::Null)] {
        let Some(allowed) = rules.get_mut(keyword) else { continue };
        if allowed.is_string() {
            *allowed = json!([allowed]);
        }
        if let Value::Array(allowed) = allowed
            && !allowed.contains(&null)
        {
            allowed.push(null);
        }
    }
    Value::Object(rules)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn translated(schema: &Value) -> Map<String, Value> {
        rules(schema.as_object().expect("an object"), &BTreeSet::new())
    }

    #[test]
    fn old_and_malformed_keywords_become_valid() {
        for (schema, expected) in [
            (json!({ "minimum": 1, "exclusiveMinimum": true }), json!({ "exclusiveMinimum": 1 })),
            (json!({ "maximum": 1, "exclusiveMaximum": false }), json!({ "maximum": 1 })),
            (json!({ "type": "file", "required": true, "maxLength": "1" }), json!({})),
            (json!({ "type": ["string", null] }), json!({ "type": ["null", "string"] })),
            (json!({ "required": ["a", "a"], "enum": [] }), json!({ "required": ["a"] })),
        ] {
            assert_eq!(Value::Object(translated(&schema)), expected);
        }
    }

    #[test]
    fn nullable_schemas_accept_null() {
        let listed = translated(&json!({ "type": "string", "enum": ["a"] }));
        assert_eq!(or_null(listed), json!({ "type": ["string", "null"], "enum": ["a", null] }));
        let constant = translated(&json!({ "const": 1 }));
        assert_eq!(or_null(constant), json!({ "anyOf": [{ "type": "null" }, { "const": 1 }] }));
    }
}
