//! Relaxes an API schema to accept every form that `apply` accepts.
//!
//! The OpenAPI document only describes the canonical form. Files may also use enum values in any
//! case, numbers as strings, a single value in place of a list, null for the default, and a
//! variable in place of any value.

use serde_json::{Map, Value, json};

const VARIABLE_PATTERN: &str = r"\$\{";
const NUMBER_PATTERN: &str = r"^\s*[-+]?[0-9.]+\s*%?\s*$";
const BOOLEAN_STRINGS: [&str; 6] = ["true", "false", "on", "off", "1", "0"];
/// String constraints that must be removed, because they would reject variables and
/// `{{secret.NAME}}`.
const STRING_CONSTRAINTS: [&str; 4] = ["pattern", "format", "minLength", "maxLength"];

pub(super) fn relax_schema(schema: &mut Value) {
    let Some(schema) = schema.as_object_mut() else { return };
    // Replace `oneOf` with `anyOf`, because the relaxed alternatives can overlap.
    if let Some(choices) = schema.remove("oneOf") {
        schema.insert("anyOf".to_owned(), choices);
    }

    for (keyword, inner) in schema.iter_mut() {
        match (keyword.as_str(), inner) {
            ("properties", Value::Object(fields)) => fields.values_mut().for_each(relax_schema),
            ("anyOf" | "allOf", Value::Array(choices)) => choices.iter_mut().for_each(relax_schema),
            ("items" | "additionalProperties", inner) => relax_schema(inner),
            _ => {}
        }
    }

    if let Some(Value::Array(variants)) = schema.remove("enum") {
        schema.remove("type");
        let variants: Vec<&str> = variants.iter().filter_map(Value::as_str).collect();
        schema.insert("anyOf".to_owned(), enum_alternatives(&variants));
    } else {
        relax_type(schema);
    }
}

fn relax_type(schema: &mut Map<String, Value>) {
    let Some(types) = schema.get("type") else { return };
    let allows_type = |name: &str| {
        types == name || types.as_array().is_some_and(|list| list.contains(&name.into()))
    };
    let (types, pattern) = if allows_type("array") {
        (json!(["array", "string", "number", "null"]), None)
    } else if allows_type("object") {
        (json!(["object", "null"]), None)
    } else if allows_type("string") {
        (json!(["string", "number", "boolean", "null"]), None)
    } else if allows_type("boolean") {
        (json!(["boolean", "string", "null"]), Some(lenient_pattern(&BOOLEAN_STRINGS)))
    } else if allows_type("integer") || allows_type("number") {
        (json!(["number", "string", "null"]), Some(NUMBER_PATTERN.to_owned()))
    } else {
        return;
    };

    schema.retain(|keyword, _| !STRING_CONSTRAINTS.contains(&keyword.as_str()));
    schema.insert("type".to_owned(), types);
    schema.extend(
        pattern.map(|regex| ("pattern".to_owned(), format!("{regex}|{VARIABLE_PATTERN}").into())),
    );
}

/// Returns the `anyOf` alternatives for an enum. Editors suggest only the canonical values, but
/// accept the other forms.
pub(super) fn enum_alternatives(variants: &[&str]) -> Value {
    let mut non_string_forms: Vec<Value> =
        variants.iter().filter_map(|variant| variant.parse().ok()).collect();
    non_string_forms.push(Value::Null);
    let pattern = format!("{}|{VARIABLE_PATTERN}", lenient_pattern(variants));
    json!([
        { "enum": variants },
        { "type": "string", "pattern": pattern },
        { "enum": non_string_forms, "doNotSuggest": true },
    ])
}

/// Returns a regex that matches any of `words`, ignoring case and with optional separators.
pub(super) fn lenient_pattern(words: &[&str]) -> String {
    const SEPARATOR: &str = "[-_ ]?";
    let word_pattern = |word: &&str| {
        let mut pattern = String::new();
        let mut follows_lowercase = false;
        for c in word.chars() {
            if c == '_' || (follows_lowercase && c.is_ascii_uppercase()) {
                pattern.push_str(SEPARATOR);
            }
            if c.is_ascii_alphabetic() {
                pattern.extend(['[', c.to_ascii_uppercase(), c.to_ascii_lowercase(), ']']);
            } else if c != '_' {
                pattern.extend(['[', c, ']']);
            }
            follows_lowercase = c.is_ascii_lowercase();
        }
        pattern
    };
    format!(r"^\s*({})\s*$", words.iter().map(word_pattern).collect::<Vec<_>>().join("|"))
}
