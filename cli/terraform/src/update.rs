//! Computes the result of an update, which changes what the plan shows and nothing else.
//!
//! `POST /apply` replaces the whole resource, so the request must repeat every other stored value.

use crate::drift::is_marked;
use crate::schema::{Attributes, Role, Type};
use hyperverge_protocol::problem::FieldProblem;
use serde_json::Value;
use std::collections::BTreeSet;

/// Copies from `stored` what `state` doesn't show: the attributes that are marked as changed, and
/// an imported resource's secrets. The API restores redacted secrets.
///
/// Returns `true` if an attribute was marked.
pub(crate) fn complete(
    attributes: &Attributes,
    state: &mut Value,
    stored: &Value,
    is_imported: bool,
) -> bool {
    let mut has_marks = false;
    for (name, attribute) in attributes {
        let is_marked = is_marked(state, name);
        let is_secret = attribute.is_sensitive && attribute.role != Role::Output;
        let value = &mut state[name];
        let stored = &stored[name];
        if is_marked || (is_imported && is_secret && value.is_null()) {
            has_marks |= is_marked;
            *value = stored.clone();
        } else if let Type::Object(nested) = &attribute.value_type
            && value.is_object()
            && complete(nested, value, stored, is_imported)
        {
            has_marks = true;
            if stored.is_null() {
                *value = Value::Null;
            }
        } else if let (Type::List(element), Value::Array(items)) = (&attribute.value_type, value)
            && let Type::Object(nested) = &**element
        {
            for (index, item) in items.iter_mut().enumerate().filter(|(_, item)| item.is_object()) {
                complete(nested, item, &stored[index], is_imported);
            }
        }
    }
    has_marks
}

/// Returns `actual` with the differences between `prior` and `planned`.
pub(crate) fn merge(prior: &Value, planned: &Value, actual: &Value) -> Value {
    if prior == planned {
        return actual.clone();
    }
    let (Value::Object(planned_fields), Value::Object(actual_fields)) = (planned, actual) else {
        return planned.clone();
    };

    let mut merged = serde_json::Map::new();
    for name in BTreeSet::from_iter(planned_fields.keys().chain(actual_fields.keys())) {
        let is_restored = is_marked(prior, name) && !is_marked(planned, name);
        let value = if is_restored {
            planned[name].clone()
        } else {
            merge(&prior[name], &planned[name], &actual[name])
        };
        merged.insert(name.clone(), value);
    }
    Value::Object(merged)
}

/// Rejects a change to a list whose items have secrets that only `actual` contains. Items have no
/// identity, so those secrets would be lost, or end up in the wrong item.
pub(crate) fn check_lists(
    prior: &Value,
    planned: &Value,
    actual: &Value,
    path: &str,
) -> Result<(), FieldProblem> {
    if prior == planned || planned.is_null() {
        return Ok(());
    }
    if prior.is_array() && omits_value(prior, planned, actual) {
        let rule =
            "has secrets that aren't in the configuration; set them before you change this list";
        return Err(FieldProblem::new(path.trim_start_matches('.'), rule));
    }
    for (name, value) in prior.as_object().into_iter().flatten() {
        check_lists(value, &planned[name], &actual[name], &format!("{path}.{name}"))?;
    }
    Ok(())
}

fn omits_value(prior: &Value, planned: &Value, actual: &Value) -> bool {
    match prior {
        Value::Null => planned.is_null() && !actual.is_null(),
        Value::Array(items) => (0..items.len())
            .any(|index| omits_value(&prior[index], &planned[index], &actual[index])),
        Value::Object(fields) => {
            fields.iter().any(|(name, value)| omits_value(value, &planned[name], &actual[name]))
        }
        _ => false,
    }
}
