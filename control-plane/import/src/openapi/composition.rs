//! Inspects schemas that are composed using `allOf` and `$ref`.

use super::document::{Document, array_items, object_entries};
use serde_json::Value;
use std::collections::BTreeSet;

/// Maximum number of composed schemas to visit.
const MAX_COMPOSED_SCHEMAS: usize = 64;

/// Returns `schema` and all the schemas that it includes through `$ref` or `allOf`.
fn composed_schemas<'a>(document: Document<'a>, schema: &'a Value) -> Vec<&'a Value> {
    let mut parts = vec![schema];
    let mut next_index = 0;
    while let Some(&part) = parts.get(next_index) {
        let referenced_schema =
            part["$ref"].as_str().and_then(|reference| document.lookup_reference(reference).ok());
        let remaining_capacity = MAX_COMPOSED_SCHEMAS - parts.len();
        parts.extend(
            referenced_schema
                .into_iter()
                .chain(array_items(&part["allOf"]))
                .take(remaining_capacity),
        );
        next_index += 1;
    }
    parts
}

/// Returns the names of the `writeOnly` properties, which never appear in responses.
pub(super) fn write_only_properties<'a>(
    document: Document<'a>,
    schema: &'a Value,
) -> BTreeSet<&'a str> {
    let is_write_only = |property| {
        composed_schemas(document, property).iter().any(|part| part["writeOnly"] == true)
    };
    let parts = composed_schemas(document, schema);
    let properties = parts.into_iter().flat_map(|part| object_entries(&part["properties"]));
    properties.filter(|(_, property)| is_write_only(property)).map(|(name, _)| name).collect()
}

/// Returns `true` if any of `branches` includes `parent`, which would send a validator into an
/// infinite loop.
pub(super) fn is_circular(document: Document<'_>, parent: &Value, branches: &Value) -> bool {
    array_items(branches)
        .flat_map(|branch| composed_schemas(document, branch))
        .any(|part| std::ptr::eq(part, parent))
}
