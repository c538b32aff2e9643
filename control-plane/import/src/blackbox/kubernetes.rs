//! Converts Prometheus Operator resources and the exporter's Helm chart values to scrape jobs.

use crate::documents::{array_items, merge};
use crate::imported::string_field_or;
use crate::lenient;
use serde_json::{Value, json};

/// Returns the scrape jobs that a Kubernetes resource defines, if any.
pub(super) fn extract_jobs(resource: &Value) -> Vec<Value> {
    let spec = &resource["spec"];
    let name =
        string_field_or(spec, "jobName", &string_field_or(&resource["metadata"], "name", "probe"));
    match resource["kind"].as_str() {
        Some("Probe" | "VMProbe") => vec![job_from_probe(&name, spec)],
        Some("ScrapeConfig") => vec![job_from_scrape_config(&name, spec)],
        _ => jobs_from_helm_values(&resource["serviceMonitor"]),
    }
}

fn job_from_probe(name: &str, spec: &Value) -> Value {
    let targets = &spec["targets"]["staticConfig"];
    let mut rules =
        vec![json!({ "source_labels": "__address__", "target_label": "__param_target" })];
    rules.push(json!({ "source_labels": "__param_target", "target_label": "instance" }));
    rules.extend_from_slice(array_items(&targets["relabelingConfigs"]));
    let addresses = targets.get("static").unwrap_or(&targets["targets"]);
    let mut params = json!({ "module": spec["module"] });
    for param in array_items(&spec["params"]) {
        params[string_field_or(param, "name", "")] = param["values"].clone();
    }

    json!({
        "job_name": name, "metrics_path": string_field_or(&spec["prober"], "path", "/probe"), "params": params,
        "scrape_interval": spec["interval"], "scrape_timeout": spec["scrapeTimeout"],
        "static_configs": [{ "targets": addresses, "labels": targets["labels"] }],
        "relabel_configs": rules, "kubernetes_sd_configs": spec["targets"].get("ingress").map(|_| true),
    })
}

fn job_from_scrape_config(name: &str, spec: &Value) -> Value {
    let mut job = json!({
        "job_name": name, "metrics_path": spec["metricsPath"], "params": spec["params"],
        "scrape_interval": spec["scrapeInterval"], "scrape_timeout": spec["scrapeTimeout"],
        "static_configs": spec["staticConfigs"], "file_sd_configs": spec["fileSDConfigs"],
        "relabel_configs": spec["relabelings"],
    });
    for (key, value) in spec.as_object().into_iter().flatten() {
        if key.ends_with("SDConfigs") && key != "fileSDConfigs" {
            job[key] = value.clone();
        }
    }
    job
}

/// Returns a job for each of the Helm chart's `targets`, mirroring the `ServiceMonitor` resources
/// that the chart creates.
fn jobs_from_helm_values(service_monitor: &Value) -> Vec<Value> {
    let to_job = |target: &Value| {
        let mut settings = json!({ "interval": "30s", "scrapeTimeout": "30s" });
        merge(&mut settings, service_monitor["defaults"].clone());
        merge(&mut settings, target.clone());
        json!({
            "job_name": target["name"], "metrics_path": "/probe",
            "scrape_interval": settings["interval"], "scrape_timeout": settings["scrapeTimeout"],
            "params": { "module": settings["module"], "hostname": settings["hostname"] },
            "static_configs": [{ "targets": target["url"] }],
        })
    };
    let targets = array_items(&service_monitor["targets"]).iter();
    targets.filter(|target| !lenient::is_empty(&target["url"])).map(to_job).collect()
}
