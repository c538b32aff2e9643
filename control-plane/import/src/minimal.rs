//! Minimises a resource by removing fields that are set to their default values.

use serde_json::Value;

/// Fields that contain arbitrary user JSON, whose contents must be left untouched.
pub const FREE_FORM_FIELDS: [&str; 4] = ["schema", "body", "resolved_body", "variables"];

/// Removes every field whose absence doesn't change the result of `parse`.
///
/// A resource that fails to parse, such as one from a newer control plane, is left unchanged.
pub fn remove_defaults<T: PartialEq>(resource: &mut Value, parse: impl Fn(&Value) -> Option<T>) {
    if let Some(original) = parse(resource) {
        remove_defaults_at(resource, "", &|candidate| {
            parse(candidate).is_some_and(|candidate| candidate == original)
        });
    }
}

fn remove_defaults_at(resource: &mut Value, pointer: &str, is_equivalent: &dyn Fn(&Value) -> bool) {
    let names: Vec<String> = match resource.pointer(pointer) {
        Some(Value::Object(fields)) => fields.keys().cloned().collect(),
        Some(Value::Array(items)) => {
            for index in 0..items.len() {
                remove_defaults_at(resource, &format!("{pointer}/{index}"), is_equivalent);
            }
            return;
        }
        _ => return,
    };

    for name in names {
        let fields = resource.pointer_mut(pointer).and_then(Value::as_object_mut);
        let Some(value) = fields.and_then(|fields| fields.remove(&name)) else { continue };
        if is_equivalent(resource) {
            continue;
        }

        if let Some(fields) = resource.pointer_mut(pointer) {
            fields[&name] = value;
        }
        if !FREE_FORM_FIELDS.contains(&name.as_str()) {
            remove_defaults_at(resource, &format!("{pointer}/{name}"), is_equivalent);
        }
    }
}
