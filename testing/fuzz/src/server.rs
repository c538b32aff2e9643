//! Runs checks against a local mock server that responds with the fuzzer's input.
//!
//! The first byte of the input selects the monitor. The rest are the server's messages, separated
//! by [`MESSAGE_SEPARATOR`]. The check and the server share a thread, so neither has to wait for a
//! timeout.

use crate::Target;
use futures_util::future::BoxFuture;
use hyperverge_agent::probe::failure::Failure;
use hyperverge_agent::probe::resolve::Resolve;
use hyperverge_agent::probe::{CheckId, PreparedMonitor, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::{Family, MonitorSpec};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::{Value, json};
use std::net::{IpAddr, SocketAddr};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};

const MESSAGE_SEPARATOR: &[u8] = b"<->";
/// Number of times to yield so that the check can read a message and respond.
const YIELD_COUNT: usize = 8;

/// Adapts a server message to the check's request, for example by copying a random ID.
pub(crate) type ResponseAdapter = fn(request: &[u8], turn: &[u8]) -> Vec<u8>;

pub(crate) fn passthrough(_: &[u8], message: &[u8]) -> Vec<u8> {
    message.to_vec()
}

pub(crate) fn seed(monitor_index: u8, messages: &[&[u8]]) -> Vec<u8> {
    [&[monitor_index], &messages.join(MESSAGE_SEPARATOR)[..]].concat()
}

#[derive(Debug)]
struct FailingResolver;

impl Resolve for FailingResolver {
    fn resolve<'a>(&'a self, _: &'a str, _: Family) -> BoxFuture<'a, Result<Vec<IpAddr>, Failure>> {
        Box::pin(async { Err(Failure::target(Reason::DnsNxdomain, "no name exists")) })
    }
}

/// A set of monitors that check the mock server. `SERVER` in their specifications is replaced with
/// its address.
pub(crate) struct CheckRunner {
    pub(crate) runtime: Runtime,
    context: ProbeContext,
    monitors: Vec<PreparedMonitor>,
}

impl CheckRunner {
    pub(crate) fn new(runtime: Runtime, server: SocketAddr, monitors: &[Value]) -> Self {
        let egress = EgressPolicy { allow: vec!["127.0.0.1".parse().expect("an address")] };
        // Restrict ports and DNS so that a response can't redirect a check to another server. The
        // fuzzing campaign also runs without network access.
        let mut settings = ProbeSettings { egress, ..ProbeSettings::default() };
        settings.rules.ports = std::iter::once(server.port()..=server.port()).collect();
        settings.resolver = Some(std::sync::Arc::new(FailingResolver));
        let context = ProbeContext::new(settings).expect("a context");

        let prepare = |monitor: &Value| {
            let mut monitor = monitor.clone();
            monitor["name"] = json!("fuzz");
            let text = monitor.to_string().replace("SERVER", &server.to_string());
            PreparedMonitor::new(
                &context,
                &MonitorSpec::from_json(text.as_bytes()).expect("a monitor"),
            )
        };
        Self { runtime, monitors: monitors.iter().map(prepare).collect(), context }
    }

    /// Runs the selected check and returns `true` if it succeeds before `serve` finishes.
    pub(crate) fn run(&self, monitor_index: u8, serve: impl Future<Output = ()>) -> bool {
        let monitor = &self.monitors[usize::from(monitor_index) % self.monitors.len()];
        let check = CheckId { monitor_name: "fuzz", region: "here", slot: 1, trace: None };
        self.runtime.block_on(async {
            tokio::select! {
                observation = monitor.run(&self.context, &check) => observation.outcome == Outcome::Ok,
                () = async { serve.await; yield_to_client().await } => false,
            }
        })
    }
}

pub(crate) fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().expect("a runtime")
}

pub(crate) fn listen(monitors: &[Value]) -> (CheckRunner, TcpListener) {
    let runtime = runtime();
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a free port");
    (CheckRunner::new(runtime, listener.local_addr().expect("its address"), monitors), listener)
}

/// Accepts a connection that is reset on close, so that its port can be reused immediately.
pub(crate) async fn accept(listener: &TcpListener) -> TcpStream {
    let (stream, _) = listener.accept().await.expect("a connection");
    stream.set_zero_linger().and(stream.set_nodelay(true)).expect("its options");
    stream
}

pub(crate) async fn yield_to_client() {
    for _ in 0..YIELD_COUNT {
        tokio::task::yield_now().await;
    }
}

/// Creates a fuzz target with a TCP server. An empty message closes the connection and accepts the
/// next one.
pub(crate) fn tcp_target(
    name: &'static str,
    monitors: &[Value],
    adapt: ResponseAdapter,
    seeds: Vec<Vec<u8>>,
) -> Target {
    let (checks, listener) = listen(monitors);
    let run = move |input: &[u8]| {
        let Some((monitor_index, mut rest)) = input.split_first() else { return false };
        let is_ok = checks.run(*monitor_index, async {
            let mut stream = accept(&listener).await;
            while !rest.is_empty() {
                let end = rest
                    .windows(MESSAGE_SEPARATOR.len())
                    .position(|part| part == MESSAGE_SEPARATOR)
                    .unwrap_or(rest.len());
                yield_to_client().await;
                let mut request = Vec::with_capacity(4_096);
                drop(stream.try_read_buf(&mut request));
                drop(stream.write_all(&adapt(&request, &rest[..end])).await);
                if end == 0
                    && let Some(next) = try_accept(&listener).await
                {
                    stream = next;
                }
                rest = rest.get(end + MESSAGE_SEPARATOR.len()..).unwrap_or_default();
            }
            yield_to_client().await;
            drop(stream.shutdown().await);
            yield_to_client().await;
        });
        while checks.runtime.block_on(try_accept(&listener)).is_some() {}
        is_ok
    };
    Target { name, seeds, run: Box::new(run) }
}

async fn try_accept(listener: &TcpListener) -> Option<TcpStream> {
    tokio::select! {
        biased;
        stream = accept(listener) => Some(stream),
        () = tokio::task::yield_now() => None,
    }
}
