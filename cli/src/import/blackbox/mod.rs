//! Converts blackbox_exporter: a monitor for each target of its Prometheus jobs.

mod dialogue;
mod http;
mod module;

use super::draft::Period;
use super::imported::{Imported, title};
use super::loose;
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

#[derive(Default, Deserialize)]
#[serde(default)]
struct Job {
    scrape_interval: Option<Period>,
    params: Params,
    static_configs: Vec<Targets>,
    relabel_configs: Vec<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Params {
    module: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Targets {
    targets: Vec<String>,
    labels: BTreeMap<String, String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Relabelling {
    source_labels: Vec<String>,
    target_label: String,
    regex: Option<String>,
    replacement: Option<String>,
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
    let mut modules: BTreeMap<String, Option<Module>> = BTreeMap::new();
    for entry in prometheus.scrape_configs.iter().filter(|job| asks_exporter(job)) {
        let name = title(entry, "job_name", "job");
        let Some(mut job) = imported.read::<Job>(&name, entry, is_neutral) else { continue };
        let Some(wanted) = job.params.module.first() else {
            imported.leave_out(&name, "the whole job: `params.module` names no module");
            continue;
        };
        // A module is read once, so its keys are reported once.
        let module = modules.entry(wanted.clone()).or_insert_with(|| {
            let entry = exporter.modules.get(wanted)?;
            imported.read(&format!("module {wanted}"), entry, module::is_neutral)
        });
        let Some(module) = module else {
            let why = format!("the whole job: the module `{wanted}` is missing or unreadable");
            imported.leave_out(&name, why);
            continue;
        };
        job.scrape_interval = job.scrape_interval.or_else(|| global.scrape_interval.clone());
        add_job(&name, &job, module, &mut imported);
    }
    imported
}

/// Other jobs scrape metrics, and are no checks.
fn asks_exporter(job: &Value) -> bool {
    !job["params"]["module"].is_null() || job["metrics_path"] == "/probe"
}

fn add_job(name: &str, job: &Job, module: &Module, imported: &mut Imported) {
    for (at, rule) in job.relabel_configs.iter().enumerate() {
        if !loose::plain(rule).is_some_and(|rule: Relabelling| rule.is_usual()) {
            imported.leave_out(name, format!("the option `relabel_configs[{at}]`"));
        }
    }
    for group in &job.static_configs {
        for target in group.targets.iter().map(|target| target.trim()) {
            let short = target.trim_start_matches("https://").trim_start_matches("http://");
            let draft = module.convert(target).map(|mut draft| {
                draft.set_periods(job.scrape_interval.clone(), module.timeout.clone());
                draft.spec.labels.clone_from(&group.labels);
                draft
            });
            imported.add(&format!("{name} {short}"), draft);
        }
    }
}

impl Relabelling {
    /// Whether it is one of the three rules that send a target to the exporter.
    fn is_usual(&self) -> bool {
        let is_copy = self.regex.as_ref().is_none_or(|regex| regex == "(.*)")
            && self.replacement.as_ref().is_none_or(|text| text == "$1" || text == "${1}");
        match self.target_label.as_str() {
            "__param_target" => is_copy && self.source_labels == ["__address__"],
            label => label == "instance" || label == "__address__",
        }
    }
}
