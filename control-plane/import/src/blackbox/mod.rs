//! Imports `blackbox_exporter` configuration, creating a monitor for each target of the Prometheus
//! jobs that use the exporter.

mod answer;
mod dialogue;
mod dns;
mod files;
mod http;
mod job;
mod kubernetes;
mod module;
mod modules;
mod periods;
mod relabel;
#[cfg(test)]
mod tests;

use super::documents::{Document, Search, items};
use super::imported::{Imported, title};
use super::loose;
use job::Job;
use modules::Modules;
use periods::Periods;
use serde_json::Value;

const MODULES: Search = Search {
    keys: &["prober"],
    is_wanted: |value| {
        value["modules"]
            .as_object()
            .is_some_and(|all| all.values().any(|it| it["prober"].is_string()))
    },
};

const JOBS: Search = Search {
    keys: &["job_name"],
    is_wanted: |value| {
        let keys = ["scrape_configs", "scrape_config_files", "job_name"];
        keys.iter().any(|key| value.get(key).is_some()) || !kubernetes::jobs(value).is_empty()
    },
};

/// Job keys that are ignored because they only configure Prometheus or its connection to the
/// exporter.
const SERVER: [&str; 15] = [
    "authorization",
    "basic_auth",
    "enable_compression",
    "enable_http2",
    "follow_redirects",
    "honor_labels",
    "honor_timestamps",
    "job_name",
    "metric_relabel_configs",
    "metrics_path",
    "refresh_interval",
    "sample_limit",
    "scheme",
    "scrape_protocols",
    "tls_config",
];

/// An unparsed scrape job, with the document that defines it and that document's `global` settings.
struct Entry<'a> {
    job: Value,
    document: &'a Document,
    global: Periods,
}

pub(super) fn add(documents: &[Document], imported: &mut Imported) {
    let (mut modules, mut entries) = (Modules::default(), Vec::new());
    for document in documents {
        modules.is_complete |= (MODULES.is_wanted)(&document.value);
        for section in MODULES.run(document, imported) {
            modules.entries.extend(section["modules"].as_object().cloned().unwrap_or_default());
        }
        for section in JOBS.run(document, imported) {
            entries.extend(jobs(&section, document, imported));
        }
    }

    // Deduplicate the jobs, because a file listed in `scrape_config_files` may also have been
    // passed in directly.
    let mut seen = std::collections::BTreeSet::new();
    entries.sort_by_key(|entry| entry.global.is_empty());
    entries.retain(|entry| asks_exporter(&entry.job) && seen.insert(entry.job.to_string()));
    if entries.is_empty() {
        imported.leave_out("Prometheus", "no job or `Probe` in these files asks the exporter");
    }

    for Entry { job, document, global } in entries {
        let name = title(&job, "job_name", "job");
        if let Some(job) = imported.read::<Job>(&name, &job, |key, _| SERVER.contains(&key)) {
            job.add(&name, document, &global, &mut modules, imported);
        }
    }
}

fn jobs<'a>(section: &Value, document: &'a Document, imported: &mut Imported) -> Vec<Entry<'a>> {
    let listed = |section: &Value| -> Vec<Value> {
        loose::plain(&section["scrape_configs"]).unwrap_or_default()
    };
    let mut jobs = listed(section);
    jobs.extend(kubernetes::jobs(section));
    jobs.extend(section.get("job_name").map(|_| section.clone()));
    for pattern in items(&section["scrape_config_files"]).iter().filter_map(Value::as_str) {
        let more = files::read(pattern, document, "Prometheus", imported);
        jobs.extend(more.iter().flat_map(|file| listed(&file.value)));
    }

    let global: Periods =
        imported.read("global", &section["global"], |_, _| true).unwrap_or_default();
    let entry = |job| Entry { job, document, global: global.clone() };
    jobs.into_iter().map(entry).collect()
}

/// Returns `true` if the job scrapes `blackbox_exporter`, rather than ordinary metrics or another
/// module-based exporter such as the SNMP exporter.
fn asks_exporter(job: &Value) -> bool {
    match job["metrics_path"].as_str() {
        Some(path) if path != "/metrics" => path.trim_end_matches('/').ends_with("/probe"),
        _ => !job["params"]["module"].is_null() || job.to_string().contains("\"/probe\""),
    }
}
