//! Converts Prometheus Operator resources and the exporter's Helm chart values to scrape jobs.

use crate::documents::{items, merge};
use crate::imported::title;
use crate::loose;
use serde_json::{Value, json};

/// Returns the scrape jobs that a Kubernetes resource defines, if any.
pub(super) fn jobs(resource: &Value) -> Vec<Value> {
    let spec = &resource["spec"];
    let name = title(spec, "jobName", &title(&resource["metadata"], "name", "probe"));
    match resource["kind"].as_str() {
        Some("Probe" | "VMProbe") => vec![probe(&name, spec)],
        Some("ScrapeConfig") => vec![scrape_config(&name, spec)],
        _ => chart(&resource["serviceMonitor"]),
    }
}

fn probe(name: &str, spec: &Value) -> Value {
    let targets = &spec["targets"]["staticConfig"];
    let mut rules =
        vec![json!({ "source_labels": "__address__", "target_label": "__param_target" })];
    rules.push(json!({ "source_labels": "__param_target", "target_label": "instance" }));
    rules.extend_from_slice(items(&targets["relabelingConfigs"]));
    let addresses = targets.get("static").unwrap_or(&targets["targets"]);
    let mut params = json!({ "module": spec["module"] });
    for param in items(&spec["params"]) {
        params[title(param, "name", "")] = param["values"].clone();
    }

    json!({
        "job_name": name, "metrics_path": title(&spec["prober"], "path", "/probe"), "params": params,
        "scrape_interval": spec["interval"], "scrape_timeout": spec["scrapeTimeout"],
        "static_configs": [{ "targets": addresses, "labels": targets["labels"] }],
        "relabel_configs": rules, "kubernetes_sd_configs": spec["targets"].get("ingress").map(|_| true),
    })
}

fn scrape_config(name: &str, spec: &Value) -> Value {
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
fn chart(monitor: &Value) -> Vec<Value> {
    let job = |target: &Value| {
        let mut all = json!({ "interval": "30s", "scrapeTimeout": "30s" });
        merge(&mut all, monitor["defaults"].clone());
        merge(&mut all, target.clone());
        json!({
            "job_name": target["name"], "metrics_path": "/probe",
            "scrape_interval": all["interval"], "scrape_timeout": all["scrapeTimeout"],
            "params": { "module": all["module"], "hostname": all["hostname"] },
            "static_configs": [{ "targets": target["url"] }],
        })
    };
    let targets = items(&monitor["targets"]).iter();
    targets.filter(|target| !loose::is_empty(&target["url"])).map(job).collect()
}
