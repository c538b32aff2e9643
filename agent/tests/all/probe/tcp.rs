//! Tests the TCP probe against scripted servers.

use crate::probe::tls::{accept_tls, context_with_ca};
use crate::support::certificates::TestCa;
use crate::support::serving::{
    Server, assert_failed, assert_outcome, check_id, monitor, test_context,
};
use futures_util::future::join_all;
use hyperverge_agent::probe::{self, ProbeContext};
use hyperverge_ports::ReservedPort;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use nix::sys::socket::{MsgFlags, send};
use serde_json::{Value, json};
use std::io::Read;
use std::net::TcpListener;
use std::os::fd::AsRawFd;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

fn with_kind(mut spec: Value, kind: &str) -> Value {
    spec["kind"] = kind.into();
    spec
}

/// Runs one check against `server`, using the host name `good.test`.
pub(crate) async fn check(
    context: &ProbeContext,
    kind: &str,
    server: &Server,
    overrides: Value,
) -> Observation {
    let target = format!("good.test:{}", server.address.port());
    probe::run(context, &monitor(&target, with_kind(overrides, kind)), &check_id()).await
}

async fn check_plain(server: &Server, overrides: Value) -> Observation {
    let target = server.address.to_string();
    probe::run(&test_context(), &monitor(&target, with_kind(overrides, "tcp")), &check_id()).await
}

fn with_steps(steps: Value) -> Value {
    json!({ "timeout": "2s", "tcp": { "steps": steps } })
}

/// Starts a server that sends `text` and then waits for the client to disconnect.
async fn send_then_hang(text: &'static [u8]) -> Server {
    Server::spawn(move |mut stream| async move {
        drop(stream.write_all(text).await);
        wait_for_close(&mut stream).await;
    })
    .await
}

async fn wait_for_close(stream: &mut TcpStream) {
    let mut buffer = [0; 256];
    while stream.read(&mut buffer).await.is_ok_and(|n| n > 0) {}
}

/// Starts a server that sends `text` and then closes the connection cleanly.
async fn send_then_close(text: &'static [u8]) -> Server {
    Server::spawn(move |mut stream| async move {
        drop(stream.write_all(text).await);
        drop(stream.shutdown().await);
        wait_for_close(&mut stream).await;
    })
    .await
}

/// Starts a server that sends `text`, waits for a reply and then resets the connection.
async fn send_then_reset(text: &'static [u8]) -> Server {
    Server::spawn(move |mut stream| async move {
        drop(stream.write_all(text).await);
        let mut buffer = [0; 1];
        drop(stream.read(&mut buffer).await);
        drop(stream.set_zero_linger());
    })
    .await
}

/// Starts a server that immediately sends a greeting containing one byte of TCP urgent data.
fn urgent_data_server() -> std::net::SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("its address");
    std::thread::spawn(move || {
        let send_with_flags = |stream: &std::net::TcpStream, text: &[u8], flags| {
            send(stream.as_raw_fd(), text, flags).expect("a client")
        };
        while let Ok((mut stream, _)) = listener.accept() {
            send_with_flags(&stream, b"220 hel", MsgFlags::empty());
            send_with_flags(&stream, b"!", MsgFlags::MSG_OOB);
            send_with_flags(&stream, b"lo ready\r\n", MsgFlags::empty());
            // Wait for the client to disconnect.
            drop(stream.read(&mut [0]));
        }
    });
    address
}

#[tokio::test]
async fn data_after_tcp_urgent_byte_is_read() {
    let target = urgent_data_server().to_string();
    let spec = monitor(&target, with_kind(with_steps(json!([{ "expect": "lo ready" }])), "tcp"));
    for _ in 0..50 {
        let observation = probe::run(&test_context(), &spec, &check_id()).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, 17);
    }
}

