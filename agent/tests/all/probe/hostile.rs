//! Tests against HTTP/1 servers that refuse connections, reset, hang, flood or send invalid data.

use crate::support::serving::{
    Server, assert_failed, assert_outcome, check, check_id, context_with, http_response,
    loopback_settings, monitor, ok_response, read_request, test_context,
};
use futures_util::future::BoxFuture;
use hyperverge_agent::clock::monotonic;
use hyperverge_agent::probe::failure::Failure;
use hyperverge_agent::probe::resolve::Resolve;
use hyperverge_agent::probe::{self, PreparedMonitor, ProbeSettings};
use hyperverge_protocol::monitor::Family;
use hyperverge_protocol::outcome::{Outcome, Reason};
use proptest::prelude::*;
use serde_json::{Value, json};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpSocket, TcpStream};

fn short_timeout() -> Value {
    json!({ "timeout": "300ms" })
}

/// Makes the stream close with an RST instead of a FIN.
fn reset_on_close(stream: &TcpStream) {
    socket2::SockRef::from(stream).set_linger(Some(Duration::ZERO)).expect("a socket option");
}

/// Starts a server that reads the request, sends `text` and then hangs.
async fn send_then_hang(text: &'static str) -> Server {
    Server::spawn(move |mut stream| async move {
        read_request(&mut stream).await;
        stream.write_all(text.as_bytes()).await.expect("a client");
        std::future::pending::<()>().await;
    })
    .await
}

/// Starts a server that reads the request, sends `text` and then closes or resets the connection.
async fn send_then_close(text: &'static str, use_reset: bool) -> Server {
    Server::spawn(move |mut stream| async move {
        read_request(&mut stream).await;
        stream.write_all(text.as_bytes()).await.expect("a client");
        if use_reset {
            // Wait for the client, so that the reset doesn't discard the data just written.
            stream.readable().await.ok();
            reset_on_close(&stream);
        }
    })
    .await
}

