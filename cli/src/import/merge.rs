//! Joins what an import makes today with what people have edited, field by field.

use hyperverge_import::minimal::FREE_FORM;
use hyperverge_import::name::hash;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default, PartialEq)]
pub(super) struct Merged {
    pub(super) fields: Value,
    /// The fields that follow the source.
    pub(super) changed: Vec<String>,
    /// The edited fields that the source has changed too. They keep the edit.
    pub(super) conflicts: Vec<String>,
}

/// A short hash of each field, such as `target=0a1b2c`. It shows later which of them were edited.
pub(super) fn fingerprints(resource: &Value) -> String {
    let each = leaves(resource)
        .into_iter()
        .map(|(path, value)| format!("{}={}", name(&path), fingerprint(value)));
    each.collect::<Vec<_>>().join(" ")
}

/// `written` has the [`fingerprints`] of the last import. Without them, the source wins, and only
/// added fields outside `http` count as edits.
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
    format!("{:06x}", hash(&value.to_string()))
}

fn leaves(resource: &Value) -> BTreeMap<Vec<&str>, &Value> {
    let (mut leaves, mut open) = (BTreeMap::new(), vec![(Vec::new(), resource)]);
    while let Some((path, value)) = open.pop() {
        let is_whole = path.last().is_some_and(|last| *last == "auth" || FREE_FORM.contains(last));
        match value.as_object().filter(|_| !is_whole) {
            Some(fields) => open
                .extend(fields.iter().map(|(key, it)| ([&path[..], &[key.as_str()]].concat(), it))),
            None => drop(leaves.insert(path, value)),
        }
    }
    leaves
}

/// A field stays out if an edit has made its section something else, such as null.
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
