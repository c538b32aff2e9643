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

/// Fields that are set by the server rather than by users, and so are omitted from diffs. This
/// applies to every resource, so omit any other field in that resource's [`Auditable`] instead.
const SERVER_MANAGED_FIELDS: [&str; 13] = [
    "id",
    "revision",
    "created_at",
    "created_by",
    "updated_at",
    "state",
    "warnings",
    "unknown_monitors",
    "next_starts_at",
    "next_ends_at",
    "subscribers",
    "queued_notifications",
    "failing_since",
];
/// Maximum size of a serialised diff.
const MAX_DIFF_BYTES: usize = 32_768;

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
    /// Creates the diff for a new resource, in which every field's old value is `null`.
    pub fn added(value: &impl Auditable) -> Self {
        Self(diff_fields(&Value::Null, &value.audit_fields()))
    }

    /// Lists the fields that differ between two versions.
    pub fn between<T: Auditable>(before: &T, after: &T) -> Self {
        Self(diff_fields(&before.audit_fields(), &after.audit_fields()))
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
fn diff_fields(before: &Value, after: &Value) -> Changes {
    let mut changes = Changes::new();
    collect_changes("", before, after, &mut changes);
    if serde_json::to_string(&changes).is_ok_and(|text| text.len() <= MAX_DIFF_BYTES) {
        return changes;
    }
    changes
        .into_iter()
        .map(|(field, _)| (field, json!(["…", "…"])))
        .take(MAX_DIFF_BYTES / 128)
        .collect()
}

fn collect_changes(path: &str, before: &Value, after: &Value, changes: &mut Changes) {
    if before == after {
        return;
    }

    let empty = Map::new();
    let (Some(old), Some(new)) = (object_fields(before, &empty), object_fields(after, &empty))
    else {
        changes.insert(path.to_owned(), json!([before, after]));
        return;
    };

    let names = old.keys().chain(new.keys().filter(|name| !old.contains_key(*name)));
    for name in names {
        if path.is_empty() && SERVER_MANAGED_FIELDS.contains(&name.as_str()) {
            continue;
        }
        let child_path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
        let value = |fields: &Map<String, Value>| fields.get(name).cloned().unwrap_or_default();
        collect_changes(&child_path, &value(old), &value(new), changes);
    }
}

/// Returns the fields of a JSON object, treating `null` as an empty object.
fn object_fields<'a>(
    value: &'a Value,
    empty: &'a Map<String, Value>,
) -> Option<&'a Map<String, Value>> {
    if value.is_null() { Some(empty) } else { value.as_object() }
}

/// Quotes `text` as a CSV cell, escaping anything that a spreadsheet would evaluate as a formula.
pub fn escape_csv_cell(text: &str) -> String {
    let is_formula = text.starts_with(['=', '+', '-', '@', '\t', '\r']);
    format!("\"{}{}\"", if is_formula { "'" } else { "" }, text.replace('"', "\"\""))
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
        assert_eq!(Value::Object(diff_fields(&before, &after)), expected);
        assert_eq!(
            Value::Object(diff_fields(&Value::Null, &json!({"name": "a"}))),
            json!({"name": [null, "a"]})
        );
    }

    #[test]
    fn oversized_diff_keeps_only_field_names() {
        let diff = diff_fields(&json!({"body": "a".repeat(40_000)}), &json!({"body": "b"}));
        assert_eq!(Value::Object(diff), json!({"body": ["…", "…"]}));
    }

    #[test]
    fn csv_cell_escapes_formulas_and_quotes() {
        assert_eq!(escape_csv_cell("=1+1"), "\"'=1+1\"");
        assert_eq!(escape_csv_cell("say \"hi\""), "\"say \"\"hi\"\"\"");
    }
}