#[tokio::test]
async fn closed_port_reports_connect_refused() {
    // Bind without listening, so that the port is reserved but refuses connections.
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
    let address = socket.local_addr().expect("its address");

    let observation = check(&format!("http://{address}/"), json!({})).await;
    assert_failed(&observation, Reason::ConnectRefused);
    assert_eq!(observation.message, format!("{address} refused the connection"));
    assert_eq!(observation.address, Some(address));
    assert!(observation.phases.connect.is_some() && observation.phases.processing.is_none());
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn full_accept_queue_reports_connect_timeout() {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
    let listener = socket.listen(0).expect("a listener");
    let address = listener.local_addr().expect("its address");
    // Fill the accept queue, so that the kernel drops further handshakes.
    let mut queue = Vec::new();
    while let Ok(stream) =
        tokio::time::timeout(Duration::from_millis(200), TcpStream::connect(address)).await
    {
        queue.push(stream.expect("a place in the queue"));
        assert!(queue.len() < 64, "the queue never filled");
    }

    let observation = check(&format!("http://{address}/"), short_timeout()).await;
    assert_failed(&observation, Reason::TimeoutConnect);
    assert_eq!(observation.message, "timed out after 300ms while connecting");
}

#[tokio::test]
async fn disconnect_before_response_is_reported_as_reset_while_waiting() {
    let closing_server = send_then_close("", false).await;
    assert_failed(&check(&closing_server.url("/"), json!({})).await, Reason::ResetProcessing);

    let resetting_server = Server::spawn(|mut stream| async move {
        read_request(&mut stream).await;
        reset_on_close(&stream);
    })
    .await;
    assert_failed(&check(&resetting_server.url("/"), json!({})).await, Reason::ResetProcessing);

    let immediate_reset_server =
        Server::spawn(|stream| async move { reset_on_close(&stream) }).await;
    let observation = check(&immediate_reset_server.url("/"), json!({})).await;
    assert!(
        matches!(observation.reason, Some(Reason::ResetProcessing | Reason::ConnectReset)),
        "{observation:?}"
    );
}

#[tokio::test]
async fn disconnect_mid_response_is_reported_as_reset_during_transfer() {
    for text in [
        "HTTP/1.1 20",
        "HTTP/1.1 200 OK\r\nContent-Le",
        "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n64\r\nhalf",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n",
    ] {
        let server = send_then_close(text, false).await;
        assert_failed(&check(&server.url("/"), json!({})).await, Reason::ResetTransfer);
    }

    let partial_response = "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf";
    let server = Server::spawn(move |mut stream| async move {
        read_request(&mut stream).await;
        stream.write_all(partial_response.as_bytes()).await.expect("a client");
        tokio::time::sleep(Duration::from_millis(50)).await;
        reset_on_close(&stream);
    })
    .await;
    let observation = check(&server.url("/"), json!({})).await;
    assert_failed(&observation, Reason::ResetTransfer);
    assert_eq!((observation.status, &observation.sample[..]), (Some(200), &b"half"[..]));
}

#[tokio::test]
async fn timeout_reports_phase_in_which_server_stalled() {
    for (text, reason) in [
        ("", Reason::TimeoutProcessing),
        ("HTTP/1.1 200", Reason::TimeoutTransfer),
        ("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", Reason::TimeoutTransfer),
        ("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf", Reason::TimeoutTransfer),
        ("HTTP/1.1 100 Continue\r\n\r\n", Reason::TimeoutProcessing),
    ] {
        let server = send_then_hang(text).await;
        let observation = check(&server.url("/"), short_timeout()).await;
        assert_failed(&observation, reason);
        assert!(observation.phases.processing.is_some(), "{observation:?}");
    }
}

#[tokio::test]
async fn slow_body_reports_transfer_timeout() {
    let server = Server::spawn(|mut stream| async move {
        read_request(&mut stream).await;
        stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.expect("a client");
        while stream.write_all(b".").await.is_ok() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await;
    let observation = check(&server.url("/"), short_timeout()).await;
    assert_failed(&observation, Reason::TimeoutTransfer);
    assert!(observation.body_bytes > 0 && observation.phases.transfer.is_some());
}

#[tokio::test]
async fn endless_body_is_truncated_at_limit() {
    for head in [
        "HTTP/1.1 200 OK\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nfffffffff\r\n",
    ] {
        let server = Server::spawn(move |mut stream| async move {
            read_request(&mut stream).await;
            stream.write_all(head.as_bytes()).await.expect("a client");
            while stream.write_all(&[b'x'; 8_192]).await.is_ok() {}
        })
        .await;
        let observation = check(&server.url("/"), json!({})).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, 1024 * 1024);
        let observation = check(&server.url("/"), json!({ "expect": { "body": "the end" } })).await;
        assert_failed(&observation, Reason::BodyTooLarge);
    }
}

#[tokio::test]
async fn endless_headers_fail_with_size_limit_error() {
    for (prefix, filler) in [
        ("", "HTTP/1.1 100 Continue\r\n\r\n"),
        ("", "HTTP/1.1 103 Early Hints\r\nLink: </style.css>\r\n\r\n"),
        ("HTTP/1.1 200 OK\r\n", "X-Small: 1\r\n"),
        ("HTTP/1.1 200 OK\r\nX-Huge: ", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"),
        ("HTTP/1.1 200 ", "reason "),
    ] {
        let server = Server::spawn(move |mut stream| async move {
            read_request(&mut stream).await;
            let repeated_filler = filler.repeat(1_000);
            if stream.write_all(prefix.as_bytes()).await.is_ok() {
                while stream.write_all(repeated_filler.as_bytes()).await.is_ok() {}
            }
        })
        .await;
        let observation = check(&server.url("/"), json!({})).await;
        assert_failed(&observation, Reason::HttpHeadersTooLarge);
    }
}

#[tokio::test]
async fn invalid_http_response_is_reported_as_malformed() {
    for text in [
        "SSH-2.0-OpenSSH_9.6\r\n",
        "220 mail.example.com ESMTP\r\n",
        "HTTP/9.9 200 OK\r\n\r\n",
        "HTTP/1.1 2000 OK\r\n\r\n",
        "HTTP/1.1 abc\r\n\r\n",
        "HTTP/1.1 200 OK\r\nX-Zero: a\0b\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 4\r\nContent-Length: 5\r\n\r\nhalf",
        "HTTP/1.1 200 OK\r\nContent-Length: 4\r\nContent-Length : 5\r\n\r\nhalf",
        "HTTP/1.1 200 OK\r\nContent-Length: 4,\r\n 5\r\n\r\nhalf",
        "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
        "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nnot a size\r\n",
        "\0\0\0\0\0\0\0\0\0",
        "<html>hello</html>\r\n\r\n",
    ] {
        let server = Server::with_response(text).await;
        let observation = check(&server.url("/"), json!({})).await;
        assert_failed(&observation, Reason::HttpMalformed);
    }
}

#[tokio::test]
async fn malformed_headers_are_tolerated() {
    for malformed_header in [
        "X-Policy: a;\r\n b\r\n",
        "X-Policy:\r\n\ta\r\n",
        "Server : x\r\n",
        "X Foo: x\r\n",
        "X-Control: a\x01b\r\n",
        "no colon here\r\n",
        ": no name\r\n",
        " folded, but what?\r\n",
    ] {
        let server = Server::with_response(http_response(
            "200 OK",
            &format!("{malformed_header}X-Next: 1\r\n"),
            "fine",
        ))
        .await;
        let overrides = json!({ "expect": { "body": "fine", "headers": { "x-next": "1" } } });
        assert_outcome(&check(&server.url("/"), overrides).await, Outcome::Ok, None);
    }

    let folded_response = http_response("200 OK", "X-Policy: a;\r\n\t b\r\nServer : x\r\n", "");
    let server = Server::with_response(folded_response).await;
    let overrides = json!({ "expect": { "headers": { "x-policy": "a; b", "server": "x" } } });
    assert_outcome(&check(&server.url("/"), overrides).await, Outcome::Ok, None);
}

#[tokio::test]
async fn chunked_encoding_overrides_content_length() {
    for name in ["Transfer-Encoding", "Transfer-Encoding "] {
        let raw_response = format!(
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n{name}: chunked\r\n\r\n4\r\nfine\r\n0\r\n\r\n"
        );
        let server = Server::with_response(raw_response).await;
        let observation = check(&server.url("/"), json!({ "expect": { "body": "fine" } })).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, 4);
    }
}

#[tokio::test]
async fn error_status_is_reported_without_waiting_for_body() {
    let server = send_then_hang("HTTP/1.1 500 Oh\r\nContent-Length: 99\r\n\r\nhalf").await;
    let started_at = monotonic();
    let observation = check(&server.url("/"), json!({})).await;
    assert_failed(&observation, Reason::Status);
    assert_eq!(observation.sample, b"half");
    assert!(started_at.elapsed() < Duration::from_secs(4), "waited for the timeout");
}

#[derive(Debug)]
struct HangingResolver;

impl Resolve for HangingResolver {
    fn resolve<'a>(&'a self, _: &'a str, _: Family) -> BoxFuture<'a, Result<Vec<IpAddr>, Failure>> {
        Box::pin(std::future::pending())
    }
}

#[tokio::test]
async fn stalled_dns_lookup_and_tls_handshake_report_distinct_timeouts() {
    let context = context_with(ProbeSettings {
        resolver: Some(Arc::new(HangingResolver)),
        ..loopback_settings()
    });
    let observation =
        probe::run(&context, &monitor("http://a.test/", short_timeout()), &check_id()).await;
    assert_failed(&observation, Reason::TimeoutResolve);
    assert!(observation.phases.resolve.is_some() && observation.phases.connect.is_none());

    let server = Server::spawn(|stream| async move {
        std::future::pending::<()>().await;
        drop(stream);
    })
    .await;
    let observation = check(&format!("https://{}/", server.address), short_timeout()).await;
    assert_failed(&observation, Reason::TimeoutTls);
}

#[tokio::test]
async fn stalled_runtime_is_reported_as_agent_fault() {
    let server = send_then_hang("").await;
    let context = test_context();
    let spec = monitor(&server.url("/"), json!({ "timeout": "100ms" }));
    let check_id = check_id();
    let stall = async {
        // The runtime is single-threaded, so spinning here blocks the check.
        tokio::task::yield_now().await;
        let started_at = monotonic();
        while started_at.elapsed() < Duration::from_millis(1_300) {
            std::hint::spin_loop();
        }
    };
    let (observation, ()) = tokio::join!(probe::run(&context, &spec, &check_id), stall);
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::AgentFault));
    assert!(observation.message.contains("stalled"), "{}", observation.message);
}

