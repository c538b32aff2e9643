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
mod talks;
mod tls;

use cpu::{runtime, thread_time};
use futures_util::future::{BoxFuture, join_all};
use hyperverge_agent::probe::{CheckId, PreparedMonitor, ProbeContext, ProbeSettings};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use serde_json::{Value, json};
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

/// Number of concurrent checks, chosen to resemble a busy agent.
const IN_FLIGHT: usize = 32;
/// Number of loopback addresses to rotate through, to avoid exhausting ephemeral ports.
const ADDRESSES: u8 = 16;
const ROUNDS: usize = 15;
const CHECKS: usize = 1_000;

/// A check kind with its server and baseline client.
pub(crate) struct Case {
    kind: &'static str,
    port: u16,
    /// Monitor fields other than `kind` and `target`.
    more: Value,
    bare: Arc<dyn Fn(SocketAddr) -> BoxFuture<'static, ()>>,
    /// Number of loopback addresses on which the server is reachable.
    addresses: u8,
}

impl Case {
    pub(crate) fn new<F: Future<Output = ()> + Send + 'static>(
        kind: &'static str,
        port: u16,
        more: Value,
        bare: impl Fn(SocketAddr) -> F + 'static,
    ) -> Self {
        Self {
            kind,
            port,
            more,
            bare: Arc::new(move |to| Box::pin(bare(to))),
            addresses: ADDRESSES,
        }
    }

    fn monitor(&self, address: SocketAddr) -> MonitorSpec {
        let scheme = if self.kind == "websocket" { "ws://" } else { "" };
        let mut spec =
            json!({ "name": "bench", "kind": self.kind, "target": format!("{scheme}{address}") });
        for (name, value) in self.more.as_object().into_iter().flatten() {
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
    let runtime = runtime();
    let mut settings = ProbeSettings::default();
    settings.egress.allow = vec!["127.0.0.0/8".parse().expect("a network")];
    let context = ProbeContext::new(settings).expect("a context");

    let addresses =
        (1..=case.addresses).map(|last| SocketAddr::from(([127, 0, 0, last], case.port)));
    let addresses: Vec<SocketAddr> = addresses.collect();
    let prepared = addresses.iter().map(|to| PreparedMonitor::new(&context, &case.monitor(*to)));
    let prepared: Vec<PreparedMonitor> = prepared.collect();
    let check = CheckId { monitor_name: "bench", region: "here", slot: 1, trace: None };

    let lanes = |is_bare: bool| {
        let (addresses, prepared, context, check) = (&addresses, &prepared, &context, &check);
        (0..IN_FLIGHT).map(move |lane| async move {
            for turn in 0..CHECKS / IN_FLIGHT {
                let index = (lane + turn) % addresses.len();
                if is_bare {
                    (case.bare)(addresses[index]).await;
                } else {
                    let seen = prepared[index].run(context, check).await;
                    assert_eq!(seen.outcome, Outcome::Ok, "{}: {seen:?}", case.kind);
                }
            }
        })
    };

    let mut took = [Vec::new(), Vec::new()];
    for _ in 0..ROUNDS {
        for (way, took) in took.iter_mut().enumerate() {
            let began = thread_time();
            runtime.block_on(join_all(lanes(way == 0)));
            took.push(thread_time().saturating_sub(began));
        }
    }

    took.map(|mut took| {
        took.sort_unstable();
        took[ROUNDS / 2] / u32::try_from(CHECKS / IN_FLIGHT * IN_FLIGHT).expect("a few")
    })
}

#[expect(clippy::print_stdout, reason = "a benchmark's figures are its output")]
fn main() {
    rustls::crypto::ring::default_provider().install_default().ok();
    let wanted: Vec<String> =
        std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    let cases = talks::cases().into_iter().chain(datagrams::cases()).chain([
        tls::case(),
        grpc::case(),
        ssh::case(),
    ]);

    println!("| kind | bare client, µs | check, µs | ratio |\n|---|---|---|---|");
    for case in
        cases.filter(|case| wanted.is_empty() || wanted.iter().any(|kind| kind == case.kind))
    {
        let [bare, check] = measure(&case).map(|took| took.as_secs_f64() * 1e6);
        println!("| {} | {bare:.0} | {check:.0} | {:.2} |", case.kind, check / bare);
    }
}
