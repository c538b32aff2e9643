//! Benchmarks the CPU time of an HTTP check against two minimal clients.
//!
//! All three clients send the same request to a loopback server over a new connection. `bare`
//! writes to a socket and reads until EOF, and `hyper` uses hyper directly. `check` is the full
//! probe, with egress rules, a deadline, phase timings and evaluation. The server runs on a
//! separate thread, so only the client thread's CPU time (including kernel time) is measured.
//!
//! Two ratios are printed after criterion's results. The clients are interleaved so that background
//! load affects them equally. The goal is for `check` to cost at most 2.0 times as much as `hyper`.

mod cpu;

use cpu::{current_thread_runtime, thread_cpu_time};
use criterion::measurement::{Measurement, ValueFormatter, WallTime};
use criterion::{BenchmarkId, Criterion, Throughput};
use futures_util::future::join_all;
use http_body_util::{BodyExt, Empty};
use hyper_util::rt::TokioIo;
use hyperverge_agent::probe::{CheckId, PreparedMonitor, ProbeContext, ProbeSettings};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

/// Number of concurrent checks, chosen to resemble a busy agent.
const CONCURRENCY: u64 = 32;
/// Number of loopback addresses to rotate through, to avoid exhausting ephemeral ports.
const ADDRESS_COUNT: u8 = 16;
const RESPONSE: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n\
    Content-Length: 12\r\nConnection: close\r\n\r\nall is well\n";

/// A criterion measurement of the calling thread's CPU time.
struct ThreadTime(WallTime);

impl Measurement for ThreadTime {
    type Intermediate = Duration;
    type Value = Duration;

    fn start(&self) -> Duration {
        thread_cpu_time()
    }

    fn end(&self, start: Duration) -> Duration {
        thread_cpu_time().saturating_sub(start)
    }

    fn add(&self, lhs: &Duration, rhs: &Duration) -> Duration {
        *lhs + *rhs
    }

    fn zero(&self) -> Duration {
        Duration::ZERO
    }

    fn to_f64(&self, value: &Duration) -> f64 {
        self.0.to_f64(value)
    }

    fn formatter(&self) -> &dyn ValueFormatter {
        self.0.formatter()
    }
}

