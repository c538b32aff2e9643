//! Inspects schemas that are composed using `allOf` and `$ref`.

use super::document::{Document, entries, items};
use serde_json::Value;
use std::collections::BTreeSet;

/// Maximum number of composed schemas to visit.
const PARTS: usize = 64;

/// Returns `schema` and all the schemas that it includes through `$ref` or `allOf`.
fn parts<'a>(document: Document<'a>, schema: &'a Value) -> Vec<&'a Value> {
    let (mut parts, mut next) = (vec![schema], 0);
    while let Some(&part) = parts.get(next) {
        let referenced = part["$ref"].as_str().and_then(|one| document.target(one).ok());
        let room = PARTS - parts.len();
        parts.extend(referenced.into_iter().chain(items(&part["allOf"])).take(room));
        next += 1;
    }
    parts
}

/// Returns the names of the `writeOnly` properties, which never appear in responses.
pub(super) fn write_only<'a>(document: Document<'a>, schema: &'a Value) -> BTreeSet<&'a str> {
    let is_write_only = |one| parts(document, one).iter().any(|part| part["writeOnly"] == true);
    let parts = parts(document, schema);
    let properties = parts.into_iter().flat_map(|part| entries(&part["properties"]));
    properties.filter(|(_, property)| is_write_only(property)).map(|(name, _)| name).collect()
}

/// Returns `true` if any of `branches` includes `parent`, which would send a validator into an
/// infinite loop.
pub(super) fn is_circular(document: Document<'_>, parent: &Value, choices: &Value) -> bool {
    items(choices).flat_map(|one| parts(document, one)).any(|part| std::ptr::eq(part, parent))
}
