//! The exceptions to JSON merge patch (RFC 7396) for monitors.

use serde_json::{Map, Value};

/// Prepares `patch` and `target` for merging. `merge` is the request's `merge` parameter.
pub(super) fn adjust(target: &mut Value, patch: &mut Map<String, Value>, merge: bool) {
    normalize_keys(patch, target);
    // Writing back a response must not delete the nulls in free-form JSON, such as GraphQL variables.
    patch.retain(|field, value| target.get(field) != Some(value));

    // If the patch switches to a different `auth` method, clear the old method instead of merging
    // the two.
    let auth = patch.get("http").and_then(|http| http["auth"].as_object());
    if auth.is_some_and(|auth| auth.keys().any(|kind| target["http"]["auth"].get(kind).is_none())) {
        target["http"]["auth"] = Value::Null;
    }

    // Replace JSON schemas entirely by default, because merging would keep old rules and drop
    // `"const": null`.
    for section in ["expect", "warn"] {
        let Some(fields) = patch.get_mut(section).and_then(Value::as_object_mut) else { continue };
        if !merge && fields.get("schema").is_some_and(Value::is_object) {
            target[section]["schema"] = fields.remove("schema").unwrap_or_default();
        }
    }
}

/// Renames the patch's `url` key to `target`, and changes the case of its header names to match
/// `current_spec`.
fn normalize_keys(patch: &mut Map<String, Value>, current_spec: &Value) {
    if let Some(target) = patch.remove("url") {
        patch.entry("target").or_insert(target);
    }

    let http = patch.get_mut("http").and_then(Value::as_object_mut);
    let headers = http.and_then(|http| http.get_mut("headers")).and_then(Value::as_object_mut);
    let Some(headers) = headers else { return };
    let existing_names =
        current_spec["http"]["headers"].as_object().into_iter().flat_map(Map::keys);
    for name in existing_names {
        let patch_key = headers.keys().find(|key| key.eq_ignore_ascii_case(name) && *key != name);
        if let Some(patch_key) = patch_key.cloned()
            && let Some(value) = headers.remove(&patch_key)
        {
            // A patch that also sets the original spelling to `null` is renaming the header, so
            // keep the value.
            let entry = headers.entry(name.clone()).or_insert(Value::Null);
            if entry.is_null() {
                *entry = value;
            }
        }
    }
}
