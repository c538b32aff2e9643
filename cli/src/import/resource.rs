//! The form of monitors and status pages in the files for `apply`.

use super::draft::{Draft, each_text};
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Debug, Serialize)]
#[serde(tag = "kind")]
pub(super) struct StatusPage {
    pub(super) name: String,
    pub(super) title: String,
    pub(super) published: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) host: Option<String>,
    pub(super) groups: Vec<Group>,
}

#[derive(Debug, Serialize)]
pub(super) struct Group {
    pub(super) name: String,
    pub(super) parts: Vec<Part>,
}

#[derive(Debug, Serialize)]
pub(super) struct Part {
    pub(super) name: String,
    pub(super) monitors: Vec<String>,
}

/// A monitor without its defaults.
pub(super) fn of(monitor: &Draft) -> Value {
    let mut resource = json!(monitor.spec);
    remove_defaults(&mut resource, "", &monitor.spec);
    if let Some(schema) = &monitor.schema {
        resource["warn"]["schema"] = schema.clone();
    }
    if !monitor.has_variables {
        escape(&mut resource);
    }
    for (name, placeholder) in &monitor.secrets {
        let variable = format!("${{{name}}}");
        each_text(&mut resource, &mut |text| *text = text.replace(placeholder, &variable));
    }
    // In a file, `kind` is the kind of the resource.
    if let Some(kind) = resource.get("kind").cloned() {
        resource["type"] = kind;
    }
    resource["kind"] = json!("Monitor");
    for (field, text) in &monitor.variables {
        resource[field] = json!(text);
    }
    resource
}

pub(super) fn of_page(page: &StatusPage) -> Value {
    let mut resource = json!(page);
    escape(&mut resource);
    resource
}

/// Keeps `apply` from reading plain text as a variable.
fn escape(resource: &mut Value) {
    each_text(resource, &mut |text| *text = text.replace("${", "$${"));
}

/// Removes each field of the object at `pointer` without which `resource` still reads as `spec`.
fn remove_defaults(resource: &mut Value, pointer: &str, spec: &MonitorSpec) {
    let fields = resource.pointer(pointer).and_then(Value::as_object).cloned();
    for (name, value) in fields.unwrap_or_default() {
        if let Some(Value::Object(fields)) = resource.pointer_mut(pointer) {
            fields.remove(&name);
        }
        if MonitorSpec::deserialize(&*resource).is_ok_and(|read| read == *spec) {
            continue;
        }
        if let Some(fields) = resource.pointer_mut(pointer) {
            fields[&name] = value;
        }
        // Only the monitor and its sections have defaults.
        if pointer.is_empty() {
            remove_defaults(resource, &format!("/{name}"), spec);
        }
    }
}
