//! The exceptions to JSON merge patch (RFC 7396) for monitors.

use crate::resource::match_header_case;
use hyperverge_protocol::monitor::EXPIRY_FIELD_PAIRS;
use serde_json::{Map, Value};

/// Prepares `patch` and `target` for merging.
pub(super) fn adjust(target: &mut Value, patch: &mut Map<String, Value>) {
    if let Some(url) = patch.remove("url") {
        patch.entry("target").or_insert(url);
    }
    match_header_case(patch, target, "http");
    // Writing back a response must not delete the nulls in free-form JSON, such as GraphQL variables.
    patch.retain(|field, value| target.get(field) != Some(value));

    // If the patch switches to a different `auth` method, clear the old method instead of merging
    // the two.
    let auth = patch.get("http").and_then(|http| http["auth"].as_object());
    if auth.is_some_and(|auth| auth.keys().any(|kind| target["http"]["auth"].get(kind).is_none())) {
        target["http"]["auth"] = Value::Null;
    }

    for section in ["expect", "warn"] {
        let Some(fields) = patch.get_mut(section).and_then(Value::as_object_mut) else { continue };
        // A percentage in a `*_days` field is stored in `*_share`, so `null` must clear it there.
        for (days, share) in EXPIRY_FIELD_PAIRS {
            if fields.get(days) == Some(&Value::Null) && target[section][days].is_null() {
                fields.entry(share).or_insert(Value::Null);
            }
        }

        // Replace JSON schemas entirely, because merging would keep old rules and drop
        // `"const": null`.
        if fields.get("schema").is_some_and(Value::is_object) {
            target[section]["schema"] = fields.remove("schema").unwrap_or_default();
        }
    }
}
