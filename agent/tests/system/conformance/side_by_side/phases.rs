//! Compares the agent's phase timings with the exporter's, using servers with known delays.
//!
//! A normal test run does one round, and only checks that every phase is measured and that none
//! overlap, because the machine may be busy. The `side-by-side` campaign sets [`TABLE_PATH_ENV`],
//! which runs many rounds, requires the medians to agree within 1 ms or 5%, and writes the
//! comparison table to that path.

use super::blackbox::Blackbox;
use super::delay_servers::{self, Delays, delay};
use crate::conformance::network::Network;
use crate::conformance::servers::echo::{EchoReply, spawn_responder};
use crate::support::serving::roots_with_pem;
use hyperverge_agent::clock;
use hyperverge_agent::probe::{self, CheckId, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome};
use serde_json::{Value, json};
use std::fmt::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::time::Duration;

const TABLE_PATH_ENV: &str = "HYPERVERGE_SIDE_BY_SIDE_TABLE";
const NETWORK: &str = r#"
    sysctl -qw 'net.ipv4.ping_group_range=0 0' net.ipv4.icmp_echo_ignore_all=1
    resolv=$(mktemp)
    echo 'nameserver 127.0.0.1' > "$resolv"
    mount --bind "$resolv" /etc/resolv.conf
    rm "$resolv"
"#;
const DELAYS: [Delays; 4] = [
    Delays { resolve: 10, tls: 20, processing: 50, transfer: 100 },
    Delays { resolve: 50, tls: 100, processing: 200, transfer: 10 },
    Delays { resolve: 100, tls: 200, processing: 10, transfer: 20 },
    Delays { resolve: 200, tls: 10, processing: 20, transfer: 50 },
];

/// The measurements of one phase for one target.
struct PhaseSamples {
    label: String,
    /// The delay added by the server, in milliseconds.
    delay_ms: f64,
    agent_ms: Vec<f64>,
    exporter_ms: Vec<f64>,
}

/// A target for the agent and the blackbox exporter to probe, and the phases to compare.
struct Scenario {
    kind: &'static str,
    module: &'static str,
    target: String,
    monitor: Value,
    phases: Vec<Phase>,
}

/// A phase's name, its injected delay, an accessor for the agent's measurement, and the equivalent
/// exporter metric.
struct Phase(&'static str, u32, fn(&Observation) -> Option<Duration>, &'static str);

#[test]
fn every_phase_is_measured() {
    Network::new(&[NETWORK]).run("side_by_side::phases::every_phase_is_measured", || async {
        let table_path = std::env::var_os(TABLE_PATH_ENV);
        let rounds = if table_path.is_some() { 15 } else { 1 };
        delay_servers::start_name_server();
        let (tls, root) = delay_servers::tls_config(DELAYS.map(Delays::hostname).into());
        let dir = tempfile::tempdir().expect("a folder");
        std::fs::write(dir.path().join("root.pem"), &root).expect("written");
        let (blackbox, _exporter) = Blackbox::start(&dir.path().join("root.pem"));
        let context = new_context(root);

        let mut samples = Vec::new();
        for delays in DELAYS {
            let http = delay_servers::start_http_server(delays, None);
            let https = delay_servers::start_http_server(delays, Some(Arc::clone(&tls)));
            for scenario in [
                http_scenario(delays, "http", http),
                http_scenario(delays, "https", https),
                dns_scenario(delays),
            ] {
                samples.extend(measure(&scenario, &context, blackbox, rounds).await);
            }
        }

        let ping_delay_ms = Arc::new(AtomicU32::new(0));
        let responder_delay_ms = Arc::clone(&ping_delay_ms);
        spawn_responder(move |_, request| {
            delay(responder_delay_ms.load(SeqCst));
            vec![EchoReply::for_request(request)]
        });
        for millis in [10, 50, 200] {
            ping_delay_ms.store(millis, SeqCst);
            samples.extend(measure(&ping_scenario(millis), &context, blackbox, rounds).await);
        }

        if let Some(path) = table_path {
            std::fs::write(path, render_table(&samples)).expect("the table");
            let mismatches: Vec<String> = samples
                .iter()
                .filter(|phase| !phase.is_within_tolerance())
                .map(PhaseSamples::table_row)
                .collect();
            assert!(mismatches.is_empty(), "apart:\n{}", mismatches.concat());
        }
    });
}

fn new_context(root: String) -> ProbeContext {
    let settings = ProbeSettings {
        egress: EgressPolicy { allow: vec!["127.0.0.0/8".parse().expect("a network")] },
        roots: roots_with_pem(root.as_bytes()),
        ..ProbeSettings::default()
    };
    ProbeContext::new(settings).expect("a context")
}

