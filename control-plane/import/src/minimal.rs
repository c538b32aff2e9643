//! Minimises a resource by removing fields that are set to their default values.

use serde_json::Value;

/// Fields that contain arbitrary user JSON, whose contents must be left untouched.
pub const FREE_FORM: [&str; 4] = ["schema", "body", "resolved_body", "variables"];

/// Removes every field whose absence doesn't change the result of `parse`.
///
/// A resource that fails to parse, such as one from a newer control plane, is left unchanged.
pub fn remove_defaults<T: PartialEq>(resource: &mut Value, read: impl Fn(&Value) -> Option<T>) {
    if let Some(whole) = read(resource) {
        remove_below(resource, "", &|part| read(part).is_some_and(|part| part == whole));
    }
}

fn remove_below(resource: &mut Value, pointer: &str, is_same: &dyn Fn(&Value) -> bool) {
    let names: Vec<String> = match resource.pointer(pointer) {
        Some(Value::Object(fields)) => fields.keys().cloned().collect(),
        Some(Value::Array(items)) => {
            for index in 0..items.len() {
                remove_below(resource, &format!("{pointer}/{index}"), is_same);
            }
            return;
        }
        _ => return,
    };

    for name in names {
        let fields = resource.pointer_mut(pointer).and_then(Value::as_object_mut);
        let Some(value) = fields.and_then(|fields| fields.remove(&name)) else { continue };
        if is_same(resource) {
            continue;
        }

        if let Some(fields) = resource.pointer_mut(pointer) {
            fields[&name] = value;
        }
        if !FREE_FORM.contains(&name.as_str()) {
            remove_below(resource, &format!("{pointer}/{name}"), is_same);
        }
    }
}
