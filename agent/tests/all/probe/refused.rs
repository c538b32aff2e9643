//! Tests that denied hosts are unreachable in any notation, whether used as a target, redirect
//! location, fixed address or proxy.

use crate::support::denied::{DENIED_IP, DENIED_MAPPED_IP, DeniedListener};
use crate::support::serving::{
    FakeResolver, Server, assert_outcome, check, check_id, context_with, loopback_settings,
    monitor, redirect, test_context,
};
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

/// Notations of [`DENIED_IP`] and a port, written as they would appear after `http://`.
const DENIED_AUTHORITIES: &[&str] = &[
    "127.128.0.1:PORT",
    "127.128.1:PORT",
    "[::ffff:127.128.0.1]:PORT",
    "[::ffff:7f80:1]:PORT",
    "[::ffff:7f80:1%25lo]:PORT",
    "2139095041:PORT",
    "0x7f800001:PORT",
    "0177.0200.0.01:PORT",
    "shop.test:pass@127.128.0.1:PORT",
    "127.128.0.1:PORT#.shop.test",
    "127.128.0.1:PORT?.shop.test",
    "127.128.0.1:PORT/latest/meta-data/#",
    "１２７.１２８.０.１:PORT",
    "127。128。0。1:PORT",
    "127.128.0.1%00.shop.test:PORT",
    "/127.128.0.1:PORT",
];

/// Loopback hosts, which the test context allows but the default policy denies.
const LOOPBACK_HOSTS: &[&str] = &[
    "127.0.0.1",
    "127.1",
    "0177.0.0.1",
    "0x7f000001",
    "localhost.",
    "api.localhost",
    "[::1]",
    "[0:0:0:0:0:0:0:1]",
    "[::ffff:127.0.0.1]",
];

const INVALID_URLS: &[&str] = &[
    "//host",
    "http:///x",
    "file:///etc/passwd",
    "gopher://h:70/_x",
    "ftp://h/",
    "javascript:alert(1)",
    "data:text/html,x",
    "http://h/%00",
    "http://h\\@127.128.0.1/",
    "http://a b/",
    "http://h:99999/",
];

fn denied_authorities(listener: &DeniedListener) -> impl Iterator<Item = String> {
    let port = listener.address.port().to_string();
    DENIED_AUTHORITIES.iter().map(move |authority| authority.replace("PORT", &port))
}

/// Deserialises a monitor without validating it.
fn unvalidated_spec(spec: &Value) -> MonitorSpec {
    serde_json::from_value(spec.clone()).expect("a monitor's shape")
}

