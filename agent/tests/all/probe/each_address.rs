//! Tests that results identify which of a target's servers failed.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::denied::DENIED_IP;
use crate::support::serving::{
    FakeResolver, Server, assert_failed, assert_outcome, check, check_id, context_with,
    http_response, loopback_settings, monitor, ok_response, read_request,
};
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::json;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

/// Returns each failed address with its failure reason.
fn failures(observation: &Observation) -> Vec<(&str, &str)> {
    let entries = observation.details.iter().flat_map(|details| &details.failed_addresses);
    entries.map(|entry| (entry.address.as_str(), entry.reason.as_str())).collect()
}

/// Starts servers such that 127.0.0.1 is healthy, 127.0.0.2 refuses connections and 127.0.0.3
/// returns 502.
async fn start_servers() -> (Server, String) {
    let healthy_server = Server::with_response(ok_response("")).await;
    let broken_listener =
        TcpListener::bind(("127.0.0.3", healthy_server.address.port())).await.unwrap();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = broken_listener.accept().await {
            read_request(&mut stream).await;
            stream.write_all(&http_response("502 Bad Gateway", "", "")).await.unwrap();
        }
    });
    let target = format!("http://shop.test:{}/", healthy_server.address.port());
    (healthy_server, target)
}

#[tokio::test]
async fn check_is_degraded_when_some_addresses_fail() {
    let (_healthy_server, target) = start_servers().await;
    let resolver =
        FakeResolver::from_entries(&[("shop.test", &[&["127.0.0.1", "127.0.0.3", "127.0.0.2"]])]);
    let context = context_with(ProbeSettings { resolver: Some(resolver), ..loopback_settings() });
    let spec = monitor(&target, json!({ "network": { "each_address": true } }));
    let observation = probe::run(&context, &spec, &check_id()).await;
    assert_outcome(&observation, Outcome::Degraded, Some(Reason::SomeAddresses));
    assert!(
        observation.message.starts_with("2 of 3 IP addresses failed (127.0.0.2, 127.0.0.3): "),
        "{observation:?}"
    );
    assert_eq!(failures(&observation), [("127.0.0.2", "connect_refused"), ("127.0.0.3", "status")]);
}

#[tokio::test]
async fn check_fails_only_when_all_addresses_fail() {
    let (_healthy_server, target) = start_servers().await;
    let with_addresses =
        |addresses| json!({ "network": { "each_address": true, "addresses": addresses } });
    assert_outcome(&check(&target, with_addresses(json!(["127.0.0.1"]))).await, Outcome::Ok, None);
    let observation = check(&target, with_addresses(json!(["127.0.0.3", "127.0.0.2"]))).await;
    assert_failed(&observation, Reason::ConnectRefused);
    assert!(
        observation.message.ends_with("; all 2 IP addresses failed (127.0.0.2, 127.0.0.3)"),
        "{observation:?}"
    );
    let denied_result = check(&target, with_addresses(json!(["127.0.0.1", DENIED_IP]))).await;
    assert_outcome(&denied_result, Outcome::Policy, Some(Reason::PolicyAddress));
}

#[tokio::test]
async fn failed_address_is_recorded_after_successful_fallback() {
    let (_healthy_server, target) = start_servers().await;
    let observation =
        check(&target, json!({ "network": { "addresses": ["127.0.0.2", "127.0.0.1"] } })).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(failures(&observation), [("127.0.0.2", "connect_refused")]);
}

#[tokio::test]
async fn failure_message_names_responding_backend_without_leaking_secrets() {
    let server =
        Server::with_response(http_response("502 Bad", "X-Served-By: web-3 k4Jq81Lm\r\n", ""))
            .await;
    let http = json!({ "node_header": "x-served-BY", "auth": { "bearer": "k4Jq81Lm" } });
    let observation = check(&server.url("/"), json!({ "http": http })).await;
    assert!(observation.message.ends_with("; answered by web-3 ***"), "{observation:?}");
}
