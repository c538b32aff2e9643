//! Compares two versions of an object for the audit log: each field with its value before and
//! after.

use serde_json::{Map, Value, json};

/// Fields that people do not set.
const OWN: [&str; 15] = [
    "id",
    "revision",
    "created_at",
    "created_by",
    "updated_at",
    "state",
    "warnings",
    "unknown_monitors",
    "next_starts_at",
    "uses",
    "used_by",
    "value_changed_at",
    "refreshed_at",
    "failing_since",
    "failure",
];
/// Secrets that an answer shows once, and that the audit log must not have.
const SECRET: [&str; 4] = ["secret", "token", "invitation", "link"];
/// The size limit of a description, in bytes.
const BYTES: usize = 32_768;

/// `[before, after]` by field. Null if there was or is no value.
pub type Changes = Map<String, Value>;

/// The fields that differ. Those of an object are named as `policy.quorum`.
pub fn changes(before: &Value, after: &Value) -> Changes {
    let mut found = Changes::new();
    compare("", before, after, &mut found);
    if serde_json::to_string(&found).is_ok_and(|text| text.len() <= BYTES) {
        return found;
    }
    found.into_iter().map(|(field, _)| (field, json!(["…", "…"]))).take(BYTES / 128).collect()
}

fn compare(at: &str, before: &Value, after: &Value, found: &mut Changes) {
    if before == after {
        return;
    }
    let none = Map::new();
    let (Some(old), Some(new)) = (fields(before, &none), fields(after, &none)) else {
        found.insert(at.to_owned(), json!([before, after]));
        return;
    };
    let names = old.keys().chain(new.keys().filter(|name| !old.contains_key(*name)));
    for name in names {
        if at.is_empty() && (OWN.contains(&name.as_str()) || SECRET.contains(&name.as_str())) {
            continue;
        }
        let inner = if at.is_empty() { name.clone() } else { format!("{at}.{name}") };
        let value = |fields: &Map<String, Value>| fields.get(name).cloned().unwrap_or_default();
        compare(&inner, &value(old), &value(new), found);
    }
}

/// The fields of an object. Null has none.
fn fields<'a>(value: &'a Value, none: &'a Map<String, Value>) -> Option<&'a Map<String, Value>> {
    if value.is_null() { Some(none) } else { value.as_object() }
}

/// A cell of a table. A text that a spreadsheet would run as a formula stays text.
pub fn cell(text: &str) -> String {
    let runs = text.starts_with(['=', '+', '-', '@', '\t', '\r']);
    format!("\"{}{}\"", if runs { "'" } else { "" }, text.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_differs_is_there_and_no_secret() {
        let before =
            json!({"id": 1, "name": "a", "policy": {"quorum": "all"}, "labels": {"x": "1"}});
        let after = json!({"id": 2, "name": "a", "policy": {"quorum": "any"}, "secret": "s"});
        let expected = json!({"policy.quorum": ["all", "any"], "labels.x": ["1", null]});
        assert_eq!(Value::Object(changes(&before, &after)), expected);
        assert_eq!(
            Value::Object(changes(&Value::Null, &json!({"name": "a"}))),
            json!({"name": [null, "a"]})
        );
    }

    #[test]
    fn a_large_change_names_its_fields() {
        let found = changes(&json!({"body": "a".repeat(40_000)}), &json!({"body": "b"}));
        assert_eq!(Value::Object(found), json!({"body": ["…", "…"]}));
    }

    #[test]
    fn a_cell_is_no_formula() {
        assert_eq!(cell("=1+1"), "\"'=1+1\"");
        assert_eq!(cell("say \"hi\""), "\"say \"\"hi\"\"\"");
    }
}
