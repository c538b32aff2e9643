//! `PATCH /monitors/{id}`: a JSON merge patch (RFC 7396) of the specification.

use super::put::update_monitor;
use crate::caller::Editor;
use crate::input::{Id, JsonBody};
use crate::precondition::IfMatch;
use crate::{Api, Problem, returned};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_protocol::json::{Draft, merge_problems};
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Map, Value};

/// Updates the given fields of a monitor. Set a field to `null` to restore its default.
#[utoipa::path(patch, path = "/monitors/{id}", tag = "monitors", operation_id = "change_monitor",
    params(("id" = Uuid, Path, description = "The monitor"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body(content = Object, content_type = "application/merge-patch+json"),
    responses((status = 200, body = types::Monitor)))]
pub(super) async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<MonitorId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (body_revision, patch) = body.parse_update::<Map<String, Value>>(&returned::MONITOR, id)?;
    let Draft { value: patch, problems } = patch;
    update_monitor(&api, caller, id, &preconditions, body_revision, |current_spec| {
        let mut draft = apply_patch(current_spec, patch)?;
        draft.problems = merge_problems(problems, draft.problems);
        Ok(draft)
    })
    .await
}

/// Applies a JSON merge patch to a monitor specification.
pub(super) fn apply_patch(
    current_spec: &MonitorSpec,
    mut patch: Map<String, Value>,
) -> Result<Draft<MonitorSpec>, Problem> {
    let mut target = serde_json::to_value(current_spec).map_err(Problem::internal)?;
    normalize_keys(&mut patch, &target);

    // If the patch switches to a different `auth` method, clear the old method instead of merging
    // the two.
    let auth = patch.get("http").and_then(|http| http["auth"].as_object());
    if auth.is_some_and(|auth| auth.keys().any(|kind| target["http"]["auth"].get(kind).is_none())) {
        target["http"]["auth"] = Value::Null;
    }

    // Replace JSON schemas entirely, because merging would keep old rules and drop `"const": null`.
    let schemas = ["expect", "warn"].map(|section| {
        let schema = patch.get(section).map(|section| &section["schema"]);
        (section, schema.filter(|schema| schema.is_object()).cloned())
    });
    merge_patch(&mut target, Value::Object(patch));
    for (section, schema) in schemas {
        if let Some(schema) = schema {
            target[section]["schema"] = schema;
        }
    }
    JsonBody(target.to_string().into()).parse_draft()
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

/// Applies a JSON merge patch (RFC 7396). Recursion is bounded by the body parser's depth limit of
/// 128.
pub(in crate::v1) fn merge_patch(target: &mut Value, patch: Value) {
    let Value::Object(patch) = patch else {
        *target = patch;
        return;
    };
    if !target.is_object() {
        *target = Value::Object(Map::new());
    }
    let Value::Object(target) = target else { return };
    for (name, value) in patch {
        if value.is_null() {
            target.remove(&name);
        } else {
            merge_patch(target.entry(name).or_insert(Value::Null), value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Covers the examples in RFC 7396, appendix A, in which the patch is an object.
    #[test]
    fn merge_patch_matches_rfc_7396_examples() {
        for (mut original, patch, expected) in [
            (json!({"a":"b"}), json!({"a":"c"}), json!({"a":"c"})),
            (json!({"a":"b"}), json!({"b":"c"}), json!({"a":"b","b":"c"})),
            (json!({"a":"b"}), json!({"a":null}), json!({})),
            (json!({"a":"b","b":"c"}), json!({"a":null}), json!({"b":"c"})),
            (json!({"a":["b"]}), json!({"a":"c"}), json!({"a":"c"})),
            (json!({"a":"c"}), json!({"a":["b"]}), json!({"a":["b"]})),
            (json!({"a":{"b":"c"}}), json!({"a":{"b":"d","c":null}}), json!({"a":{"b":"d"}})),
            (json!({"a":[{"b":"c"}]}), json!({"a":[1]}), json!({"a":[1]})),
            (json!([1, 2]), json!({"a":"b","c":null}), json!({"a":"b"})),
            (json!({}), json!({"a":{"bb":{"ccc":null}}}), json!({"a":{"bb":{}}})),
        ] {
            merge_patch(&mut original, patch.clone());
            assert_eq!(original, expected, "{patch}");
        }
    }
}