#[tokio::test]
async fn hung_target_does_not_delay_other_checks() {
    let hung_server = send_then_hang("").await;
    let healthy_server = Server::with_response(ok_response("")).await;
    let context = test_context();
    let prepared_monitor = Arc::new(PreparedMonitor::new(
        &context,
        &monitor(&hung_server.url("/"), json!({ "timeout": "20s" })),
    ));
    let hung_checks: Vec<_> = (0..200)
        .map(|_| {
            let prepared_monitor = Arc::clone(&prepared_monitor);
            let context = context.clone();
            tokio::spawn(async move { prepared_monitor.run(&context, &check_id()).await })
        })
        .collect();

    let started_at = monotonic();
    for _ in 0..20 {
        assert_outcome(&check(&healthy_server.url("/"), json!({})).await, Outcome::Ok, None);
    }
    assert!(started_at.elapsed() < Duration::from_secs(10), "{:?}", started_at.elapsed());
    assert!(hung_checks.iter().all(|check| !check.is_finished()));
    hung_checks.iter().for_each(tokio::task::JoinHandle::abort);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Any response must produce a result for the target, rather than a panic or an agent fault.
    #[test]
    fn arbitrary_response_does_not_panic(
        head in prop_oneof![Just(""), Just("HTTP/1.1 200 OK\r\n"), Just("HTTP/1.1 302 F\r\nLocation: ")],
        noise in proptest::collection::vec(any::<u8>(), 0..512),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let observation = runtime.block_on(async {
            let server = Server::with_response([head.as_bytes(), &noise].concat()).await;
            check(&server.url("/"), json!({ "timeout": "2s" })).await
        });
        prop_assert_ne!(observation.outcome, Outcome::Unsupported);
        prop_assert_eq!(observation.reason.is_none(), observation.outcome == Outcome::Ok);
    }
}

#[tokio::test]
async fn unexpected_protocol_switch_fails_check() {
    let server = Server::with_response("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await;
    let observation = check(&server.url("/"), json!({})).await;
    assert!(
        matches!(observation.reason, Some(Reason::HttpVersion | Reason::HttpMalformed)),
        "{observation:?}"
    );
    let server =
        Server::with_response(http_response("101 Switching Protocols", "Upgrade: x\r\n", "")).await;
    assert_failed(&check(&server.url("/"), json!({})).await, Reason::Status);
}

#[tokio::test]
async fn many_headers_are_accepted_up_to_limit() {
    let response_with_headers = |count: usize| {
        let headers: String = (0..count).map(|n| format!("x-{n}: {n}\r\n")).collect();
        http_response("200 OK", &headers, "fine")
    };
    let server = Server::with_response(response_with_headers(900)).await;
    let overrides = json!({ "expect": { "headers": { "x-899": "899" } } });
    assert_outcome(&check(&server.url("/"), overrides).await, Outcome::Ok, None);

    let server = Server::with_response(response_with_headers(1_100)).await;
    assert_failed(&check(&server.url("/"), json!({})).await, Reason::HttpHeadersTooLarge);
}
