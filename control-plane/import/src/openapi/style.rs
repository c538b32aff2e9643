//! Serialises parameter values according to their OpenAPI `style` or Swagger 2.0
//! `collectionFormat`.

use super::document::{Version, object_entries, to_unquoted_string};
use hyperverge_protocol::placeholders::url_encode;
use serde_json::Value;

/// Serialises the value that replaces `{name}` in a path template.
pub(super) fn serialize_path(parameter: &Value, name: &str, value: &Value) -> String {
    let is_exploded = parameter["explode"] == true;
    let parts = encode_elements(value, is_exploded, url_encode);
    match parameter["style"].as_str() {
        Some("label") => format!(".{}", parts.join(if is_exploded { "." } else { "," })),
        Some("matrix") if is_exploded && value.is_object() => format!(";{}", parts.join(";")),
        Some("matrix") if is_exploded => format!(";{name}={}", parts.join(&format!(";{name}="))),
        Some("matrix") => format!(";{name}={}", parts.join(",")),
        _ => parts.join(delimiter(parameter)),
    }
}

/// Serialises the value of a header or cookie parameter.
pub(super) fn serialize_header(parameter: &Value, value: &Value) -> String {
    encode_elements(value, parameter["explode"] == true, str::to_owned).join(",")
}

/// Serialises a query parameter as percent-encoded name-value pairs.
pub(super) fn serialize_query(
    version: Version,
    parameter: &Value,
    name: &str,
    value: &Value,
) -> Vec<(String, String)> {
    let style = parameter["style"].as_str().unwrap_or("form");
    let is_exploded = match version {
        Version::Swagger2 => parameter["collectionFormat"] == "multi",
        _ => parameter["explode"].as_bool().unwrap_or(style == "form"),
    };

    match value {
        Value::Object(_) if style == "deepObject" => explode(name, value),
        Value::Object(_) if is_exploded => {
            object_entries(value).flat_map(|(key, field)| explode(key, field)).collect()
        }
        Value::Array(_) if is_exploded => explode(name, value),
        _ => vec![(
            url_encode(name),
            encode_elements(value, false, url_encode).join(delimiter(parameter)),
        )],
    }
}

/// Repeats `name` for each item of an array, and uses `name[key]` for each property of an object.
fn explode(name: &str, value: &Value) -> Vec<(String, String)> {
    let encode_pair = |value| (url_encode(name), url_encode(&to_unquoted_string(value)));
    match value {
        Value::Object(_) => object_entries(value)
            .flat_map(|(key, field)| explode(&format!("{name}[{key}]"), field))
            .collect(),
        Value::Array(items) => items.iter().map(encode_pair).collect(),
        _ => vec![encode_pair(value)],
    }
}

fn delimiter(parameter: &Value) -> &'static str {
    match parameter["style"].as_str().or(parameter["collectionFormat"].as_str()) {
        Some("spaceDelimited" | "ssv") => "%20",
        Some("pipeDelimited" | "pipes") => "%7C",
        Some("tsv") => "%09",
        _ => ",",
    }
}

fn encode_elements(value: &Value, is_exploded: bool, encode: fn(&str) -> String) -> Vec<String> {
    let separator = if is_exploded { '=' } else { ',' };
    let encode_field =
        |(key, value)| format!("{}{separator}{}", encode(key), encode(&to_unquoted_string(value)));
    match value {
        Value::Array(items) => items.iter().map(|item| encode(&to_unquoted_string(item))).collect(),
        Value::Object(_) => object_entries(value).map(encode_field).collect(),
        _ => vec![encode(&to_unquoted_string(value))],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn query_parameters_are_serialized_by_style() {
        let list = json!(["a b", 2]);
        let object = json!({ "x": "&" });
        for (version, parameter, value, expected) in [
            (Version::OpenApi30, json!({}), &list, "q=a%20b&q=2"),
            (Version::OpenApi30, json!({ "explode": false }), &list, "q=a%20b,2"),
            (Version::OpenApi30, json!({ "style": "pipeDelimited" }), &list, "q=a%20b%7C2"),
            (Version::OpenApi30, json!({}), &object, "x=%26"),
            (Version::OpenApi30, json!({ "style": "deepObject" }), &object, "q%5Bx%5D=%26"),
            (Version::Swagger2, json!({}), &list, "q=a%20b,2"),
            (Version::Swagger2, json!({ "collectionFormat": "multi" }), &list, "q=a%20b&q=2"),
        ] {
            let pairs = serialize_query(version, &parameter, "q", value).into_iter();
            let pairs: Vec<String> = pairs.map(|(name, value)| format!("{name}={value}")).collect();
            assert_eq!(pairs.join("&"), expected, "{parameter}");
        }
    }

    #[test]
    fn path_parameters_are_escaped_and_serialized_by_style() {
        assert_eq!(serialize_path(&json!({}), "id", &json!("a/b?c")), "a%2Fb%3Fc");
        assert_eq!(serialize_path(&json!({ "style": "label" }), "id", &json!([1, 2])), ".1,2");
        let matrix = json!({ "style": "matrix", "explode": true });
        assert_eq!(serialize_path(&matrix, "id", &json!([1, 2])), ";id=1;id=2");
    }
}
