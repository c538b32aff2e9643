//! Converts the `endpoints` of a Gatus configuration.

mod assertion;
mod condition;
mod endpoint;
mod pattern;
#[cfg(test)]
mod tests;
mod variables;

use super::imported::{Imported, title};
use super::loose;
use serde::Deserialize;
use serde_json::Value;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Configuration {
    /// Each is read by itself, so that a bad one does not stop the others.
    endpoints: Vec<Value>,
    external_endpoints: Option<Value>,
    suites: Option<Value>,
    alerting: Option<Value>,
    maintenance: Option<Value>,
}

/// Keys of the configuration that are about Gatus's own server.
const SERVER: [&str; 9] = [
    "concurrency",
    "debug",
    "disable-monitoring-lock",
    "metrics",
    "security",
    "skip-invalid-config-update",
    "storage",
    "ui",
    "web",
];

pub(super) fn convert(file: &Value) -> Imported {
    let mut imported = Imported::default();
    let read = imported.read("the file", file, |key, _| SERVER.contains(&key));
    let configuration: Configuration = read.unwrap_or_default();
    for mut entry in configuration.endpoints {
        let title = format!("{} {}", title(&entry, "group", ""), title(&entry, "name", "monitor"));
        match variables::rewrite(&mut entry) {
            Ok(()) => drop(imported.add_entry(title.trim(), &entry, is_neutral, endpoint::convert)),
            Err(why) => imported.leave_out(title.trim(), why),
        }
    }
    for (part, section, advice) in [
        (
            "external-endpoints",
            configuration.external_endpoints,
            "create a `heartbeat` monitor for each program that reports",
        ),
        ("suites", configuration.suites, "create a `flow` monitor for each suite"),
        ("alerting", configuration.alerting, "create a channel for each provider"),
        ("maintenance", configuration.maintenance, "create a maintenance window"),
    ] {
        if section.is_some() {
            imported.leave_out(part, advice);
        }
    }
    imported
}

/// For the keys of an endpoint. `ui` says what Gatus's dashboard shows.
fn is_neutral(key: &str, value: &Value) -> bool {
    key == "ui" || (key == "store-cookies" && loose::plain(value) == Some(false))
}