/// Starts a server on a background thread that runs until the process exits.
fn serve() -> SocketAddr {
    let listener = std::net::TcpListener::bind("0.0.0.0:0").expect("a free port");
    listener.set_nonblocking(true).expect("a socket option");
    let address = listener.local_addr().expect("its address");
    std::thread::spawn(move || {
        current_thread_runtime().block_on(async move {
            let listener = TcpListener::from_std(listener).expect("a listener");
            while let Ok((mut stream, _)) = listener.accept().await {
                tokio::spawn(async move {
                    let mut request = [0; 1024];
                    if stream.read(&mut request).await.is_ok() {
                        drop(stream.write_all(RESPONSE).await);
                    }
                });
            }
        });
    });
    address
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ClientKind {
    RawSocket,
    Hyper,
    Check,
}

/// Sends requests from the current thread with any of the three clients.
struct Runner {
    runtime: Runtime,
    context: ProbeContext,
    targets: Vec<(SocketAddr, PreparedMonitor)>,
}

impl Runner {
    fn new(port: u16) -> Self {
        let mut settings = ProbeSettings::default();
        settings.egress.allow = vec!["127.0.0.0/8".parse().expect("a network")];
        let context = ProbeContext::new(settings).expect("a context");
        let targets = (1..=ADDRESS_COUNT).map(|octet| {
            let address = SocketAddr::from(([127, 0, 0, octet], port));
            let spec = format!(r#"{{"name": "bench", "target": "http://{address}/health"}}"#);
            let spec = MonitorSpec::from_json(spec.as_bytes()).expect("a good monitor");
            (address, PreparedMonitor::new(&context, &spec))
        });
        Self { runtime: current_thread_runtime(), targets: targets.collect(), context }
    }

    /// Sends `count` requests and returns the CPU time used.
    fn measure(&self, client: ClientKind, count: u64) -> Duration {
        let start = thread_cpu_time();
        self.runtime.block_on(join_all((0..CONCURRENCY.min(count)).map(|worker| {
            let worker_requests = count / CONCURRENCY + u64::from(worker < count % CONCURRENCY);
            self.run_worker(client, worker, worker_requests)
        })));
        thread_cpu_time().saturating_sub(start)
    }

    async fn run_worker(&self, client: ClientKind, worker: u64, count: u64) {
        let check = CheckId { monitor_name: "bench", region: "here", slot: 1, trace: None };
        for iteration in worker..worker + count {
            let index = usize::try_from(iteration % u64::from(ADDRESS_COUNT)).unwrap_or_default();
            let (address, monitor) = &self.targets[index];
            match client {
                ClientKind::RawSocket => raw_request(*address).await,
                ClientKind::Hyper => hyper_request(*address).await,
                ClientKind::Check => {
                    let observation = monitor.run(&self.context, &check).await;
                    assert_eq!(observation.outcome, Outcome::Ok, "{observation:?}");
                }
            }
        }
    }
}

async fn raw_request(address: SocketAddr) {
    let mut stream = TcpStream::connect(address).await.expect("connected");
    stream.set_nodelay(true).expect("a socket option");
    let request = b"GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    stream.write_all(request).await.expect("sent");

    let mut response = [0; 4096];
    let mut length = 0;
    loop {
        match stream.read(&mut response[length..]).await.expect("an answer") {
            0 => break,
            read => length += read,
        }
    }
    assert!(response[..length].starts_with(b"HTTP/1.1 200"));
}

async fn hyper_request(address: SocketAddr) {
    let stream = TcpStream::connect(address).await.expect("connected");
    stream.set_nodelay(true).expect("a socket option");
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.expect("a connection");

    let request = http::Request::get("/health")
        .header("host", "localhost")
        .header("connection", "close")
        .body(Empty::<bytes::Bytes>::new())
        .expect("a request");
    let exchange = async {
        let response = sender.send_request(request).await.expect("an answer");
        assert_eq!(response.status(), 200);
        response.into_body().collect().await.expect("a body").to_bytes()
    };
    let (body, connection) = tokio::join!(exchange, connection);
    connection.expect("closed in order");
    assert_eq!(body.len(), 12);
}

fn main() {
    let runner = Runner::new(serve().port());
    let mut criterion =
        Criterion::default().with_measurement(ThreadTime(WallTime)).configure_from_args();
    let mut group = criterion.benchmark_group("one HTTP check on loopback, CPU time of the asker");
    group.throughput(Throughput::Elements(1));
    for (name, client) in [
        ("bare", ClientKind::RawSocket),
        ("hyper", ClientKind::Hyper),
        ("check", ClientKind::Check),
    ] {
        group.bench_function(BenchmarkId::from_parameter(name), |bencher| {
            bencher.iter_custom(|count| runner.measure(client, count));
        });
    }
    group.finish();

    // Skip the ratios under `cargo test --benches`, which only checks that the benchmarks run.
    if !std::env::args().any(|argument| argument == "--test") {
        report_ratios(&runner);
    }
    criterion.final_summary();
}

/// Prints the median CPU time ratios over several interleaved rounds.
#[expect(clippy::print_stdout, reason = "a benchmark's figures are its output")]
fn report_ratios(runner: &Runner) {
    const ROUNDS: usize = 15;
    const CHECKS_PER_ROUND: u64 = 2_000;

    let mut hyper_ratios = Vec::new();
    let mut raw_ratios = Vec::new();
    for _ in 0..ROUNDS {
        let [bare, hyper, check] = [ClientKind::RawSocket, ClientKind::Hyper, ClientKind::Check]
            .map(|client| runner.measure(client, CHECKS_PER_ROUND).as_secs_f64());
        hyper_ratios.push(check / hyper);
        raw_ratios.push(check / bare);
    }

    for (name, mut ratios) in [("hyper", hyper_ratios), ("bare", raw_ratios)] {
        ratios.sort_by(f64::total_cmp);
        let low = ratios[0];
        let median = ratios[ROUNDS / 2];
        let high = ratios[ROUNDS - 1];
        println!("check / {name}: {median:.2} (lowest {low:.2}, highest {high:.2})");
    }
}
