//! Tests that probes can't reach addresses denied by the egress policy.

use crate::support::denied::{DENIED_IP, DENIED_MAPPED_IP};
use crate::support::serving::{
    FakeResolver, Server, assert_failed, assert_outcome, check, check_id, context_with,
    egress_policy, loopback_settings, monitor, ok_response,
};
use hyperverge_agent::probe::{self, ProbeContext, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::json;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

async fn check_with_context(context: &ProbeContext, target: &str) -> Observation {
    probe::run(context, &monitor(target, json!({})), &check_id()).await
}

fn assert_denied(observation: &Observation) {
    assert_outcome(observation, Outcome::Policy, Some(Reason::PolicyAddress));
    assert!(
        observation.address.is_none() && observation.phases.connect.is_none(),
        "{observation:?}"
    );
}

/// Starts a server that counts its connections.
async fn counting_server() -> (Server, Arc<AtomicUsize>) {
    let count = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&count);
    let server = Server::with_handler(move |_| {
        counter.fetch_add(1, SeqCst);
        ok_response("")
    })
    .await;
    (server, count)
}

#[tokio::test]
async fn private_addresses_are_denied_unless_allowlisted() {
    let (server, connections) = counting_server().await;
    let port = server.address.port();
    let strict_context =
        context_with(ProbeSettings { egress: egress_policy(&[]), ..loopback_settings() });
    for host in
        ["127.0.0.1", "127.1", "2130706433", "[::ffff:127.0.0.1]", "localhost", "a.localhost."]
    {
        assert_denied(
            &check_with_context(&strict_context, &format!("http://{host}:{port}/")).await,
        );
    }
    assert_eq!(connections.load(SeqCst), 0);

    for host in ["127.0.0.1", "127.1", "[::ffff:127.0.0.1]", "localhost", "a.localhost."] {
        let observation = check(&format!("http://{host}:{port}/"), json!({})).await;
        assert_outcome(&observation, Outcome::Ok, None);
    }
}

#[tokio::test]
async fn name_with_any_denied_address_is_rejected() {
    let (server, connections) = counting_server().await;
    let resolver = FakeResolver::from_entries(&[
        ("good.test", &[&["127.0.0.1"]]),
        ("mixed.test", &[&["127.0.0.1", DENIED_IP]]),
        ("denied.test", &[&[DENIED_IP]]),
        ("mapped.test", &[&[DENIED_MAPPED_IP]]),
    ]);
    let context = context_with(ProbeSettings { resolver: Some(resolver), ..loopback_settings() });
    let target = |name: &str| format!("http://{name}.test:{}/", server.address.port());

    for name in ["mixed", "denied", "mapped"] {
        let observation = check_with_context(&context, &target(name)).await;
        assert_denied(&observation);
        // The message must not reveal the resolved address to the monitor's author.
        let message = format!(
            "{name}.test resolves to an IP address that is blocked by the agent's [egress] policy"
        );
        assert_eq!((observation.message, observation.address), (message, None));
    }
    assert_eq!(connections.load(SeqCst), 0);

    let observation = check_with_context(&context, &target("good")).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(observation.phases.resolve.is_some());
    assert_failed(&check_with_context(&context, &target("none")).await, Reason::DnsNxdomain);
}

#[tokio::test]
async fn dns_rebinding_is_caught_on_next_check() {
    let (server, connections) = counting_server().await;
    let resolver = FakeResolver::from_entries(&[("rebind.test", &[&["127.0.0.1"], &[DENIED_IP]])]);
    let context = context_with(ProbeSettings { resolver: Some(resolver), ..loopback_settings() });
    let target = format!("http://rebind.test:{}/", server.address.port());
    assert_outcome(&check_with_context(&context, &target).await, Outcome::Ok, None);
    assert_denied(&check_with_context(&context, &target).await);
    assert_eq!(connections.load(SeqCst), 1);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn refused_connection_falls_back_to_next_address() {
    let (server, _) = counting_server().await;
    // Only 127.0.0.1 has a listener on this port.
    let resolver =
        FakeResolver::from_entries(&[("dual.test", &[&["127.0.0.9", "127.0.0.1", "::1"]])]);
    let context = context_with(ProbeSettings { resolver: Some(resolver), ..loopback_settings() });
    let observation =
        check_with_context(&context, &format!("http://dual.test:{}/", server.address.port())).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.address, Some(server.address));
}
