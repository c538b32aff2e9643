//! Tests that phase timings stay accurate when the agent is busy.
//!
//! The checking thread is kept busy 80% of the time, in bursts much longer than the required
//! accuracy. The target runs on its own thread and records its actual timings, so that load on the
//! machine affects the measurement and the reference equally.

use crate::support::certificates::TestCa;
use crate::support::serving::{
    FakeResolver, assert_failed, assert_outcome, check_id, context_with, loopback_settings,
    monitor, roots_with_pem,
};
use hickory_resolver::config::{ConnectionConfig, NameServerConfig, ResolverConfig, ResolverOpts};
use hickory_resolver::proto::op::{Message, MessageType};
use hickory_resolver::proto::rr::rdata::A;
use hickory_resolver::proto::rr::{RData, Record};
use hyperverge_agent::clock::monotonic;
use hyperverge_agent::probe::arrival::{TimestampedReader, enable_timestamps};
use hyperverge_agent::probe::datagram::DatagramSocket;
use hyperverge_agent::probe::deadline::{Deadline, Phase};
use hyperverge_agent::probe::resolve::SystemResolver;
use hyperverge_agent::probe::{PreparedMonitor, ProbeContext, ProbeSettings};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustls::{ServerConfig, ServerConnection};
use serde_json::json;
use std::io::Write;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::pin::pin;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

const BUSY_PERIOD: Duration = Duration::from_millis(20);
const IDLE_PERIOD: Duration = Duration::from_millis(5);
const CHECK_COUNT: usize = 11;
const RESPONSE_PREFIX: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\nhalf";

/// Per-phase durations, used for both the target's configured delays and its actual timings.
#[derive(Debug, Clone, Copy, Default)]
struct PhaseTimes {
    tls: Duration,
    processing: Duration,
    transfer: Duration,
}

#[expect(clippy::disallowed_methods, reason = "delays are what this is about")]
fn delay(time: Duration) {
    std::thread::sleep(time);
}

/// Starts a server thread that applies `delays` to each connection, and reports the actual timings
/// on the returned channel.
fn start_target(
    delays: PhaseTimes,
    tls: Option<Arc<ServerConfig>>,
) -> (SocketAddr, mpsc::Receiver<PhaseTimes>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    enable_timestamps(&listener);
    let address = listener.local_addr().expect("bound");
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        while let Ok((stream, _)) = listener.accept() {
            stream.set_nodelay(true).expect("a socket option");
            let times = match &tls {
                None => serve_http(stream, delays),
                Some(config) => serve_https(stream, delays, Arc::clone(config)),
            };
            if sender.send(times).is_err() {
                return;
            }
        }
    });
    (address, receiver)
}

/// Sends the response in two parts. Returns when the first part was sent and how long the rest
/// took.
fn send_response(delays: PhaseTimes, mut send: impl FnMut(&[u8])) -> (Instant, Duration) {
    delay(delays.processing);
    send(RESPONSE_PREFIX);
    let first_byte_at = monotonic();
    delay(delays.transfer);
    send(b"half");
    (first_byte_at, first_byte_at.elapsed())
}

fn serve_http(mut stream: TcpStream, delays: PhaseTimes) -> PhaseTimes {
    let mut request = [0; 4096];
    let requested_at =
        TimestampedReader::new().receive(&stream, &mut request).expect("a request").arrived_at;
    let (first_byte_at, transfer) =
        send_response(delays, |bytes| stream.write_all(bytes).expect("sent"));
    PhaseTimes { tls: Duration::ZERO, processing: first_byte_at - requested_at, transfer }
}

