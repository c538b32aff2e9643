//! Turns a `PATCH` into a complete request, by applying it to the resource's current response.

use super::Writable;
use crate::Problem;
use crate::input::JsonBody;
use hyperverge_protocol::json::{Draft, merge_problems};
use serde_json::{Map, Value};

/// How a patch is applied. New resources use `Merge`; the other styles are documented API behaviour.
#[derive(Clone, Copy)]
pub(crate) enum PatchStyle {
    /// JSON merge patch (RFC 7396).
    Merge,
    /// Each top-level field is replaced, and `null` restores its default.
    Replace,
    /// Like `Replace`, but `null` only resets the listed fields and is otherwise ignored.
    ReplaceIgnoringNull { except: &'static [&'static str] },
}

impl PatchStyle {
    fn apply(self, target: &mut Value, mut patch: Map<String, Value>) {
        match self {
            Self::Merge => return merge_patch(target, patch.into()),
            Self::Replace => {}
            // Keep unknown fields, so that validation reports them.
            Self::ReplaceIgnoringNull { except } => patch.retain(|field, value| {
                !value.is_null() || except.contains(&field.as_str()) || target.get(field).is_none()
            }),
        }
        for (field, value) in patch {
            target[field] = value;
        }
    }
}

/// Applies `patch` as a merge patch if `merge` is set, and otherwise in the resource's own style.
pub(crate) fn apply_patch<R: Writable>(
    current: &R,
    mut patch: Draft<Map<String, Value>>,
    merge: bool,
) -> Result<Draft<R::Request>, Problem> {
    let mut target = serde_json::to_value(current).map_err(Problem::internal)?;
    R::adjust_patch(&mut target, &mut patch.value, merge);
    let style = if merge { PatchStyle::Merge } else { R::KIND.patch_style };
    style.apply(&mut target, patch.value);

    let Draft { value, problems } = R::KIND.parse(&JsonBody(target.to_string().into()))?.draft;
    Ok(Draft { value, problems: merge_problems(patch.problems, problems) })
}

/// Gives the names in the patch's `<section>.headers` the spelling that they have in `target`,
/// because HTTP header names are case-insensitive.
pub(crate) fn match_header_case(patch: &mut Map<String, Value>, target: &Value, section: &str) {
    let headers = patch.get_mut(section).and_then(|section| section.get_mut("headers"));
    let Some(headers) = headers.and_then(Value::as_object_mut) else { return };
    let existing_names = target[section]["headers"].as_object().into_iter().flat_map(Map::keys);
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
pub(crate) fn merge_patch(target: &mut Value, patch: Value) {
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
