//! A field-by-field three-way merge of a new import with manual edits.

use hyperverge_import::minimal::FREE_FORM_FIELDS;
use hyperverge_import::name::stable_hash;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default, PartialEq)]
pub(super) struct Merged {
    pub(super) fields: Value,
    /// Fields that were updated to match the source.
    pub(super) changed: Vec<String>,
    /// Fields that changed both locally and in the source. The local edit is kept.
    pub(super) conflicts: Vec<String>,
}

/// Returns a short hash of each field, such as `target=0a1b2c`, which a later import uses to detect
/// edits.
pub(super) fn fingerprints(resource: &Value) -> String {
    let each = leaves(resource)
        .into_iter()
        .map(|(path, value)| format!("{}={}", name(&path), fingerprint(value)));
    each.collect::<Vec<_>>().join(" ")
}

/// Merges `new` into `current`, using the previous import's [`fingerprints`] to detect edits.
///
/// Without fingerprints, `new` takes precedence, and only fields added outside `http` are treated
/// as edits.
pub(super) fn merge(written: Option<&str>, present: &Value, new: &Value) -> Merged {
    let base: BTreeMap<&str, &str> = written
        .unwrap_or_default()
        .split_whitespace()
        .filter_map(|it| it.rsplit_once('='))
        .collect();
    let (present, new) = (leaves(present), leaves(new));

    let mut merged = Merged { fields: Map::new().into(), ..Merged::default() };
    for path in present.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let (own, wanted, name) = (present.get(path).copied(), new.get(path).copied(), name(path));
        let is_base = |value: Option<&Value>| {
            value.map(fingerprint).as_deref() == base.get(name.as_str()).copied()
        };
        let is_edited =
            if written.is_some() { !is_base(own) } else { wanted.is_none() && path[0] != "http" };
        match is_edited {
            _ if own == wanted => {}
            true if is_base(wanted) => {}
            true => merged.conflicts.push(name),
            false => merged.changed.push(name),
        }
        if let Some(value) = if is_edited { own } else { wanted } {
            set(&mut merged.fields, path, value);
        }
    }
    merged
}

fn name(path: &[&str]) -> String {
    path.join(".").replace(char::is_whitespace, "_")
}

fn fingerprint(value: &Value) -> String {
    format!("{:06x}", stable_hash(&value.to_string()))
}

fn leaves(resource: &Value) -> BTreeMap<Vec<&str>, &Value> {
    let (mut leaves, mut open) = (BTreeMap::new(), vec![(Vec::new(), resource)]);
    while let Some((path, value)) = open.pop() {
        let is_whole = path.last().is_some_and(|last| *last == "auth" || FREE_FORM_FIELDS.contains(last));
        match value.as_object() {
            Some(fields) if !is_whole => open.extend(
                fields.iter().map(|(key, child)| ([&path[..], &[key.as_str()]].concat(), child)),
            ),
            _ => drop(leaves.insert(path, value)),
        }
    }
    leaves
}

/// Sets the field at `path`, unless an edit has replaced one of its parents with a non-object such
/// as null.
fn set(resource: &mut Value, path: &[&str], value: &Value) {
    let mut place = Some(resource);
    for key in path {
        place = place
            .and_then(Value::as_object_mut)
            .map(|fields| fields.entry(*key).or_insert_with(|| Map::new().into()));
    }
    if let Some(place) = place {
        value.clone_into(place);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn edits_stay_and_the_rest_follows_the_source() {
        let old = json!({ "target": "a", "expect": { "status": 200 }, "warn": { "schema": { "a": 1 } }, "labels": { "a": "b" } });
        let edited = json!({ "target": "mine", "interval": "5s", "expect": { "status": 200 }, "labels": { "a": "b", "c": "d" } });
        let new =
            json!({ "target": "b", "expect": { "status": 204 }, "warn": { "schema": { "a": 1 } } });
        let fields = json!({ "target": "mine", "interval": "5s", "expect": { "status": 204 }, "labels": { "c": "d" } });
        let (changed, conflicts) =
            (vec!["expect.status".into(), "labels.a".into()], vec!["target".into()]);
        assert_eq!(
            merge(Some(&fingerprints(&old)), &edited, &new),
            Merged { fields, changed, conflicts }
        );
    }
}
