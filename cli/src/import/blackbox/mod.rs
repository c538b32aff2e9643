//! Converts blackbox_exporter: a monitor for each target of its Prometheus jobs.

mod dialogue;
mod http;
mod job;
mod module;
#[cfg(test)]
mod tests;

use super::draft::Period;
use super::imported::{Imported, title};
use job::Job;
use module::Module;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

/// Modules and jobs are read one by one, so that a bad one does not stop the others.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Exporter {
    modules: BTreeMap<String, Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Prometheus {
    global: Value,
    scrape_configs: Vec<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Global {
    scrape_interval: Option<Period>,
}

/// Keys that are about Prometheus itself, or about its way to the exporter.
const SERVER: [&str; 14] = [
    "authorization",
    "basic_auth",
    "evaluation_interval",
    "honor_labels",
    "honor_timestamps",
    "job_name",
    "metrics_path",
    "otlp",
    "remote_read",
    "remote_write",
    "scheme",
    "storage",
    "tls_config",
    "tracing",
];

fn is_neutral(key: &str, _: &Value) -> bool {
    SERVER.contains(&key)
}

pub(super) fn convert(exporter: &Value, prometheus: &Value) -> Imported {
    let mut imported = Imported::default();
    let exporter: Exporter =
        imported.read("the file of modules", exporter, |_, _| false).unwrap_or_default();
    let prometheus: Prometheus =
        imported.read("Prometheus", prometheus, is_neutral).unwrap_or_default();
    let global: Global =
        imported.read("global", &prometheus.global, is_neutral).unwrap_or_default();
    let mut modules = Modules { entries: exporter.modules, read: BTreeMap::new() };
    for entry in prometheus.scrape_configs.iter().filter(|job| asks_exporter(job)) {
        let name = title(entry, "job_name", "job");
        let Some(mut job) = imported.read::<Job>(&name, entry, is_neutral) else { continue };
        job.scrape_interval = job.scrape_interval.or_else(|| global.scrape_interval.clone());
        job.add(&name, &mut modules, &mut imported);
    }
    imported
}

/// The modules of the exporter, by name.
struct Modules {
    entries: BTreeMap<String, Value>,
    read: BTreeMap<String, Option<Module>>,
}

impl Modules {
    /// A module is read once, so its keys are reported once.
    fn get(&mut self, name: &str, imported: &mut Imported) -> Option<&Module> {
        let read = || {
            imported.read(&format!("module {name}"), self.entries.get(name)?, module::is_neutral)
        };
        self.read.entry(name.to_owned()).or_insert_with(read).as_ref()
    }
}

/// Other jobs scrape metrics, and are no checks.
fn asks_exporter(job: &Value) -> bool {
    !job["params"]["module"].is_null() || job["metrics_path"] == "/probe"
}