fn serve_https(mut stream: TcpStream, delays: PhaseTimes, config: Arc<ServerConfig>) -> PhaseTimes {
    let reader = TimestampedReader::new();
    let mut session = ServerConnection::new(config).expect("a session");
    let mut bytes = [0; 16 * 1024];
    let mut read_tls_data = |session: &mut ServerConnection, stream: &TcpStream| {
        let arrival = reader.receive(stream, &mut bytes).expect("bytes");
        let mut rest = &bytes[..arrival.bytes];
        while !rest.is_empty() {
            session.read_tls(&mut rest).expect("room");
            session.process_new_packets().expect("TLS");
        }
        arrival.arrived_at
    };

    let client_hello_at = read_tls_data(&mut session, &stream);
    delay(delays.tls);
    let flush = |session: &mut ServerConnection, stream: &mut TcpStream| {
        let mut tls_bytes = Vec::new();
        while session.wants_write() {
            session.write_tls(&mut tls_bytes).expect("memory");
        }
        stream.write_all(&tls_bytes).expect("sent");
    };
    flush(&mut session, &mut stream);
    let tls = client_hello_at.elapsed();

    let requested_at = loop {
        let received_at = read_tls_data(&mut session, &stream);
        if session.process_new_packets().expect("TLS").plaintext_bytes_to_read() > 0 {
            break received_at;
        }
        flush(&mut session, &mut stream);
    };
    let (first_byte_at, transfer) = send_response(delays, |bytes| {
        session.writer().write_all(bytes).expect("memory");
        flush(&mut session, &mut stream);
    });
    PhaseTimes { tls, processing: first_byte_at - requested_at, transfer }
}

/// Keeps the runtime's only thread busy.
async fn keep_runtime_busy() {
    loop {
        let started_at = monotonic();
        while started_at.elapsed() < BUSY_PERIOD {
            std::hint::spin_loop();
        }
        tokio::time::sleep(IDLE_PERIOD).await;
    }
}

/// Each check's measurement error per phase, and the agent's delay in finishing the check, in
/// milliseconds.
#[derive(Debug, Default)]
struct TimingErrors {
    connect: Vec<f64>,
    tls: Vec<f64>,
    processing: Vec<f64>,
    transfer: Vec<f64>,
    completion_delay: Vec<f64>,
}

fn as_millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1_000.0
}

fn median(errors: &[f64]) -> f64 {
    let mut sorted = errors.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[sorted.len() / 2]
}

fn max_error(errors: &[f64]) -> f64 {
    errors.iter().copied().fold(0.0, f64::max)
}

fn is_within_tolerance(errors: &[f64], expected: Duration) -> bool {
    median(errors).abs() <= (as_millis(expected) * 0.02).max(1.0)
}

async fn measure(
    context: &ProbeContext,
    url: &str,
    actual_times: &mpsc::Receiver<PhaseTimes>,
) -> TimingErrors {
    let check = PreparedMonitor::new(context, &monitor(url, json!({})));
    let mut errors = TimingErrors::default();
    for _ in 0..CHECK_COUNT {
        let started_at = monotonic();
        let observation = check.run(context, &check_id()).await;
        let elapsed = started_at.elapsed();
        assert_outcome(&observation, Outcome::Ok, None);

        let actual = actual_times.recv().expect("the target is there");
        let error = |phase: Option<Duration>, reference| {
            as_millis(phase.unwrap_or_default()) - as_millis(reference)
        };
        errors.connect.push(error(observation.phases.connect, Duration::ZERO));
        errors.tls.push(error(observation.phases.tls, actual.tls));
        errors.processing.push(error(observation.phases.processing, actual.processing));
        errors.transfer.push(error(observation.phases.transfer, actual.transfer));
        errors
            .completion_delay
            .push(as_millis(elapsed) - as_millis(actual.tls + actual.processing + actual.transfer));
    }
    errors
}

const DELAYS: PhaseTimes = PhaseTimes {
    tls: Duration::from_millis(61),
    processing: Duration::from_millis(37),
    transfer: Duration::from_millis(83),
};

#[tokio::test]
async fn http_timings_are_accurate_under_load() {
    let (address, actual_times) = start_target(DELAYS, None);
    let context = context_with(loopback_settings());
    let busy_task = tokio::spawn(keep_runtime_busy());
    let errors = measure(&context, &format!("http://{address}/"), &actual_times).await;
    busy_task.abort();

    assert!(max_error(&errors.completion_delay) > 5.0, "the agent was not busy: {errors:?}");
    assert!(is_within_tolerance(&errors.connect, Duration::ZERO), "connect: {errors:?}");
    assert!(is_within_tolerance(&errors.processing, DELAYS.processing), "processing: {errors:?}");
    assert!(is_within_tolerance(&errors.transfer, DELAYS.transfer), "transfer: {errors:?}");
}