/// Asserts that the check was blocked by policy or validation before making any connection.
#[track_caller]
fn assert_blocked(observation: &Observation, case: &str) {
    let is_blocked = matches!(
        (observation.outcome, observation.reason),
        (Outcome::Policy, Some(Reason::PolicyAddress))
            | (Outcome::Unsupported, Some(Reason::UnsupportedSpec))
    );
    assert!(is_blocked && observation.address.is_none(), "{case}: {observation:?}");
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn denied_hosts_are_blocked_as_targets() {
    let listener = DeniedListener::bind(DENIED_IP);
    // This listener is both the proxy and the target of `LOOPBACK_HOSTS`.
    let local_listener = DeniedListener::bind("127.0.0.1");
    let port = local_listener.address.port();
    let proxy = format!("http://{}", local_listener.address);

    let context = test_context();
    let strict_context = context_with(ProbeSettings {
        egress: Default::default(),
        resolver: Some(FakeResolver::from_entries(&[])),
        ..loopback_settings()
    });
    let targets = denied_authorities(&listener).map(|host| (&context, format!("http://{host}/")));
    let loopback =
        LOOPBACK_HOSTS.iter().map(|host| (&strict_context, format!("http://{host}:{port}/")));
    let invalid_urls = INVALID_URLS.iter().map(|text| (&context, (*text).to_owned()));

    for (context, target) in targets.chain(loopback).chain(invalid_urls) {
        for http in [json!({}), json!({ "version": "3" }), json!({ "proxy": proxy })] {
            let spec = unvalidated_spec(&json!({ "name": "shop", "target": target, "http": http }));
            assert_blocked(&probe::run(context, &spec, &check_id()).await, &target);
            let https_spec = unvalidated_spec(&json!({
                "name": "shop", "target": target.replacen("http:", "https:", 1), "http": http,
            }));
            assert_blocked(&probe::run(context, &https_spec, &check_id()).await, &target);
        }
    }
    listener.assert_not_contacted();
    local_listener.assert_not_contacted();
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn denied_hosts_are_blocked_as_redirect_targets() {
    let listener = DeniedListener::bind(DENIED_IP);
    let hosts = denied_authorities(&listener).map(|host| format!("http://{host}/"));
    let scheme_relative_urls = denied_authorities(&listener).map(|host| format!("//{host}/"));
    // Skip URLs that are acceptable as locations: `//host` is valid, and `http:///x` and
    // backslashes are normalised as in browsers. The resulting host is then checked as usual.
    let is_normalised =
        |text: &str| ["//host", "///x", "\\"].iter().any(|part| text.contains(part));
    let invalid_urls = INVALID_URLS.iter().filter(|text| !is_normalised(text));
    let invalid_urls = invalid_urls.map(|text| (*text).to_owned());

    for location in hosts.chain(scheme_relative_urls).chain(invalid_urls) {
        let request_count = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&request_count);
        let redirect_url = location.clone();
        let server = Server::with_handler(move |_| {
            count.fetch_add(1, SeqCst);
            redirect(302, &redirect_url)
        })
        .await;

        let observation = check(&server.url("/"), json!({})).await;
        let is_blocked = matches!(
            (observation.outcome, observation.reason),
            (Outcome::Policy, Some(Reason::PolicyAddress))
                | (Outcome::Fail, Some(Reason::RedirectInvalid))
        );
        assert!(is_blocked, "{location}: {observation:?}");
        assert_eq!(
            (observation.redirects, observation.address),
            (0, Some(server.address)),
            "{location}"
        );
        assert_eq!(request_count.load(SeqCst), 1, "{location}");
    }
    listener.assert_not_contacted();
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn denied_hosts_cannot_be_used_as_address_override_or_proxy() {
    let context = test_context();
    let listener = DeniedListener::bind(DENIED_IP);
    let target = format!("http://far.test:{}/", listener.address.port());
    for address in [DENIED_IP, DENIED_MAPPED_IP] {
        let spec = unvalidated_spec(&json!({
            "name": "shop", "target": target, "network": { "addresses": [address] },
        }));
        assert_blocked(&probe::run(&context, &spec, &check_id()).await, address);
    }

    for host in denied_authorities(&listener) {
        for scheme in ["http", "https", "socks5"] {
            let spec = unvalidated_spec(&json!({
                "name": "shop", "target": "http://far.test/",
                "http": { "proxy": format!("{scheme}://{host}") },
            }));
            let case = format!("{scheme} {host}");
            assert_blocked(&probe::run(&context, &spec, &check_id()).await, &case);
        }
    }
    listener.assert_not_contacted();
}

#[tokio::test]
async fn dns_rebinding_during_redirect_is_blocked() {
    let server = Server::with_handler(|_| redirect(302, "/again")).await;
    let resolver = FakeResolver::from_entries(&[("rebind.test", &[&["127.0.0.1"], &[DENIED_IP]])]);
    let context = context_with(ProbeSettings { resolver: Some(resolver), ..loopback_settings() });
    let target = format!("http://rebind.test:{}/", server.address.port());
    let observation = probe::run(&context, &monitor(&target, json!({})), &check_id()).await;
    assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
    assert_eq!((observation.redirects, observation.status), (1, Some(302)));
}
