//! Relaxes an API schema to accept every form that `apply` accepts.
//!
//! The OpenAPI document only describes the canonical form. Files may also use enum values in any
//! case, numbers as strings, a single value in place of a list, null for the default, and a
//! variable in place of any value.

use serde_json::{Map, Value, json};

const VARIABLE: &str = r"\$\{";
const NUMBER: &str = r"^\s*[-+]?[0-9.]+\s*%?\s*$";
const BOOLEAN_WORDS: [&str; 6] = ["true", "false", "on", "off", "1", "0"];
/// String constraints that must be removed, because they would reject variables and
/// `{{secret.NAME}}`.
const TEXT_RULES: [&str; 4] = ["pattern", "format", "minLength", "maxLength"];

pub(super) fn widen(schema: &mut Value) {
    let Some(schema) = schema.as_object_mut() else { return };
    // Replace `oneOf` with `anyOf`, because the relaxed alternatives can overlap.
    if let Some(choices) = schema.remove("oneOf") {
        schema.insert("anyOf".to_owned(), choices);
    }

    for (keyword, inner) in schema.iter_mut() {
        match (keyword.as_str(), inner) {
            ("properties", Value::Object(fields)) => fields.values_mut().for_each(widen),
            ("anyOf" | "allOf", Value::Array(choices)) => choices.iter_mut().for_each(widen),
            ("items" | "additionalProperties", inner) => widen(inner),
            _ => {}
        }
    }

    if let Some(Value::Array(words)) = schema.remove("enum") {
        schema.remove("type");
        let words: Vec<&str> = words.iter().filter_map(Value::as_str).collect();
        schema.insert("anyOf".to_owned(), choices(&words));
    } else {
        widen_type(schema);
    }
}

fn widen_type(schema: &mut Map<String, Value>) {
    let Some(types) = schema.get("type") else { return };
    let has =
        |name: &str| types == name || types.as_array().is_some_and(|it| it.contains(&name.into()));
    let (types, pattern) = if has("array") {
        (json!(["array", "string", "number", "null"]), None)
    } else if has("object") {
        (json!(["object", "null"]), None)
    } else if has("string") {
        (json!(["string", "number", "boolean", "null"]), None)
    } else if has("boolean") {
        (json!(["boolean", "string", "null"]), Some(any_spelling(&BOOLEAN_WORDS)))
    } else if has("integer") || has("number") {
        (json!(["number", "string", "null"]), Some(NUMBER.to_owned()))
    } else {
        return;
    };

    schema.retain(|keyword, _| !TEXT_RULES.contains(&keyword.as_str()));
    schema.insert("type".to_owned(), types);
    schema.extend(pattern.map(|it| ("pattern".to_owned(), format!("{it}|{VARIABLE}").into())));
}

/// Returns the `anyOf` alternatives for an enum. Editors suggest only the canonical values, but
/// accept the other forms.
pub(super) fn choices(words: &[&str]) -> Value {
    let mut others: Vec<Value> = words.iter().filter_map(|word| word.parse().ok()).collect();
    others.push(Value::Null);
    let pattern = format!("{}|{VARIABLE}", any_spelling(words));
    json!([
        { "enum": words },
        { "type": "string", "pattern": pattern },
        { "enum": others, "doNotSuggest": true },
    ])
}

/// Returns a regex that matches any of `words`, ignoring case and with optional separators.
pub(super) fn any_spelling(words: &[&str]) -> String {
    const SEPARATOR: &str = "[-_ ]?";
    let spelt = |word: &&str| {
        let (mut pattern, mut is_after_lower) = (String::new(), false);
        for c in word.chars() {
            if c == '_' || (is_after_lower && c.is_ascii_uppercase()) {
                pattern.push_str(SEPARATOR);
            }
            if c.is_ascii_alphabetic() {
                pattern.extend(['[', c.to_ascii_uppercase(), c.to_ascii_lowercase(), ']']);
            } else if c != '_' {
                pattern.extend(['[', c, ']']);
            }
            is_after_lower = c.is_ascii_lowercase();
        }
        pattern
    };
    format!(r"^\s*({})\s*$", words.iter().map(spelt).collect::<Vec<_>>().join("|"))
}
