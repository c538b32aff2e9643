//! Tests for address family selection and fixed addresses.

use crate::support::denied::{DENIED_IP, DENIED_MAPPED_IP, DeniedListener};
use crate::support::serving::{
    FakeResolver, Server, assert_failed, assert_outcome, check, check_id, context_with,
    egress_policy, loopback_settings, monitor, ok_response, redirect,
};
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};

async fn check_with_dns(
    names: &[(&str, &[&[&str]])],
    target: &str,
    overrides: Value,
) -> Observation {
    let context = context_with(ProbeSettings {
        resolver: Some(FakeResolver::from_entries(names)),
        ..loopback_settings()
    });
    probe::run(&context, &monitor(target, overrides), &check_id()).await
}

#[tokio::test]
async fn only_configured_address_family_is_used() {
    let server = Server::with_response(ok_response("")).await;
    let target = format!("http://dual.test:{}/", server.address.port());
    let names: &[(&str, &[&[&str]])] = &[("dual.test", &[&["::1", "127.0.0.1"]])];
    let observation =
        check_with_dns(names, &target, json!({ "network": { "family": "ipv4" } })).await;
    assert_outcome(&observation, Outcome::Ok, None);

    // Nothing listens on `::1`, and the check must not fall back to IPv4.
    let observation =
        check_with_dns(names, &target, json!({ "network": { "family": "ipv6" } })).await;
    assert_ne!(observation.outcome, Outcome::Ok, "{observation:?}");
    assert!(observation.address.is_none_or(|address| address.is_ipv6()), "{observation:?}");

    let names: &[(&str, &[&[&str]])] = &[("dual.test", &[&["127.0.0.1"]])];
    let observation =
        check_with_dns(names, &target, json!({ "network": { "family": "ipv6" } })).await;
    assert_failed(&observation, Reason::DnsNoAddress);
    assert_eq!(observation.message, "dual.test has no IPv6 address");
}

#[tokio::test]
async fn address_family_filter_does_not_bypass_egress_policy() {
    let server = Server::with_response(ok_response("")).await;
    let target = format!("http://mixed.test:{}/", server.address.port());
    let context = context_with(ProbeSettings {
        egress: egress_policy(&["127.0.0.1"]),
        resolver: Some(FakeResolver::from_entries(&[("mixed.test", &[&["127.0.0.1", "::1"]])])),
        ..loopback_settings()
    });
    let spec = monitor(&target, json!({ "network": { "family": "ipv4" } }));
    let observation = probe::run(&context, &spec, &check_id()).await;
    assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn fixed_addresses_replace_dns_lookup() {
    let server = Server::with_response(ok_response("")).await;
    let target = format!("http://nowhere.test:{}/", server.address.port());
    let with_address = |address: &str| json!({ "network": { "addresses": [address] } });
    let observation = check(&target, with_address("127.0.0.1")).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!((observation.address, observation.phases.resolve), (Some(server.address), None));

    let listener = DeniedListener::bind(DENIED_IP);
    let target = format!("http://nowhere.test:{}/", listener.address.port());
    for denied_address in [DENIED_IP, DENIED_MAPPED_IP] {
        let observation = check(&target, with_address(denied_address)).await;
        assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
        assert!(
            observation.message.contains(" is not a public address"),
            "{}",
            observation.message
        );
    }
    listener.assert_not_contacted();
}

#[tokio::test]
async fn fixed_addresses_apply_only_to_target_host() {
    let other_server = Server::with_response(ok_response("there")).await;
    let other_url = format!("http://away.test:{}/", other_server.address.port());
    let server = Server::with_handler(move |request| match request.split(' ').nth(1) {
        Some("/") => redirect(302, "/again"),
        _ => redirect(302, &other_url),
    })
    .await;

    let target = format!("http://nowhere.test:{}/", server.address.port());
    let names: &[(&str, &[&[&str]])] = &[("away.test", &[&["127.0.0.1"]])];
    let overrides =
        json!({ "network": { "addresses": ["127.0.0.1"] }, "expect": { "body": "there" } });
    let observation = check_with_dns(names, &target, overrides.clone()).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.redirects, 2);
    assert_failed(&check_with_dns(&[], &target, overrides).await, Reason::DnsNxdomain);
}
