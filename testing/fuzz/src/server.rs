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

const PAUSE: &[u8] = b"<->";
/// Number of times to yield so that the check can read a message and respond.
const PATIENCE: usize = 8;

/// Adapts a server message to the check's request, for example by copying a random ID.
pub(crate) type Fit = fn(request: &[u8], turn: &[u8]) -> Vec<u8>;

pub(crate) fn as_it_is(_: &[u8], turn: &[u8]) -> Vec<u8> {
    turn.to_vec()
}

pub(crate) fn seed(monitor: u8, turns: &[&[u8]]) -> Vec<u8> {
    [&[monitor], &turns.join(PAUSE)[..]].concat()
}

#[derive(Debug)]
struct NoNames;

impl Resolve for NoNames {
    fn resolve<'a>(&'a self, _: &'a str, _: Family) -> BoxFuture<'a, Result<Vec<IpAddr>, Failure>> {
        Box::pin(async { Err(Failure::target(Reason::DnsNxdomain, "no name exists")) })
    }
}

/// A set of monitors that check the mock server. `SERVER` in their specifications is replaced with
/// its address.
pub(crate) struct Checks {
    pub(crate) runtime: Runtime,
    context: ProbeContext,
    monitors: Vec<PreparedMonitor>,
}

impl Checks {
    pub(crate) fn new(runtime: Runtime, server: SocketAddr, monitors: &[Value]) -> Self {
        let egress = EgressPolicy { allow: vec!["127.0.0.1".parse().expect("an address")] };
        // Restrict ports and DNS so that a response can't redirect a check to another server. The
        // fuzzing campaign also runs without network access.
        let mut settings = ProbeSettings { egress, ..ProbeSettings::default() };
        settings.rules.ports = vec![server.port()..=server.port()];
        settings.resolver = Some(std::sync::Arc::new(NoNames));
        let context = ProbeContext::new(settings).expect("a context");

        let prepare = |monitor: &Value| {
            let mut monitor = monitor.clone();
            monitor["name"] = json!("fuzz");
            let text = monitor.to_string().replace("SERVER", &server.to_string());
            PreparedMonitor::new(&context, &MonitorSpec::from_json(text.as_bytes()).expect("a monitor"))
        };
        Self { runtime, monitors: monitors.iter().map(prepare).collect(), context }
    }

    /// Runs the selected check and returns `true` if it succeeds before `serve` finishes.
    pub(crate) fn run(&self, choice: u8, serve: impl Future<Output = ()>) -> bool {
        let monitor = &self.monitors[usize::from(choice) % self.monitors.len()];
        let check = CheckId { monitor_name: "fuzz", region: "here", slot: 1, trace: None };
        self.runtime.block_on(async {
            tokio::select! {
                seen = monitor.run(&self.context, &check) => seen.outcome == Outcome::Ok,
                () = async { serve.await; pause().await } => false,
            }
        })
    }
}

pub(crate) fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().expect("a runtime")
}

pub(crate) fn listen(monitors: &[Value]) -> (Checks, TcpListener) {
    let runtime = runtime();
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a free port");
    (Checks::new(runtime, listener.local_addr().expect("its address"), monitors), listener)
}

/// Accepts a connection that is reset on close, so that its port can be reused immediately.
pub(crate) async fn accept(listener: &TcpListener) -> TcpStream {
    let (stream, _) = listener.accept().await.expect("a connection");
    stream.set_zero_linger().and(stream.set_nodelay(true)).expect("its options");
    stream
}

pub(crate) async fn pause() {
    for _ in 0..PATIENCE {
        tokio::task::yield_now().await;
    }
}

/// Creates a fuzz target with a TCP server. An empty message closes the connection and accepts the
/// next one.
pub(crate) fn over_tcp(
    name: &'static str,
    monitors: &[Value],
    fit: Fit,
    seeds: Vec<Vec<u8>>,
) -> Target {
    let (checks, listener) = listen(monitors);
    let run = move |input: &[u8]| {
        let Some((choice, mut rest)) = input.split_first() else { return false };
        let is_ok = checks.run(*choice, async {
            let mut stream = accept(&listener).await;
            while !rest.is_empty() {
                let end =
                    rest.windows(PAUSE.len()).position(|part| part == PAUSE).unwrap_or(rest.len());
                pause().await;
                let mut request = Vec::with_capacity(4_096);
                drop(stream.try_read_buf(&mut request));
                drop(stream.write_all(&fit(&request, &rest[..end])).await);
                if end == 0
                    && let Some(next) = waiting(&listener).await
                {
                    stream = next;
                }
                rest = rest.get(end + PAUSE.len()..).unwrap_or_default();
            }
            pause().await;
            drop(stream.shutdown().await);
            pause().await;
        });
        while checks.runtime.block_on(waiting(&listener)).is_some() {}
        is_ok
    };
    Target { name, seeds, run: Box::new(run) }
}

async fn waiting(listener: &TcpListener) -> Option<TcpStream> {
    tokio::select! {
        biased;
        stream = accept(listener) => Some(stream),
        () = tokio::task::yield_now() => None,
    }
}
