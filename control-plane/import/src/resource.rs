//! Serialises monitors, status pages and channels in the file format used by `apply`.

use super::channel::Channel;
use super::draft::{Draft, for_each_string};
use crate::minimal::remove_defaults;
use crate::variables::escape;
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
    pub(super) parts: Vec<Component>,
}

#[derive(Debug, Serialize)]
pub(super) struct Component {
    pub(super) name: String,
    pub(super) monitors: Vec<String>,
}

/// Serialises a monitor, omitting fields that have their default value.
pub(super) fn from_monitor(monitor: &Draft) -> Value {
    let mut resource = json!(monitor.spec);
    remove_defaults(&mut resource, |value| MonitorSpec::deserialize(value).ok());
    if let Some(schema) = &monitor.schema {
        resource["warn"]["schema"] = schema.clone();
    }

    if !monitor.has_variables {
        escape(&mut resource);
    }
    for (name, placeholder) in &monitor.secrets {
        let variable = format!("${{{name}}}");
        for_each_string(&mut resource, &mut |text| *text = text.replace(placeholder, &variable));
    }

    // Resource files use `kind` for the resource kind, so move the monitor's kind to `type`.
    if let Some(kind) = resource.get("kind").cloned() {
        resource["type"] = kind;
    }
    resource["kind"] = json!("Monitor");
    for (field, text) in &monitor.variable_fields {
        resource[field] = json!(text);
    }
    resource
}

pub(super) fn from_page(page: &StatusPage) -> Value {
    let mut resource = json!(page);
    escape(&mut resource);
    resource
}

pub(super) fn from_channel(channel: &Channel) -> Value {
    let mut resource = json!(channel);
    if !channel.has_variables {
        escape(&mut resource);
    }
    resource
}
