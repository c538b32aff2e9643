//! Benchmarks the CPU time of each kind of check against a minimal client that sends the same
//! requests to the same server.
//!
//! The servers implement only these requests, and run on separate threads so that their CPU time is
//! excluded. HTTP checks are benchmarked in `probe.rs`, which also stands in for flow and domain
//! checks. ICMP checks are compared with fping separately.
//!
//! The goal is a ratio of at most 2.0.

#[path = "../cpu/mod.rs"]
mod cpu;
mod datagrams;
mod grpc;
mod ssh;
mod tcp_protocols;
mod tls;

use cpu::{current_thread_runtime, thread_cpu_time};
use futures_util::future::{BoxFuture, join_all};
use hyperverge_agent::probe::{CheckId, PreparedMonitor, ProbeContext, ProbeSettings};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use serde_json::{Value, json};
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

/// Number of concurrent checks, chosen to resemble a busy agent.
const CONCURRENCY: usize = 32;
/// Number of loopback addresses to rotate through, to avoid exhausting ephemeral ports.
const ADDRESS_COUNT: u8 = 16;
const ROUNDS: usize = 15;
const CHECKS_PER_ROUND: usize = 1_000;

/// A check kind with its server and baseline client.
pub(crate) struct Case {
    kind: &'static str,
    port: u16,
    /// Monitor fields other than `kind` and `target`.
    extra_fields: Value,
    baseline_client: Arc<dyn Fn(SocketAddr) -> BoxFuture<'static, ()>>,
    /// Number of loopback addresses on which the server is reachable.
    address_count: u8,
}

impl Case {
    pub(crate) fn new<F: Future<Output = ()> + Send + 'static>(
        kind: &'static str,
        port: u16,
        extra_fields: Value,
        baseline_client: impl Fn(SocketAddr) -> F + 'static,
    ) -> Self {
        Self {
            kind,
            port,
            extra_fields,
            baseline_client: Arc::new(move |addr| Box::pin(baseline_client(addr))),
            address_count: ADDRESS_COUNT,
        }
    }

    fn monitor(&self, address: SocketAddr) -> MonitorSpec {
        let scheme = if self.kind == "websocket" { "ws://" } else { "" };
        let mut spec =
            json!({ "name": "bench", "kind": self.kind, "target": format!("{scheme}{address}") });
        for (name, value) in self.extra_fields.as_object().into_iter().flatten() {
            // Replace the `ADDRESS` placeholder with the server's address.
            spec[name] = match value {
                Value::String(text) => json!(text.replace("ADDRESS", &address.to_string())),
                _ => serde_json::from_str(
                    &value.to_string().replace("ADDRESS", &address.to_string()),
                )
                .expect("JSON"),
            };
        }
        MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a good monitor")
    }
}

/// Binds a non-blocking listener to a free port, and returns it with the port.
pub(crate) fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind("0.0.0.0:0").expect("a free port");
    listener.set_nonblocking(true).expect("a socket option");
    let port = listener.local_addr().expect("its address").port();
    (listener, port)
}

/// Returns the CPU time per request of the baseline client and of the agent's check.
fn measure(case: &Case) -> [Duration; 2] {
    let runtime = current_thread_runtime();
    let mut settings = ProbeSettings::default();
    settings.egress.allow = vec!["127.0.0.0/8".parse().expect("a network")];
    let context = ProbeContext::new(settings).expect("a context");

    let addresses =
        (1..=case.address_count).map(|octet| SocketAddr::from(([127, 0, 0, octet], case.port)));
    let addresses: Vec<SocketAddr> = addresses.collect();
    let monitors =
        addresses.iter().map(|addr| PreparedMonitor::new(&context, &case.monitor(*addr)));
    let monitors: Vec<PreparedMonitor> = monitors.collect();
    let check = CheckId { monitor_name: "bench", region: "here", slot: 1, trace: None };

    let workers = |use_baseline: bool| {
        let addresses = &addresses;
        let monitors = &monitors;
        let context = &context;
        let check = &check;
        (0..CONCURRENCY).map(move |worker| async move {
            for iteration in 0..CHECKS_PER_ROUND / CONCURRENCY {
                let index = (worker + iteration) % addresses.len();
                if use_baseline {
                    (case.baseline_client)(addresses[index]).await;
                } else {
                    let observation = monitors[index].run(context, check).await;
                    assert_eq!(observation.outcome, Outcome::Ok, "{}: {observation:?}", case.kind);
                }
            }
        })
    };

    let mut samples = [Vec::new(), Vec::new()];
    for _ in 0..ROUNDS {
        for (variant, durations) in samples.iter_mut().enumerate() {
            let start = thread_cpu_time();
            runtime.block_on(join_all(workers(variant == 0)));
            durations.push(thread_cpu_time().saturating_sub(start));
        }
    }

    samples.map(|mut durations| {
        durations.sort_unstable();
        durations[ROUNDS / 2]
            / u32::try_from(CHECKS_PER_ROUND / CONCURRENCY * CONCURRENCY).expect("a few")
    })
}

#[expect(clippy::print_stdout, reason = "a benchmark's figures are its output")]
fn main() {
    hyperverge_trust::crypto_provider().install_default().ok();
    let filters: Vec<String> =
        std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    let cases = tcp_protocols::cases().into_iter().chain(datagrams::cases()).chain([
        tls::case(),
        grpc::case(),
        ssh::case(),
    ]);

    println!("| kind | bare client, µs | check, µs | ratio |\n|---|---|---|---|");
    for case in
        cases.filter(|case| filters.is_empty() || filters.iter().any(|kind| kind == case.kind))
    {
        let [baseline, check] = measure(&case).map(|duration| duration.as_secs_f64() * 1e6);
        println!("| {} | {baseline:.0} | {check:.0} | {:.2} |", case.kind, check / baseline);
    }
}
