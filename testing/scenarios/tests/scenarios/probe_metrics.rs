//! Compares the probe metrics that Prometheus scrapes with those of a real `blackbox_exporter`
//! checking the same target.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::fleet::{Process, ReservedPort};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::prometheus::Prometheus;
use hyperverge_e2e::{Testbed, TestbedConfig, targets};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(30);
const BLACKBOX_CONFIG: &str = "modules:
  http: {prober: http, http: {preferred_ip_protocol: ip4}}
  icmp: {prober: icmp, icmp: {preferred_ip_protocol: ip4}}
  tls: {prober: tcp, tcp: {preferred_ip_protocol: ip4, tls: true, tls_config: {insecure_skip_verify: true}}}
";
/// Metrics that HyperVerge exports but `blackbox_exporter` doesn't.
const EXTRA_METRICS: [&str; 4] =
    ["probe_good_checks_ratio", "probe_measurement", "probe_monitor_info", "probe_objective_"];
/// Metrics for which both exporters must report the same value. Durations are excluded, because
/// they vary.
const MATCHING_METRICS: [&str; 5] = [
    "probe_success",
    "probe_ip_protocol",
    "probe_http_status_code",
    "probe_http_version",
    "probe_http_ssl",
];

#[tokio::test(flavor = "multi_thread")]
async fn probe_metrics_match_blackbox_exporter() -> Result<()> {
    let mut testbed =
        Testbed::start(TestbedConfig { regions: vec!["eu-west"], ..TestbedConfig::default() })
            .await?;
    let overrides = json!({ "policy": { "stale_after": "3s" }, "notify": [] });
    let monitor = testbed.create_monitor("page", "1s", overrides).await?;
    testbed.wait_until_up(&monitor, 1, TIMEOUT).await?;
    let metrics = testbed.client.get_text("metrics/probes").await?;

    let blackbox_metrics = scrape_blackbox_exporter(&testbed).await?;
    let types = type_lines(&metrics);
    ensure!(types.len() == 19 && metric_values(&metrics, EXTRA_METRICS[0]).len() == 1, "{metrics}");
    for line in types.iter().filter(|line| !EXTRA_METRICS.iter().any(|name| line.contains(name))) {
        ensure!(
            all_type_lines(&blackbox_metrics).contains(line),
            "blackbox_exporter has no such line: {line}"
        );
    }
    let http = &blackbox_metrics["http"];
    for name in MATCHING_METRICS {
        let actual = metric_values(&metrics, name);
        let expected = metric_values(http, name);
        ensure!(actual == expected, "{name} is {actual:?}, and {expected:?} by blackbox_exporter");
    }

    let phases = |text: &str| -> BTreeSet<String> {
        let lines = text.lines().filter(|line| line.starts_with("probe_http_duration_seconds{"));
        lines
            .filter_map(|line| Some(line.split("phase=\"").nth(1)?.split('"').next()?.into()))
            .collect()
    };
    ensure!(phases(&metrics) == phases(http), "{:?} and {:?}", phases(&metrics), phases(http));

    let prometheus = Prometheus::start(&scrape_config(&testbed))?;
    let samples = prometheus.wait_for("probe_success", |samples| !samples.is_empty()).await?;
    ensure!(samples.len() == 1 && samples[0].value == 1.0, "{samples:?}");
    let labels = &samples[0].labels;
    ensure!(labels["monitor"] == "page" && labels["region"] == "eu-west", "{labels}");

    // With the agent stopped, the series must disappear, because missing data is neither up nor
    // down.
    testbed.agent("eu-west")?.terminate().await?;
    prometheus.wait_for("probe_success", <[_]>::is_empty).await?;
    prometheus.stop().await?;
    testbed.finish().await
}

/// Returns the scrape configuration documented in `docs/operations/monitoring.md`.
fn scrape_config(testbed: &Testbed) -> String {
    let address = testbed.control_plane.url();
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
async fn scrape_blackbox_exporter(testbed: &Testbed) -> Result<BTreeMap<&'static str, String>> {
    let dir = tempfile::tempdir()?;
    let config = dir.path().join("blackbox.yml");
    std::fs::write(&config, BLACKBOX_CONFIG)?;
    let port = ReservedPort::reserve()?;
    let arguments = [
        format!("--config.file={}", config.display()),
        format!("--web.listen-address={}", port.address()),
    ];
    let arguments = arguments.each_ref().map(String::as_str);
    let log = dir.path().join("blackbox.log");
    let binary = Path::new("/usr/bin/prometheus-blackbox-exporter");
    let exporter = Process::start("blackbox_exporter", binary, &arguments, &[], &log)?;

    let (tls, _) = targets::start_tls_server(Ipv4Addr::LOCALHOST.into(), "good.test")?;
    let mut responses = BTreeMap::new();
    for (module, target) in
        [("http", testbed.target.url()), ("icmp", "127.0.0.1".to_owned()), ("tls", tls.to_string())]
    {
        let url = format!("http://{}/probe?module={module}&target={target}", port.address());
        let response = poll_until("blackbox_exporter answers", TIMEOUT, async || {
            Ok(match reqwest::get(&url).await {
                Ok(response) => PollStatus::Ready(response.text().await?),
                Err(error) => PollStatus::Pending(error.to_string()),
            })
        });
        let response = response.await.with_context(|| exporter.log_tail())?;
        responses.insert(module, response);
    }
    exporter.terminate().await?;
    Ok(responses)
}

fn type_lines(text: &str) -> BTreeSet<&str> {
    text.lines().filter(|line| line.starts_with("# TYPE ")).collect()
}

fn all_type_lines<'a>(responses: &'a BTreeMap<&str, String>) -> BTreeSet<&'a str> {
    responses.values().flat_map(|text| type_lines(text)).collect()
}

/// Returns the values of all series of the metric `name`.
fn metric_values(text: &str, name: &str) -> Vec<f64> {
    let is_match =
        |line: &&str| line.strip_prefix(name).is_some_and(|rest| rest.starts_with([' ', '{']));
    let lines = text.lines().filter(is_match);
    lines.filter_map(|line| line.rsplit(' ').next()?.parse().ok()).collect()
}
