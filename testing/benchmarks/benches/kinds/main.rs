//! What a check of each kind costs in CPU time, beside a bare client that says the same to the same server.
//!
//! The servers are threads of this process and know just what they are asked here, so that no time of theirs counts. The kind
//! http is in `probe.rs`; flow and domain are such requests, and icmp is measured beside fping.
//!
//! The goal is at most 2.0.

#[path = "../cpu/mod.rs"]
mod cpu;
mod datagrams;
mod grpc;
mod ssh;
mod talks;
mod tls;

use cpu::{runtime, thread_time};
use futures_util::future::{BoxFuture, join_all};
use hyperverge_agent::probe::{CheckId, Prepared, ProbeContext, ProbeSettings};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use serde_json::{Value, json};
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

/// Checks under way at once, as in an agent with work to do.
const IN_FLIGHT: usize = 32;
/// Loopback addresses asked in turn, so that no port range runs dry.
const ADDRESSES: u8 = 16;
const ROUNDS: usize = 15;
/// Of one round.
const CHECKS: usize = 1_000;

/// A kind, its server, and who else can ask it.
pub(crate) struct Case {
    kind: &'static str,
    port: u16,
    /// What its monitor has beside kind and target.
    more: Value,
    bare: Arc<dyn Fn(SocketAddr) -> BoxFuture<'static, ()>>,
    /// How many loopback addresses reach it.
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
            // A name to ask the server at the address about.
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

/// A listener for a runtime, and its port.
pub(crate) fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind("0.0.0.0:0").expect("a free port");
    listener.set_nonblocking(true).expect("a socket option");
    let port = listener.local_addr().expect("its address").port();
    (listener, port)
}

/// CPU time of the bare client and of our check, for one.
fn measure(case: &Case) -> [Duration; 2] {
    let runtime = runtime();
    let mut settings = ProbeSettings::default();
    settings.egress.allow = vec!["127.0.0.0/8".parse().expect("a network")];
    let context = ProbeContext::new(settings).expect("a context");
    let addresses =
        (1..=case.addresses).map(|last| SocketAddr::from(([127, 0, 0, last], case.port)));
    let addresses: Vec<SocketAddr> = addresses.collect();
    let prepared = addresses.iter().map(|to| Prepared::new(&context, &case.monitor(*to)));
    let prepared: Vec<Prepared> = prepared.collect();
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
