//! Tests the WebSocket, gRPC and UDP probes against independent server implementations.

use crate::conformance::http_site::{SITE_HOST, check_id};
use crate::conformance::servers::logins::start_hanging_server;
use crate::conformance::servers::{Daemon, reserved_port};
use crate::support::certificates::TestCa;
use crate::support::serving::roots_with_pem;
use hyperverge_agent::probe::{self, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_trust::Roots;
use serde_json::{Value, json};
use std::net::SocketAddr;
use tokio::net::UdpSocket;

fn new_context(roots: Roots) -> ProbeContext {
    let allow = vec!["127.0.0.0/8".parse().expect("a network")];
    let settings =
        ProbeSettings { egress: EgressPolicy { allow }, roots, ..ProbeSettings::default() };
    ProbeContext::new(settings).expect("a context")
}

/// Runs a check and returns its failure reason, or an empty string on success.
async fn check_reason(
    context: &ProbeContext,
    kind: &str,
    target: &str,
    overrides: Value,
) -> String {
    let mut spec = json!({ "name": "peer", "kind": kind, "target": target, "timeout": "10s", "network": { "addresses": ["127.0.0.1"] } });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a good monitor");

    let observation = probe::run(context, &spec, &check_id()).await;
    let debug_output = format!("{observation:?}");
    assert!(!debug_output.contains("s3cret"), "{kind} {overrides}: {debug_output}");
    match observation.outcome {
        Outcome::Ok => String::new(),
        _ => observation.reason.expect("a reason").as_str().to_owned(),
    }
}

/// Starts the Python test servers. Returns the ports for WebSocket, WebSocket over TLS, gRPC, gRPC
/// over TLS, gRPC with token authentication, and gRPC without a health service.
fn start_servers(ca: &TestCa) -> (Daemon, [u16; 6]) {
    let python = std::env::var("HYPERVERGE_TEST_PYTHON").expect("see scripts/test-environment");
    let dir = tempfile::tempdir().expect("a folder");
    ca.write_certificate(dir.path(), &[SITE_HOST]);
    std::fs::write(dir.path().join("peers.py"), include_str!("servers/peers.py"))
        .expect("a script");
    let ports = [(); 6].map(|()| reserved_port());
    let port_args = ports.map(|port| port.to_string());
    let args: Vec<&str> =
        ["peers.py", "127.0.0.1"].into_iter().chain(port_args.iter().map(String::as_str)).collect();
    let listen_addrs = ports.map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    (Daemon::start(&python, &args, dir, &listen_addrs), ports)
}

#[tokio::test]
async fn websocket_probe_connects_and_exchanges_messages() {
    let ca = TestCa::new();
    let (_servers, [plain_port, tls_port, ..]) = start_servers(&ca);
    let trusted_context = new_context(roots_with_pem(ca.pem().as_bytes()));
    let check = async |path: &str, overrides: Value| {
        let mut reasons = Vec::new();
        for (scheme, port) in [("ws", plain_port), ("wss", tls_port)] {
            let target = format!("{scheme}://{SITE_HOST}:{port}{path}");
            reasons.push(
                check_reason(
                    &trusted_context,
                    "websocket",
                    &target,
                    json!({ "websocket": overrides, "timeout": "2s" }),
                )
                .await,
            );
        }
        assert_eq!(reasons[0], reasons[1], "{path} {overrides}");
        reasons.remove(0)
    };

    let auth_headers = json!({ "authorization": "Bearer s3cret-token" });
    for (path, overrides, expected) in [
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
        ("/private", json!({ "headers": auth_headers }), ""),
    ] {
        assert_eq!(check(path, overrides.clone()).await, expected, "{path} {overrides}");
    }

    let untrusted_context = new_context(Roots::default());
    let target = format!("wss://{SITE_HOST}:{tls_port}/");
    assert!(
        check_reason(&untrusted_context, "websocket", &target, json!({})).await.starts_with("tls_")
    );
    let target = format!("ws://{SITE_HOST}:{}/", start_hanging_server(b""));
    assert_eq!(
        check_reason(&trusted_context, "websocket", &target, json!({ "timeout": "1s" })).await,
        "timeout_processing"
    );
}

#[tokio::test]
async fn grpc_probe_reports_health_status() {
    let ca = TestCa::new();
    let (_servers, [.., plain_port, tls_port, auth_port, no_health_port]) = start_servers(&ca);
    let trusted_context = new_context(roots_with_pem(ca.pem().as_bytes()));
    for (port, tls) in [(plain_port, false), (tls_port, true)] {
        let target = format!("{SITE_HOST}:{port}");
        for (service, expected) in [
            (Value::Null, ""),
            (json!("shop.Checkout"), ""),
            (json!("shop.Ledger"), "grpc_not_serving"),
            (json!("shop.Nobody"), "grpc_not_serving"),
        ] {
            let options = json!({ "grpc": { "tls": tls, "service": service } });
            let actual = check_reason(&trusted_context, "grpc", &target, options).await;
            assert_eq!(actual, expected, "{service}, TLS: {tls}");
        }
    }

    let untrusted_context = new_context(Roots::default());
    let target = format!("{SITE_HOST}:{tls_port}");
    let actual =
        check_reason(&untrusted_context, "grpc", &target, json!({ "grpc": { "tls": true } })).await;
    assert!(actual.starts_with("tls_"), "{actual}");

    for (port, metadata, expected) in [
        (auth_port, json!({ "Authorization": "Bearer s3cret-token" }), ""),
        (auth_port, json!({ "authorization": "Bearer s3cret-wrong" }), "grpc_login"),
        (no_health_port, json!({}), "grpc_not_serving"),
    ] {
        let options = json!({ "grpc": { "metadata": metadata } });
        assert_eq!(
            check_reason(&trusted_context, "grpc", &format!("{SITE_HOST}:{port}"), options).await,
            expected
        );
    }

    let closed_target = format!("{SITE_HOST}:{}", reserved_port());
    assert_eq!(
        check_reason(&trusted_context, "grpc", &closed_target, json!({})).await,
        "connect_refused"
    );
}

#[tokio::test]
async fn udp_probe_matches_expected_response() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
    let target = format!("{SITE_HOST}:{}", socket.local_addr().expect("its address").port());
    tokio::spawn(async move {
        let mut request = [0; 64];
        while let Ok((length, from)) = socket.recv_from(&mut request).await {
            if &request[..length] != b"hush" {
                socket.send_to(b"hello arena", from).await.expect("sent");
            }
        }
    });

    let context = new_context(Roots::default());
    for (options, expected) in [
        (json!({ "send": "hi" }), ""),
        (json!({ "send_hex": "00ff", "expect": "arena" }), ""),
        (json!({ "send": "hi", "expect_hex": hex::encode("arena") }), ""),
        (json!({ "send": "hi", "expect": "desert" }), "udp_answer"),
        (json!({ "send": "hush" }), "timeout_processing"),
    ] {
        let overrides = json!({ "udp": options, "timeout": "1s" });
        assert_eq!(check_reason(&context, "udp", &target, overrides).await, expected, "{options}");
    }

    let closed_target = format!("{SITE_HOST}:{}", reserved_port());
    let actual =
        check_reason(&context, "udp", &closed_target, json!({ "udp": { "send": "hi" } })).await;
    assert_eq!(actual, "connect_refused");
}