#[tokio::test]
async fn https_timings_are_accurate_under_load() {
    let ca = TestCa::new();
    // With more groups, rustls would ask for another key share, which the reference doesn't time.
    let mut provider = hyperverge_trust::crypto_provider();
    provider.kx_groups.truncate(1);
    let config = ServerConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_cert_resolver(Arc::clone(&ca.acceptor(&["slow.test"]).config().cert_resolver));
    let config = Arc::new(config);
    let (address, actual_times) = start_target(DELAYS, Some(config));
    let context = context_with(ProbeSettings {
        roots: roots_with_pem(ca.pem().as_bytes()),
        resolver: Some(FakeResolver::from_entries(&[("slow.test", &[&["127.0.0.1"]])])),
        ..loopback_settings()
    });

    let busy_task = tokio::spawn(keep_runtime_busy());
    let errors =
        measure(&context, &format!("https://slow.test:{}/", address.port()), &actual_times).await;
    busy_task.abort();

    assert!(max_error(&errors.completion_delay) > 5.0, "the agent was not busy: {errors:?}");
    assert!(is_within_tolerance(&errors.connect, Duration::ZERO), "connect: {errors:?}");
    assert!(is_within_tolerance(&errors.tls, DELAYS.tls), "tls: {errors:?}");
    assert!(is_within_tolerance(&errors.processing, DELAYS.processing), "processing: {errors:?}");
    assert!(is_within_tolerance(&errors.transfer, DELAYS.transfer), "transfer: {errors:?}");
}

/// Starts a name server thread that responds after `latency`, and reports each actual response time
/// on the returned channel.
fn start_slow_name_server(latency: Duration) -> (SocketAddr, mpsc::Receiver<Duration>) {
    let socket = std::net::UdpSocket::bind("127.0.0.1:0").expect("a free port");
    enable_timestamps(&socket);
    let address = socket.local_addr().expect("bound");
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        let reader = TimestampedReader::new();
        let mut query = [0; 512];
        while let Ok(arrival) = reader.receive(&socket, &mut query) {
            let mut response = Message::from_vec(&query[..arrival.bytes]).expect("a question");
            response.metadata.message_type = MessageType::Response;
            let name = response.queries[0].name().clone();
            response.add_answer(Record::from_rdata(name, 60, RData::A(A::new(127, 0, 0, 1))));
            let bytes = response.to_vec().expect("an answer");
            delay(latency);
            let responded_at = monotonic();
            socket.send_to(&bytes, arrival.source_addr.expect("a sender")).expect("sent");
            if sender.send(responded_at - arrival.arrived_at).is_err() {
                return;
            }
        }
    });
    (address, receiver)
}

#[tokio::test]
async fn dns_timings_are_accurate_under_load() {
    const DELAY: Duration = Duration::from_millis(43);
    let (dns_server, actual_times) = start_slow_name_server(DELAY);
    let (address, _receiver) = start_target(PhaseTimes::default(), None);
    let mut connection = ConnectionConfig::udp();
    connection.port = dns_server.port();
    let server = NameServerConfig::new(dns_server.ip(), true, vec![connection]);
    let resolver = SystemResolver::with_config(
        ResolverConfig::from_name_servers(vec![server]),
        ResolverOpts::default(),
    );
    let context =
        context_with(ProbeSettings { resolver: Some(Arc::new(resolver)), ..loopback_settings() });
    let url = format!("http://late.test:{}/", address.port());
    let check =
        PreparedMonitor::new(&context, &monitor(&url, json!({ "network": { "family": "ipv4" } })));

    let busy_task = tokio::spawn(keep_runtime_busy());
    let mut errors = Vec::new();
    for _ in 0..CHECK_COUNT {
        let observation = check.run(&context, &check_id()).await;
        assert_outcome(&observation, Outcome::Ok, None);
        let actual = actual_times.recv().expect("the name server is there");
        errors.push(as_millis(observation.phases.resolve.expect("looked up")) - as_millis(actual));
    }
    busy_task.abort();
    assert!(is_within_tolerance(&errors, DELAY), "{errors:?}");
}

