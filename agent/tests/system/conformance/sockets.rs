//! Tests the WebSocket, gRPC and UDP probes against independent server implementations.

use crate::conformance::http_site::{NAME, id};
use crate::conformance::servers::logins::odd;
use crate::conformance::servers::{Authority, Daemon, reserved_port, trusted};
use hyperverge_agent::probe::{self, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_trust::Roots;
use serde_json::{Value, json};
use std::net::SocketAddr;
use tokio::net::UdpSocket;

fn context(roots: Roots) -> ProbeContext {
    let allow = vec!["127.0.0.0/8".parse().expect("a network")];
    let settings =
        ProbeSettings { egress: EgressPolicy { allow }, roots, ..ProbeSettings::default() };
    ProbeContext::new(settings).expect("a context")
}

/// Runs a check and returns its failure reason, or an empty string on success.
async fn reason(context: &ProbeContext, kind: &str, target: &str, more: Value) -> String {
    let mut spec = json!({ "name": "peer", "kind": kind, "target": target, "timeout": "10s", "network": { "addresses": ["127.0.0.1"] } });
    for (key, value) in more.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a good monitor");

    let seen = probe::run(context, &spec, &id()).await;
    let told = format!("{seen:?}");
    assert!(!told.contains("s3cret"), "{kind} {more}: {told}");
    match seen.outcome {
        Outcome::Ok => String::new(),
        _ => seen.reason.expect("a reason").as_str().to_owned(),
    }
}

/// Starts the Python test servers. Returns the ports for WebSocket, WebSocket over TLS, gRPC, gRPC
/// over TLS, gRPC with token authentication, and gRPC without a health service.
fn peers(authority: &Authority) -> (Daemon, [u16; 6]) {
    let python = std::env::var("HYPERVERGE_TEST_PYTHON").expect("see scripts/test-environment");
    let dir = tempfile::tempdir().expect("a folder");
    authority.issue_into(dir.path(), &[NAME]);
    std::fs::write(dir.path().join("peers.py"), include_str!("servers/peers.py"))
        .expect("a script");
    let ports = [(); 6].map(|()| reserved_port());
    let words = ports.map(|port| port.to_string());
    let args: Vec<&str> =
        ["peers.py", "127.0.0.1"].into_iter().chain(words.iter().map(String::as_str)).collect();
    let ready = ports.map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    (Daemon::start(&python, &args, dir, &ready), ports)
}

#[tokio::test]
async fn a_socket_is_opened_and_spoken_on() {
    let authority = Authority::new();
    let (_peers, [plain, secure, ..]) = peers(&authority);
    let trusting = context(trusted(authority.pem().as_bytes()));
    let check = async |path: &str, more: Value| {
        let mut found = Vec::new();
        for (scheme, port) in [("ws", plain), ("wss", secure)] {
            let target = format!("{scheme}://{NAME}:{port}{path}");
            found.push(
                reason(
                    &trusting,
                    "websocket",
                    &target,
                    json!({ "websocket": more, "timeout": "2s" }),
                )
                .await,
            );
        }
        assert_eq!(found[0], found[1], "{path} {more}");
        found.remove(0)
    };

    let login = json!({ "authorization": "Bearer s3cret-token" });
    for (path, more, expected) in [
        ("/", json!({}), ""),
        ("/", json!({ "send": "abc", "expect": "ABC" }), ""),
        ("/", json!({ "send": "abc" }), ""),
        ("/hello", json!({ "expect": "world" }), ""),
        ("/", json!({ "send": "abc", "expect": "xyz" }), "response"),
        ("/", json!({ "expect": "xyz" }), "timeout_transfer"),
        ("/once", json!({ "send": "abc", "expect": "ABC" }), ""),
        ("/ping", json!({ "send": "abc", "expect": "ABC" }), ""),
        ("/agent", json!({ "expect": "hyperverge-agent/" }), ""),
        ("/policy", json!({}), "response"),
        ("/closed", json!({ "expect": "x" }), "response"),
        ("/private", json!({}), "status"),
        ("/private", json!({ "headers": login }), ""),
    ] {
        assert_eq!(check(path, more.clone()).await, expected, "{path} {more}");
    }

    let doubting = context(Roots::default());
    let target = format!("wss://{NAME}:{secure}/");
    assert!(reason(&doubting, "websocket", &target, json!({})).await.starts_with("tls_"));
    let target = format!("ws://{NAME}:{}/", odd(b""));
    assert_eq!(
        reason(&trusting, "websocket", &target, json!({ "timeout": "1s" })).await,
        "timeout_processing"
    );
}

#[tokio::test]
async fn a_service_says_whether_it_is_serving() {
    let authority = Authority::new();
    let (_peers, [.., plain, secure, private, bare]) = peers(&authority);
    let trusting = context(trusted(authority.pem().as_bytes()));
    for (port, tls) in [(plain, false), (secure, true)] {
        let target = format!("{NAME}:{port}");
        for (service, expected) in [
            (Value::Null, ""),
            (json!("shop.Checkout"), ""),
            (json!("shop.Ledger"), "grpc_not_serving"),
            (json!("shop.Nobody"), "grpc_not_serving"),
        ] {
            let options = json!({ "grpc": { "tls": tls, "service": service } });
            let found = reason(&trusting, "grpc", &target, options).await;
            assert_eq!(found, expected, "{service}, TLS: {tls}");
        }
    }

    let doubting = context(Roots::default());
    let target = format!("{NAME}:{secure}");
    let found = reason(&doubting, "grpc", &target, json!({ "grpc": { "tls": true } })).await;
    assert!(found.starts_with("tls_"), "{found}");

    for (port, metadata, expected) in [
        (private, json!({ "Authorization": "Bearer s3cret-token" }), ""),
        (private, json!({ "authorization": "Bearer s3cret-wrong" }), "grpc_login"),
        (bare, json!({}), "grpc_not_serving"),
    ] {
        let options = json!({ "grpc": { "metadata": metadata } });
        assert_eq!(reason(&trusting, "grpc", &format!("{NAME}:{port}"), options).await, expected);
    }

    let nobody = format!("{NAME}:{}", reserved_port());
    assert_eq!(reason(&trusting, "grpc", &nobody, json!({})).await, "connect_refused");
}

#[tokio::test]
async fn a_datagram_is_answered_as_expected_or_not() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let target = format!("{NAME}:{}", socket.local_addr().expect("its address").port());
    tokio::spawn(async move {
        let mut question = [0; 64];
        while let Ok((length, from)) = socket.recv_from(&mut question).await {
            if &question[..length] != b"hush" {
                socket.send_to(b"hello arena", from).await.expect("sent");
            }
        }
    });

    let context = context(Roots::default());
    for (options, expected) in [
        (json!({ "send": "hi" }), ""),
        (json!({ "send_hex": "00ff", "expect": "arena" }), ""),
        (json!({ "send": "hi", "expect_hex": hex::encode("arena") }), ""),
        (json!({ "send": "hi", "expect": "desert" }), "udp_answer"),
        (json!({ "send": "hush" }), "timeout_processing"),
    ] {
        let more = json!({ "udp": options, "timeout": "1s" });
        assert_eq!(reason(&context, "udp", &target, more).await, expected, "{options}");
    }

    let nobody = format!("{NAME}:{}", reserved_port());
    let found = reason(&context, "udp", &nobody, json!({ "udp": { "send": "hi" } })).await;
    assert_eq!(found, "connect_refused");
}
