//! Converts a Gatus configuration.

mod alerting;
mod assertion;
mod condition;
mod domain;
mod endpoint;
mod external;
mod pattern;
mod suite;
#[cfg(test)]
mod tests;
mod variables;

use super::documents::{self, Document, Search, items};
use super::draft::Draft;
use super::imported::{Imported, title};
use super::loose;
use alerting::Providers;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;

/// A Gatus configuration. Entries are parsed individually later, so that an invalid entry doesn't
/// affect the others.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Configuration {
    endpoints: Vec<Value>,
    /// The name of `endpoints` before Gatus 3.3.
    services: Vec<Value>,
    external_endpoints: Vec<Value>,
    suites: Vec<Value>,
    alerting: BTreeMap<String, Value>,
    maintenance: Option<Value>,
}

/// Top-level keys that are ignored because they only configure the Gatus server.
const SERVER: [&str; 10] = [
    "concurrency",
    "connectivity",
    "debug",
    "disable-monitoring-lock",
    "metrics",
    "security",
    "skip-invalid-config-update",
    "storage",
    "ui",
    "web",
];

const SEARCH: Search =
    Search { keys: &["conditions", "external-endpoints", "alerting"], is_wanted: is_configuration };

/// Returns `true` if `value` looks like a Gatus configuration. Key names alone are not enough,
/// because Kubernetes also uses `endpoints` and Prometheus uses `alerting`.
fn is_configuration(value: &Value) -> bool {
    let is_check = |entry: &Value| entry.get("url").or(entry.get("conditions")).is_some();
    let has_providers = value["alerting"].as_object().is_some_and(|providers| {
        providers.values().any(Value::is_object) && !providers.contains_key("alertmanagers")
    });
    ["endpoints", "services"].iter().any(|key| items(&value[key]).iter().any(is_check))
        || ["external-endpoints", "suites"].iter().any(|key| value[key].is_array())
        || has_providers
        || value["maintenance"]["start"].is_string()
}

/// Imports all Gatus configurations in `documents`, merging them the way Gatus merges the files in
/// a directory.
pub(super) fn add(documents: &[Document], imported: &mut Imported) {
    let mut file = Value::Null;
    for document in documents {
        for part in SEARCH.run(document, imported) {
            documents::merge(&mut file, part);
        }
    }

    // Also ignore keys that are conventionally used to hold YAML anchors.
    let read = imported.read("the file", &file, |key, _| {
        SERVER.contains(&key) || key.starts_with("x-") || key.starts_with(['.', '_'])
    });
    let configuration: Configuration = read.unwrap_or_default();

    let providers = Providers::add(configuration.alerting, imported);
    let mut entries = Entries { providers, imported };
    for entry in configuration.endpoints.into_iter().chain(configuration.services) {
        entries.add(entry, endpoint::convert);
    }
    for entry in configuration.external_endpoints {
        entries.add(entry, |external| Ok(external::convert(external)));
    }
    for entry in configuration.suites {
        entries.add(entry, suite::convert);
    }
    if configuration.maintenance.is_some() {
        imported.leave_out("maintenance", "create a maintenance window");
    }
}

struct Entries<'a> {
    providers: Providers,
    imported: &'a mut Imported,
}

impl Entries<'_> {
    fn add<T: DeserializeOwned>(&mut self, mut entry: Value, read: fn(T) -> Result<Draft, String>) {
        let title = format!("{} {}", title(&entry, "group", ""), title(&entry, "name", "monitor"));
        let title = title.trim();
        if let Err(why) = variables::rewrite(&mut entry) {
            return self.imported.leave_out(title, why);
        }

        let domain = domain::take(&mut entry);
        let with_alerts = |mut draft: Draft| {
            self.providers.connect(&entry["alerts"], &mut draft);
            draft
        };
        if domain.is_none() || !loose::is_empty(&entry["conditions"]) {
            self.imported.add_entry(title, &entry, is_neutral, |it| read(it).map(with_alerts));
        }
        if let Some(domain) = domain {
            self.imported.add(&format!("{title} domain"), Ok(with_alerts(domain)));
        }
    }
}

/// Returns `true` if an entry's key doesn't need to be reported as unsupported. For example, `ui`
/// only affects the Gatus dashboard, and heartbeat pings need no `token`.
fn is_neutral(key: &str, value: &Value) -> bool {
    ["alerts", "name", "token", "ui"].contains(&key)
        || (key == "store-cookies" && loose::plain(value) == Some(false))
}