/// Runs a check with a one-second timeout while blocking the runtime past that timeout. The target
/// responds `response_delay` after the check starts.
///
/// Returns the observation and the actual time until the response.
async fn check_while_stalled(response_delay: Duration) -> (Observation, Duration) {
    let timeout = Duration::from_secs(1);
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("bound");
    let (request_tx, request_rx) = tokio::sync::oneshot::channel();
    let (respond_tx, respond_rx) = mpsc::channel();
    let (responded_tx, responded_rx) = mpsc::channel();
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a client");
        std::io::Read::read(&mut stream, &mut [0; 4096]).expect("a request");
        request_tx.send(()).expect("the test waits");
        respond_rx.recv().expect("the test waits");
        stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok").expect("sent");
        responded_tx.send(monotonic()).expect("the test waits");
        respond_rx.recv().expect_err("the test has ended");
    });

    let context = context_with(loopback_settings());
    let started_at = monotonic();
    let spin_until = move |end: Duration| {
        while started_at.elapsed() < end {
            std::hint::spin_loop();
        }
    };
    let stall_task = tokio::spawn(async move {
        request_rx.await.expect("a request");
        spin_until(response_delay);
        respond_tx.send(()).expect("the target waits");
        let responded_at = responded_rx.recv().expect("an answer");
        spin_until(timeout * 3 / 2);
        (responded_at - started_at, respond_tx)
    });

    let spec = monitor(&format!("http://{address}/"), json!({ "timeout": "1s" }));
    let observation = PreparedMonitor::new(&context, &spec).run(&context, &check_id()).await;
    let elapsed = started_at.elapsed();
    let (response_time, _respond_tx) = stall_task.await.expect("no panic");
    assert!(elapsed > timeout, "noticed after {elapsed:?}, which is no stop");
    (observation, response_time)
}

#[tokio::test]
async fn timely_response_succeeds_despite_stalled_runtime() {
    let (observation, response_time) = check_while_stalled(Duration::ZERO).await;
    assert!(response_time < Duration::from_secs(1), "{response_time:?}");
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(
        observation.phases.total() <= response_time + Duration::from_millis(1),
        "{observation:?}"
    );
}

#[tokio::test]
async fn late_response_still_times_out_when_runtime_is_stalled() {
    let (observation, _) = check_while_stalled(Duration::from_millis(1_200)).await;
    assert_failed(&observation, Reason::TimeoutProcessing);
    assert!(observation.phases.processing > Some(Duration::from_secs(1)), "{observation:?}");
}

/// Stalls the runtime with more ready sockets than it can report in a single poll.
#[tokio::test]
async fn stalled_runtime_does_not_time_out_thousands_of_ready_sockets() {
    const CHECK_COUNT: usize = 2_500;
    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit }).expect("raised");
    let target = std::net::UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let address = target.local_addr().expect("bound");
    let timeout = Span::from_secs(2);
    let end = monotonic() + timeout.0;

    let mut checks = Vec::new();
    let mut sources = Vec::new();
    for _ in 0..CHECK_COUNT {
        let socket = std::net::UdpSocket::bind("127.0.0.1:0").expect("a free port");
        sources.push(socket.local_addr().expect("bound"));
        let mut socket = DatagramSocket::new(socket).expect("a socket");
        checks.push(tokio::spawn(async move {
            let timer = pin!(tokio::time::sleep_until(tokio::time::Instant::from_std(end)));
            let mut deadline = Deadline::new(end, timeout, timer);
            let mut buffer = [0; 16];
            let receive_result =
                deadline.run_phase(Phase::Processing, socket.receive(&mut buffer)).await;
            receive_result.map(|arrival| arrival.expect("a datagram"))
        }));
    }

    // Let every check start waiting, and then respond to all of them while the runtime is blocked.
    tokio::task::yield_now().await;
    for source in sources {
        target.send_to(b"pong", source).expect("sent");
    }
    let responded_at = monotonic();
    assert!(responded_at < end, "this machine is too slow for the test to say anything");
    while monotonic() < end + Duration::from_millis(100) {
        std::hint::spin_loop();
    }

    for check in checks {
        let arrival = check.await.expect("no panic").expect("an answer that came in time");
        assert!(
            arrival.arrived_at <= responded_at && arrival.source_addr == Some(address),
            "{arrival:?}"
        );
    }
}
