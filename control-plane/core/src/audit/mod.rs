//! Builds the contents of audit entries: each changed field, with its old and new value.
//!
//! An entry stores a [`Diff`], and a `Diff` can only be computed from [`Auditable`] values. Strings,
//! raw JSON and types that merely implement `Serialize` are not auditable, so passing a response
//! that contains a credential to the audit log is a compile error.
//!
//! To audit a new resource, list its fields with [`auditable!`](crate::auditable). To record a single
//! value, add a variant to [`Field`].

mod auditable;
mod field;

pub use auditable::Auditable;
pub use field::Field;

use serde_json::{Map, Value, json};
use std::ops::Deref;

/// Fields that are set by the server rather than by users, and so are omitted from diffs.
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
/// Maximum size of a serialised diff.
const BYTES: usize = 32_768;

/// Maps each changed field to `[before, after]`, with `null` for a missing value.
pub type Changes = Map<String, Value>;

/// The changes that an audit entry stores. It dereferences to [`Changes`], but is read-only.
///
/// ```
/// # use hyperverge_control_core::audit::{Diff, Field};
/// let diff = Diff::between(&Field::Name("shop"), &Field::Name("store"));
/// assert_eq!(diff["name"], serde_json::json!(["shop", "store"]));
/// ```
///
/// Arbitrary JSON is rejected:
///
/// ```compile_fail
/// # use hyperverge_control_core::audit::Diff;
/// Diff::added(&serde_json::json!({ "install_line": "echo <token> | sh" }));
/// ```
#[derive(Debug, Clone, Default)]
pub struct Diff(Changes);

impl Diff {
    /// Lists the fields of `value` as having had no previous value.
    pub fn added(value: &impl Auditable) -> Self {
        Self(changes(&Value::Null, &value.audit_fields()))
    }

    /// Lists the fields that differ between two versions.
    pub fn between<T: Auditable>(before: &T, after: &T) -> Self {
        Self(changes(&before.audit_fields(), &after.audit_fields()))
    }

    /// Records that the secret in `field` was replaced, without its old or new value.
    pub fn add_secret_change(&mut self, field: &'static str) {
        self.0.insert(field.to_owned(), secret_change());
    }
}

impl Deref for Diff {
    type Target = Changes;

    fn deref(&self) -> &Changes {
        &self.0
    }
}

impl From<Diff> for Changes {
    fn from(diff: Diff) -> Self {
        diff.0
    }
}

/// The `[before, after]` placeholder for a secret that was replaced.
pub fn secret_change() -> Value {
    json!(["a secret", "another secret"])
}

/// Returns the fields that differ. Nested fields use dotted paths, such as `policy.quorum`.
fn changes(before: &Value, after: &Value) -> Changes {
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
        if at.is_empty() && OWN.contains(&name.as_str()) {
            continue;
        }
        let inner = if at.is_empty() { name.clone() } else { format!("{at}.{name}") };
        let value = |fields: &Map<String, Value>| fields.get(name).cloned().unwrap_or_default();
        compare(&inner, &value(old), &value(new), found);
    }
}

/// Returns the fields of a JSON object, treating `null` as an empty object.
fn fields<'a>(value: &'a Value, none: &'a Map<String, Value>) -> Option<&'a Map<String, Value>> {
    if value.is_null() { Some(none) } else { value.as_object() }
}

/// Quotes `text` as a CSV cell, escaping anything that a spreadsheet would evaluate as a formula.
pub fn cell(text: &str) -> String {
    let runs = text.starts_with(['=', '+', '-', '@', '\t', '\r']);
    format!("\"{}{}\"", if runs { "'" } else { "" }, text.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changed_fields_are_listed() {
        let before =
            json!({"id": 1, "name": "a", "policy": {"quorum": "all"}, "labels": {"x": "1"}});
        let after = json!({"id": 2, "name": "a", "policy": {"quorum": "any"}});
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