fn http_scenario(delays: Delays, scheme: &'static str, port: u16) -> Scenario {
    let target = format!("{scheme}://{}:{port}/", delays.hostname());
    let metric = |phase| match phase {
        "resolve" => "probe_http_duration_seconds{phase=\"resolve\"}",
        "connect" => "probe_http_duration_seconds{phase=\"connect\"}",
        "tls" => "probe_http_duration_seconds{phase=\"tls\"}",
        "processing" => "probe_http_duration_seconds{phase=\"processing\"}",
        _ => "probe_http_duration_seconds{phase=\"transfer\"}",
    };
    let mut scenario = Scenario {
        kind: scheme,
        module: if scheme == "https" { "https_named" } else { "http" },
        monitor: json!({ "target": target, "network": { "family": "ipv4" } }),
        target,
        phases: Vec::new(),
    };

    scenario.phases.push(Phase(
        "resolve",
        delays.resolve,
        |observation| observation.phases.resolve,
        metric("resolve"),
    ));
    scenario.phases.push(Phase(
        "connect",
        0,
        |observation| observation.phases.connect,
        metric("connect"),
    ));
    if scheme == "https" {
        scenario.phases.push(Phase(
            "tls",
            delays.tls,
            |observation| observation.phases.tls,
            metric("tls"),
        ));
    }
    let processing_metric = metric("processing");
    scenario.phases.push(Phase(
        "processing",
        delays.processing,
        |observation| observation.phases.processing,
        processing_metric,
    ));
    scenario.phases.push(Phase(
        "transfer",
        delays.transfer,
        |observation| observation.phases.transfer,
        metric(""),
    ));
    scenario
}

fn dns_scenario(delays: Delays) -> Scenario {
    Scenario {
        kind: "dns",
        module: match delays.resolve {
            10 => "dns_10",
            50 => "dns_50",
            100 => "dns_100",
            _ => "dns_200",
        },
        target: "127.0.0.1:53".to_owned(),
        monitor: json!({ "kind": "dns", "target": delays.hostname(), "dns": { "server": "127.0.0.1" } }),
        phases: vec![Phase(
            "request",
            delays.resolve,
            |observation| observation.phases.processing,
            "probe_dns_duration_seconds{phase=\"request\"}",
        )],
    }
}

fn ping_scenario(millis: u32) -> Scenario {
    Scenario {
        kind: "icmp",
        module: "icmp",
        target: "127.0.0.1".to_owned(),
        monitor: json!({ "kind": "icmp", "target": "127.0.0.1", "icmp": { "packets": 1 } }),
        phases: vec![Phase(
            "round trip",
            millis,
            |observation| observation.phases.processing,
            "probe_icmp_duration_seconds{phase=\"rtt\"}",
        )],
    }
}

/// Probes with the agent and the exporter alternately, `rounds` times, and returns the samples for
/// each phase.
async fn measure(
    scenario: &Scenario,
    context: &ProbeContext,
    blackbox: Blackbox,
    rounds: usize,
) -> Vec<PhaseSamples> {
    let mut samples: Vec<PhaseSamples> = scenario
        .phases
        .iter()
        .map(|Phase(phase, delay_ms, ..)| PhaseSamples {
            label: format!("{} {phase}", scenario.kind),
            delay_ms: f64::from(*delay_ms),
            agent_ms: Vec::new(),
            exporter_ms: Vec::new(),
        })
        .collect();

    let mut spec = scenario.monitor.clone();
    spec["name"] = json!("both");
    let spec = MonitorSpec::from_json(&serde_json::to_vec(&spec).expect("JSON"));
    let spec = spec.expect("a good monitor");
    let check = CheckId { monitor_name: "both", region: "here", slot: 1, trace: None };

    for _ in 0..rounds {
        let started_at = clock::monotonic();
        let observation = probe::run(context, &spec, &check).await;
        let elapsed = clock::monotonic() - started_at;
        assert_eq!(observation.outcome, Outcome::Ok, "{observation:?}");
        assert!(
            observation.phases.total() <= elapsed,
            "phases overlap: {observation:?} in {elapsed:?}"
        );

        let module = scenario.module;
        let target = scenario.target.clone();
        let exporter_task = tokio::task::spawn_blocking(move || blackbox.probe(module, &target));
        let exporter_result = exporter_task.await.expect("an answer");
        assert!(exporter_result.success, "{}", exporter_result.log);

        for (entry, Phase(_, _, phase, metric)) in samples.iter_mut().zip(&scenario.phases) {
            entry.agent_ms.push(phase(&observation).expect("measured").as_secs_f64() * 1e3);
            entry.exporter_ms.push(exporter_result.metric_value(metric) * 1e3);
        }
    }
    samples
}

impl PhaseSamples {
    fn medians(&self) -> (f64, f64) {
        (median(&self.agent_ms), median(&self.exporter_ms))
    }

    /// Returns `true` if the medians differ by at most 1 ms or 5%.
    fn is_within_tolerance(&self) -> bool {
        let (agent, exporter) = self.medians();
        let difference = (agent - exporter).abs();
        difference <= 1.0 || difference <= exporter * 0.05
    }

    fn table_row(&self) -> String {
        let (agent, exporter) = self.medians();
        let injected_delay = match self.delay_ms {
            0.0 => "loopback".to_owned(),
            delay_ms => format!("{delay_ms:.0}"),
        };
        let difference = agent - exporter;
        format!(
            "| {} | {injected_delay} | {agent:.2} | {exporter:.2} | {difference:+.2} |\n",
            self.label
        )
    }
}

fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[sorted.len() / 2]
}

fn render_table(samples: &[PhaseSamples]) -> String {
    let mut table = String::from("| phase | server | ours | blackbox_exporter | apart |\n");
    table.push_str("|---|---|---|---|---|\n");
    for phase in samples {
        write!(table, "{}", phase.table_row()).expect("a string");
    }
    table
}
