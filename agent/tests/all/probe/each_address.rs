//! Tests that results identify which of a target's servers failed.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::serving::{
    Names, Server, answer, check, check_id, context_with, ended, failed, loopback, monitor, ok,
    read_request,
};
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::json;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

/// Returns each failed address with its failure reason.
fn failures(seen: &Observation) -> Vec<(&str, &str)> {
    let all = seen.details.iter().flat_map(|details| &details.failed_addresses);
    all.map(|one| (one.address.as_str(), one.reason.as_str())).collect()
}

/// Starts servers such that 127.0.0.1 is healthy, 127.0.0.2 refuses connections and 127.0.0.3
/// returns 502.
async fn servers() -> (Server, String) {
    let healthy = Server::saying(ok("")).await;
    let broken = TcpListener::bind(("127.0.0.3", healthy.address.port())).await.unwrap();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = broken.accept().await {
            read_request(&mut stream).await;
            stream.write_all(&answer("502 Bad Gateway", "", "")).await.unwrap();
        }
    });
    let target = format!("http://shop.test:{}/", healthy.address.port());
    (healthy, target)
}

#[tokio::test]
async fn some_failing_addresses_of_a_name_are_degraded() {
    let (_healthy, target) = servers().await;
    let names = Names::of(&[("shop.test", &[&["127.0.0.1", "127.0.0.3", "127.0.0.2"]])]);
    let context = context_with(ProbeSettings { resolver: Some(names), ..loopback() });
    let spec = monitor(&target, json!({ "network": { "each_address": true } }));
    let seen = probe::run(&context, &spec, &check_id()).await;
    ended(&seen, Outcome::Degraded, Some(Reason::SomeAddresses));
    assert!(seen.message.starts_with("2 of 3 addresses fail (127.0.0.2, 127.0.0.3): "), "{seen:?}");
    assert_eq!(failures(&seen), [("127.0.0.2", "connect_refused"), ("127.0.0.3", "status")]);
}

#[tokio::test]
async fn check_fails_only_if_all_addresses_do() {
    let (_healthy, target) = servers().await;
    let each = |addresses| json!({ "network": { "each_address": true, "addresses": addresses } });
    ended(&check(&target, each(json!(["127.0.0.1"]))).await, Outcome::Ok, None);
    let seen = check(&target, each(json!(["127.0.0.3", "127.0.0.2"]))).await;
    failed(&seen, Reason::ConnectRefused);
    assert!(seen.message.ends_with("; all 2 addresses fail (127.0.0.2, 127.0.0.3)"), "{seen:?}");
    let refused = check(&target, each(json!(["127.0.0.1", "10.0.0.1"]))).await;
    ended(&refused, Outcome::Policy, Some(Reason::PolicyAddress));
}

#[tokio::test]
async fn result_has_the_address_that_failed_before_one_answered() {
    let (_healthy, target) = servers().await;
    let seen =
        check(&target, json!({ "network": { "addresses": ["127.0.0.2", "127.0.0.1"] } })).await;
    ended(&seen, Outcome::Ok, None);
    assert_eq!(failures(&seen), [("127.0.0.2", "connect_refused")]);
}

#[tokio::test]
async fn failure_names_the_server_and_hides_secrets_in_its_name() {
    let server = Server::saying(answer("502 Bad", "X-Served-By: web-3 k4Jq81Lm\r\n", "")).await;
    let http = json!({ "node_header": "x-served-BY", "auth": { "bearer": "k4Jq81Lm" } });
    let seen = check(&server.url("/"), json!({ "http": http })).await;
    assert!(seen.message.ends_with("; answered by web-3 ***"), "{seen:?}");
}
