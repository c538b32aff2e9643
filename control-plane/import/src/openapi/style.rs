//! Serialises parameter values according to their OpenAPI `style` or Swagger 2.0
//! `collectionFormat`.

use super::document::{Version, entries, plain};
use serde_json::Value;
use url::form_urlencoded::byte_serialize;

/// Percent-encodes a string so that it is safe in any part of a URL.
pub(super) fn encoded(text: &str) -> String {
    byte_serialize(text.as_bytes()).collect::<String>().replace('+', "%20")
}

/// Serialises the value that replaces `{name}` in a path template.
pub(super) fn path(parameter: &Value, name: &str, value: &Value) -> String {
    let is_exploded = parameter["explode"] == true;
    let parts = parts(value, is_exploded, encoded);
    match parameter["style"].as_str() {
        Some("label") => format!(".{}", parts.join(if is_exploded { "." } else { "," })),
        Some("matrix") if is_exploded && value.is_object() => format!(";{}", parts.join(";")),
        Some("matrix") if is_exploded => format!(";{name}={}", parts.join(&format!(";{name}="))),
        Some("matrix") => format!(";{name}={}", parts.join(",")),
        _ => parts.join(delimiter(parameter)),
    }
}

/// Serialises the value of a header or cookie parameter.
pub(super) fn header(parameter: &Value, value: &Value) -> String {
    parts(value, parameter["explode"] == true, str::to_owned).join(",")
}

/// Serialises a query parameter as percent-encoded name-value pairs.
pub(super) fn query(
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

    let pair = |name: &str, value: &Value| (encoded(name), encoded(&plain(value)));
    match value {
        Value::Object(_) if style == "deepObject" => {
            entries(value).map(|(key, value)| pair(&format!("{name}[{key}]"), value)).collect()
        }
        Value::Object(_) if is_exploded => {
            entries(value).map(|(key, one)| pair(key, one)).collect()
        }
        Value::Array(items) if is_exploded => items.iter().map(|item| pair(name, item)).collect(),
        _ => vec![(encoded(name), parts(value, false, encoded).join(delimiter(parameter)))],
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

fn parts(value: &Value, is_exploded: bool, encode: fn(&str) -> String) -> Vec<String> {
    let gap = if is_exploded { '=' } else { ',' };
    let field = |(key, value)| format!("{}{gap}{}", encode(key), encode(&plain(value)));
    match value {
        Value::Array(items) => items.iter().map(|item| encode(&plain(item))).collect(),
        Value::Object(_) => entries(value).map(field).collect(),
        _ => vec![encode(&plain(value))],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn query_values_follow_their_style() {
        let (list, object) = (json!(["a b", 2]), json!({ "x": "&" }));
        for (version, parameter, value, expected) in [
            (Version::OpenApi30, json!({}), &list, "q=a%20b&q=2"),
            (Version::OpenApi30, json!({ "explode": false }), &list, "q=a%20b,2"),
            (Version::OpenApi30, json!({ "style": "pipeDelimited" }), &list, "q=a%20b%7C2"),
            (Version::OpenApi30, json!({}), &object, "x=%26"),
            (Version::OpenApi30, json!({ "style": "deepObject" }), &object, "q%5Bx%5D=%26"),
            (Version::Swagger2, json!({}), &list, "q=a%20b,2"),
            (Version::Swagger2, json!({ "collectionFormat": "multi" }), &list, "q=a%20b&q=2"),
        ] {
            let pairs = query(version, &parameter, "q", value).into_iter();
            let pairs: Vec<String> = pairs.map(|(name, value)| format!("{name}={value}")).collect();
            assert_eq!(pairs.join("&"), expected, "{parameter}");
        }
    }

    #[test]
    fn path_values_follow_their_style_and_stay_in_their_segment() {
        assert_eq!(path(&json!({}), "id", &json!("a/b?c")), "a%2Fb%3Fc");
        assert_eq!(path(&json!({ "style": "label" }), "id", &json!([1, 2])), ".1,2");
        let matrix = json!({ "style": "matrix", "explode": true });
        assert_eq!(path(&matrix, "id", &json!([1, 2])), ";id=1;id=2");
    }
}