#[tokio::test]
async fn tcp_check_without_steps_succeeds_on_connect() {
    let server = send_then_hang(b"").await;
    let observation = check_plain(&server, json!({})).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(observation.phases.connect.is_some() && observation.phases.processing.is_none());
    assert_eq!((observation.address, observation.body_bytes), (Some(server.address), 0));
}

#[tokio::test]
async fn send_and_expect_steps_run_in_order() {
    let server = Server::spawn(|mut stream| async move {
        drop(stream.write_all(b"220 here\r\n").await);
        let mut buffer = [0; 64];
        while let Ok(count @ 1..) = stream.read(&mut buffer).await {
            let echo: Vec<u8> = buffer[..count].iter().rev().copied().collect();
            if stream.write_all(&echo).await.is_err() {
                return;
            }
        }
    })
    .await;

    let script = json!([
        { "expect_regex": "^220 \\w+" }, { "expect": "220" }, { "send": "abc" }, { "expect": "cba" },
        { "send_hex": "0001ff" }, { "expect_hex": "ff0100" }, { "expect_regex": "(?-u)^\\xff" }
    ]);
    let observation = check_plain(&server, with_steps(script)).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(observation.phases.processing.is_some() && observation.phases.transfer.is_some());
    assert_eq!((observation.body_bytes, observation.sample.len()), (16, 0));

    // Data received before the last `send` step isn't matched again.
    let script = json!([{ "expect": "220" }, { "send": "abc" }, { "expect": "220" }]);
    let observation = check_plain(&server, with_steps(script)).await;
    assert_eq!(observation.sample, b"cba");
}

#[tokio::test]
async fn step_failures_report_specific_reasons() {
    let expect_only = || with_steps(json!([{ "expect": "secret-word" }]));
    let send_and_expect =
        || with_steps(json!([{ "expect": "220" }, { "send": "x" }, { "expect": "secret-word" }]));
    let cases = [
        (send_then_hang(b"").await, expect_only(), Reason::TimeoutProcessing, &b""[..]),
        (send_then_hang(b"22").await, expect_only(), Reason::TimeoutTransfer, b"22"),
        (send_then_hang(b"554 no\r\n").await, expect_only(), Reason::Response, b"554 no\r\n"),
        (send_then_close(b"").await, expect_only(), Reason::ResetProcessing, b""),
        (send_then_close(b"554 no\r\n").await, expect_only(), Reason::Response, b"554 no\r\n"),
        (send_then_reset(b"220 hi\r\n").await, send_and_expect(), Reason::ResetTransfer, b""),
        (send_then_close(b"220 hi\r\n").await, send_and_expect(), Reason::ResetTransfer, b""),
        (send_then_hang(b"220 hi\r\n").await, send_and_expect(), Reason::TimeoutTransfer, b""),
    ];

    // Run the cases concurrently, because some wait for the full timeout.
    join_all(cases.into_iter().map(|(server, spec, reason, sample)| async move {
        let observation = check_plain(&server, spec).await;
        assert_failed(&observation, reason);
        assert_eq!(observation.sample, sample, "{observation:?}");
        assert!(!observation.message.contains("secret-word"), "{observation:?}");
    }))
    .await;

    let hex = with_steps(json!([{ "expect_hex": "0a0b0c" }]));
    assert_failed(&check_plain(&send_then_hang(b"abc").await, hex.clone()).await, Reason::Response);
    assert_failed(&check_plain(&send_then_hang(b"ab").await, hex).await, Reason::TimeoutTransfer);

    let unused_port = ReservedPort::reserve().expect("a free port");
    let target = monitor(&unused_port.address(), with_kind(json!({}), "tcp"));
    assert_failed(&probe::run(&test_context(), &target, &check_id()).await, Reason::ConnectRefused);
}

#[tokio::test]
async fn endless_response_stops_at_size_limit() {
    let server = Server::spawn(|mut stream| async move {
        while stream.write_all(&[b'x'; 4096]).await.is_ok() {}
    })
    .await;
    let observation =
        check_plain(&server, with_steps(json!([{ "expect_regex": "(?s)y.{100}z" }]))).await;
    assert_failed(&observation, Reason::Response);
    assert_eq!((observation.body_bytes, observation.sample.len()), (65_536, 1_024));
}

