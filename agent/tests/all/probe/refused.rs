//! Tests that denied hosts are unreachable in any notation, whether used as a target, redirect
//! location, fixed address or proxy.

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

/// Denied hosts, written as they would appear after `http://`.
const DENIED_HOSTS: &[&str] = &[
    "[::ffff:169.254.169.254]",
    "[::ffff:a9fe:a9fe]",
    "[64:ff9b::a9fe:a9fe]",
    "[2002:a9fe:a9fe::]",
    "[2001:0:a9fe:a9fe::1]",
    "[2001:0:5ef5:79fd::5601:5601]",
    "2852039166",
    "0xa9fea9fe",
    "0251.0376.0251.0376",
    "0",
    "[::]",
    "[fe80::1%25eth0]",
    "[febf::1]",
    "[fec0::1]",
    "10.0.0.1",
    "172.16.0.1",
    "172.31.255.255",
    "192.168.1.1",
    "100.64.0.1",
    "100.127.255.255",
    "169.254.0.1",
    "192.0.0.192",
    "192.0.2.1",
    "198.18.0.1",
    "203.0.113.1",
    "224.0.0.1",
    "240.0.0.1",
    "255.255.255.255",
    "168.63.129.16",
    "100.100.100.200",
    "[fd00:ec2::254]",
    "[fc00::1]",
    "[ff02::1]",
    "[2001:db8::1]",
    "metadata.google.internal",
    "example.com:pass@169.254.169.254",
    "169.254.169.254#.office.com",
    "169.254.169.254?.office.com",
    "169.254.169.254/latest/meta-data/#",
    "１６９.２５４.１６９.２５４",
    "169。254。169。254",
    "169.254.169.254%00.example.com",
    "/10.0.0.1",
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
    "http://h\\@10.0.0.1/",
    "http://a b/",
    "http://h:99999/",
];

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

#[tokio::test]
async fn denied_hosts_are_blocked_as_targets() {
    let context = test_context();
    let strict_context =
        context_with(ProbeSettings { egress: Default::default(), ..loopback_settings() });
    let targets = DENIED_HOSTS.iter().map(|host| (&context, format!("http://{host}/")));
    let loopback = LOOPBACK_HOSTS.iter().map(|host| (&strict_context, format!("http://{host}/")));
    let invalid_urls = INVALID_URLS.iter().map(|text| (&context, (*text).to_owned()));

    for (context, target) in targets.chain(loopback).chain(invalid_urls) {
        for http in [json!({}), json!({ "version": "3" }), json!({ "proxy": "http://127.0.0.1:9" })]
        {
            let spec = unvalidated_spec(&json!({ "name": "shop", "target": target, "http": http }));
            assert_blocked(&probe::run(context, &spec, &check_id()).await, &target);
            let https_spec = unvalidated_spec(&json!({
                "name": "shop", "target": target.replacen("http:", "https:", 1), "http": http,
            }));
            assert_blocked(&probe::run(context, &https_spec, &check_id()).await, &target);
        }
    }
}

#[tokio::test]
async fn denied_hosts_are_blocked_as_redirect_targets() {
    let hosts = DENIED_HOSTS.iter().map(|host| format!("http://{host}/"));
    let scheme_relative_urls = DENIED_HOSTS.iter().map(|host| format!("//{host}/"));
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
}

#[tokio::test]
async fn denied_hosts_cannot_be_used_as_address_override_or_proxy() {
    let context = test_context();
    for host in DENIED_HOSTS {
        let address = host.trim_matches(['[', ']']);
        if address.parse::<std::net::IpAddr>().is_ok() {
            let spec = unvalidated_spec(&json!({
                "name": "shop", "target": "http://far.test/", "network": { "addresses": [address] },
            }));
            assert_blocked(&probe::run(&context, &spec, &check_id()).await, host);
        }
        for scheme in ["http", "https", "socks5"] {
            let spec = unvalidated_spec(&json!({
                "name": "shop", "target": "http://far.test/",
                "http": { "proxy": format!("{scheme}://{host}:3128") },
            }));
            let case = format!("{scheme} {host}");
            assert_blocked(&probe::run(&context, &spec, &check_id()).await, &case);
        }
    }
}

#[tokio::test]
async fn dns_rebinding_during_redirect_is_blocked() {
    let server = Server::with_handler(|_| redirect(302, "/again")).await;
    let resolver = FakeResolver::from_entries(&[("rebind.test", &[&["127.0.0.1"], &["10.0.0.1"]])]);
    let context = context_with(ProbeSettings { resolver: Some(resolver), ..loopback_settings() });
    let target = format!("http://rebind.test:{}/", server.address.port());
    let observation = probe::run(&context, &monitor(&target, json!({})), &check_id()).await;
    assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
    assert_eq!((observation.redirects, observation.status), (1, Some(302)));
}
