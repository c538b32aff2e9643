//! Compares the probe metrics that Prometheus scrapes with those of a real `blackbox_exporter`
//! checking the same target.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::fleet::{Process, ReservedPort};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::prometheus::Prometheus;
use hyperverge_e2e::{Bed, Setup, targets};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

const WITHIN: Duration = Duration::from_secs(30);
const MODULES: &str = "modules:
  http: {prober: http, http: {preferred_ip_protocol: ip4}}
  icmp: {prober: icmp, icmp: {preferred_ip_protocol: ip4}}
  tls: {prober: tcp, tcp: {preferred_ip_protocol: ip4, tls: true, tls_config: {insecure_skip_verify: true}}}
";
/// Metrics that HyperVerge exports but `blackbox_exporter` doesn't.
const OURS: [&str; 4] =
    ["probe_good_checks_ratio", "probe_measurement", "probe_monitor_info", "probe_objective_"];
/// Metrics for which both exporters must report the same value. Durations are excluded, because
/// they vary.
const EQUAL: [&str; 5] = [
    "probe_success",
    "probe_ip_protocol",
    "probe_http_status_code",
    "probe_http_version",
    "probe_http_ssl",
];

#[tokio::test(flavor = "multi_thread")]
async fn prometheus_scrapes_what_blackbox_exporter_would_say() -> Result<()> {
    let mut bed = Bed::raise(Setup { regions: vec!["eu-west"], ..Setup::default() }).await?;
    let fresh = json!({ "policy": { "stale_after": "3s" }, "notify": [] });
    let monitor = bed.make_monitor("page", "1s", fresh).await?;
    bed.until_up(&monitor, 1, WITHIN).await?;
    let ours = bed.client.get_text("metrics/probes").await?;

    let theirs = theirs(&bed).await?;
    let types = types(&ours);
    ensure!(types.len() == 19 && values(&ours, OURS[0]).len() == 1, "{ours}");
    for line in types.iter().filter(|line| !OURS.iter().any(|name| line.contains(name))) {
        ensure!(types_of(&theirs).contains(line), "blackbox_exporter has no such line: {line}");
    }
    let http = &theirs["http"];
    for name in EQUAL {
        let (here, there) = (values(&ours, name), values(http, name));
        ensure!(here == there, "{name} is {here:?}, and {there:?} by blackbox_exporter");
    }

    let phases = |text: &str| -> BTreeSet<String> {
        let lines = text.lines().filter(|line| line.starts_with("probe_http_duration_seconds{"));
        lines
            .filter_map(|line| Some(line.split("phase=\"").nth(1)?.split('"').next()?.into()))
            .collect()
    };
    ensure!(phases(&ours) == phases(http), "{:?} and {:?}", phases(&ours), phases(http));

    let prometheus = Prometheus::start(&job(&bed))?;
    let found = prometheus.until("probe_success", |found| !found.is_empty()).await?;
    ensure!(found.len() == 1 && found[0].value == 1.0, "{found:?}");
    let labels = &found[0].labels;
    ensure!(labels["monitor"] == "page" && labels["region"] == "eu-west", "{labels}");

    // With the agent stopped, the series must disappear, because missing data is neither up nor
    // down.
    bed.agent("eu-west")?.terminate().await?;
    prometheus.until("probe_success", <[_]>::is_empty).await?;
    prometheus.stop().await?;
    bed.finish().await
}

#[test]
fn each_query_of_the_dashboards_has_an_answer() -> Result<()> {
    crate::timeline::run_module(&["harness.fleet", "dashboards"])
}

/// Returns the scrape configuration documented in `docs/operations/monitoring.md`.
fn job(bed: &Bed) -> String {
    let address = bed.control_plane.url();
    let address = address.trim_start_matches("http://");
    format!(
        "- job_name: hyperverge-probes
  metrics_path: /api/v1/metrics/probes
  basic_auth: {{username: owner@example.com, password: correct horse battery staple}}
  static_configs: [{{targets: ['{address}']}}]
"
    )
}

/// Probes a suitable target with each `blackbox_exporter` module, and returns the metrics by
/// module.
async fn theirs(bed: &Bed) -> Result<BTreeMap<&'static str, String>> {
    let folder = tempfile::tempdir()?;
    let config = folder.path().join("blackbox.yml");
    std::fs::write(&config, MODULES)?;
    let port = ReservedPort::reserve()?;
    let arguments = [
        format!("--config.file={}", config.display()),
        format!("--web.listen-address={}", port.address()),
    ];
    let arguments = arguments.each_ref().map(String::as_str);
    let log = folder.path().join("blackbox.log");
    let program = Path::new("/usr/bin/prometheus-blackbox-exporter");
    let exporter = Process::start("blackbox_exporter", program, &arguments, &[], &log)?;

    let (tls, _) = targets::tls(Ipv4Addr::LOCALHOST.into(), "good.test")?;
    let mut answers = BTreeMap::new();
    for (module, target) in
        [("http", bed.target.url()), ("icmp", "127.0.0.1".to_owned()), ("tls", tls.to_string())]
    {
        let url = format!("http://{}/probe?module={module}&target={target}", port.address());
        let answer = poll_until("blackbox_exporter answers", WITHIN, async || {
            Ok(match reqwest::get(&url).await {
                Ok(answer) => PollStatus::Ready(answer.text().await?),
                Err(error) => PollStatus::Pending(error.to_string()),
            })
        });
        let answer = answer.await.with_context(|| exporter.log_tail())?;
        answers.insert(module, answer);
    }
    exporter.terminate().await?;
    Ok(answers)
}

fn types(text: &str) -> BTreeSet<&str> {
    text.lines().filter(|line| line.starts_with("# TYPE ")).collect()
}

fn types_of<'a>(answers: &'a BTreeMap<&str, String>) -> BTreeSet<&'a str> {
    answers.values().flat_map(|text| types(text)).collect()
}

/// Returns the values of all series of the metric `name`.
fn values(text: &str, name: &str) -> Vec<f64> {
    let is_it =
        |line: &&str| line.strip_prefix(name).is_some_and(|rest| rest.starts_with([' ', '{']));
    let lines = text.lines().filter(is_it);
    lines.filter_map(|line| line.rsplit(' ').next()?.parse().ok()).collect()
}