#[tokio::test]
async fn tcp_check_over_tls_reports_certificate_details() {
    let ca = TestCa::new();
    let acceptor = ca.acceptor(&["good.test"]);
    let server = Server::spawn(move |stream| {
        let acceptor = acceptor.clone();
        async move {
            let mut stream = accept_tls(&acceptor, stream).await;
            drop(stream.write_all(b"hello\n").await);
            let mut buffer = [0; 64];
            while stream.read(&mut buffer).await.is_ok_and(|n| n > 0) {}
        }
    })
    .await;

    let context = context_with_ca(&ca);
    let spec = json!({ "tcp": { "tls": true, "steps": [{ "expect": "hello" }] } });
    let observation = check(&context, "tcp", &server, spec.clone()).await;
    assert_outcome(&observation, Outcome::Ok, None);
    let facts = observation.details.expect("details").tls.expect("facts");
    assert_eq!((facts.version.as_str(), facts.subject.as_str()), ("1.3", "Test Leaf"));
    assert!(observation.phases.tls.is_some() && observation.phases.processing.is_some());

    let mut expiry_check_spec = spec;
    expiry_check_spec["expect"] = json!({ "chain_days": 3_650 });
    let observation = check(&context, "tcp", &server, expiry_check_spec).await;
    assert_outcome(&observation, Outcome::Ok, None);
}

#[tokio::test]
async fn starttls_step_upgrades_connection() {
    let ca = TestCa::new();
    let acceptor = Arc::new(ca.acceptor(&["good.test"]));
    let server = Server::spawn(move |mut stream| {
        let acceptor = Arc::clone(&acceptor);
        async move {
            drop(stream.write_all(b"ready\n").await);
            let mut buffer = [0; 64];
            drop(stream.read(&mut buffer).await);
            drop(stream.write_all(b"go\n").await);
            let mut stream = accept_tls(&acceptor, stream).await;
            drop(stream.write_all(b"safe\n").await);
            while stream.read(&mut buffer).await.is_ok_and(|n| n > 0) {}
        }
    })
    .await;

    let script = json!([{ "expect": "ready" }, { "send": "TLS\n" }, { "expect": "go" }, "starttls",
               { "expect": "safe" }]);
    let observation = check(&context_with_ca(&ca), "tcp", &server, with_steps(script)).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(observation.details.is_some_and(|details| details.tls.is_some()));
}

#[tokio::test]
async fn fragmented_response_is_searched_completely() {
    // Send one byte at a time, and use a pattern that is expensive to match at every position.
    let byte_by_byte_server = |text: Vec<u8>| {
        Server::spawn(move |mut stream| {
            let text = text.clone();
            async move {
                stream.set_nodelay(true).expect("a socket option");
                for byte in text.chunks(1) {
                    if stream.write_all(byte).await.is_err() {
                        return;
                    }
                    tokio::task::yield_now().await;
                }
                drop(stream.shutdown().await);
                wait_for_close(&mut stream).await;
            }
        })
    };
    let expensive_monitor = || {
        let mut spec = with_steps(json!([{ "expect_regex": "(?-u)(?:x.{1,200}){1,5}y" }]));
        spec["timeout"] = json!("50s");
        spec
    };

    let mut text = b"x ".repeat(2_500);
    let observation =
        check_plain(&byte_by_byte_server(text.clone()).await, expensive_monitor()).await;
    assert_failed(&observation, Reason::Response);
    assert_eq!(observation.body_bytes, 5_000);
    text.push(b'y');
    assert_outcome(
        &check_plain(&byte_by_byte_server(text).await, expensive_monitor()).await,
        Outcome::Ok,
        None,
    );
}
