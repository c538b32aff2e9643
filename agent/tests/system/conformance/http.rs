//! Tests the HTTP probe against nginx and Caddy.

use crate::conformance::http_site::{SITE_HOST, Site, check_id};
use crate::conformance::servers::reserved_port;
use crate::support::certificates::TestCa;
use hyperverge_agent::probe;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};
use std::net::SocketAddr;

#[track_caller]
fn assert_outcome(observation: &Observation, outcome: Outcome, reason: Option<Reason>) {
    assert_eq!((observation.outcome, observation.reason), (outcome, reason), "{observation:?}");
}

#[track_caller]
fn assert_failed(observation: &Observation, reason: Reason) {
    assert_outcome(observation, Outcome::Fail, Some(reason));
}

fn http_version(observation: &Observation) -> &str {
    let http = observation.details.as_ref().and_then(|details| details.http.as_ref());
    http.map_or("", |http| &http.version)
}

fn with_version(version: &str) -> Value {
    json!({ "http": { "version": version }, "expect": { "body": "all is well" } })
}

/// Returns the test cases as tuples of scheme, address, configured HTTP version and expected HTTP
/// version.
fn version_cases(
    site: &Site,
    supports_http3: bool,
) -> Vec<(&'static str, SocketAddr, &'static str, &'static str)> {
    let mut cases = vec![
        ("http", site.http_addr, "auto", "1.1"),
        ("http", site.http_addr, "1.1", "1.1"),
        ("https", site.https_addr, "auto", "2"),
        ("https", site.https_addr, "1.1", "1.1"),
        ("https", site.https_addr, "2", "2"),
    ];
    if supports_http3 {
        cases.push(("http", site.http_addr, "2", "2"));
        cases.push(("https", site.https_addr, "3", "3"));
    }
    cases
}

/// Asserts the behaviour that is expected from both nginx and Caddy in every HTTP version.
async fn assert_conformance(site: &Site, supports_http3: bool) {
    for (scheme, address, configured_version, negotiated_version) in
        version_cases(site, supports_http3)
    {
        let spec_with = |overrides: Value| {
            let mut spec = json!({ "http": { "version": configured_version } });
            for (key, value) in overrides.as_object().expect("an object") {
                spec[key] = value.clone();
            }
            spec
        };
        let observation = site.check(scheme, address, "/", with_version(configured_version)).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(
            (http_version(&observation), observation.status),
            (negotiated_version, Some(200)),
            "{observation:?}"
        );
        let phases = observation.phases;
        assert_eq!(phases.tls.is_some(), scheme == "https", "{phases:?}");
        assert_eq!(phases.connect.is_some(), negotiated_version != "3", "{phases:?}");
        assert!(phases.processing.is_some() && phases.transfer.is_some(), "{phases:?}");
        assert_eq!(observation.certificate_expires_s.is_some(), scheme == "https");

        let observation = site.check(scheme, address, "/down", spec_with(json!({}))).await;
        assert_failed(&observation, Reason::Status);
        assert_eq!(
            (observation.status, observation.sample.starts_with(b"down")),
            (Some(503), true),
            "{observation:?}"
        );
        let wrong_body = spec_with(json!({ "expect": { "body": "all is lost" } }));
        assert_failed(&site.check(scheme, address, "/", wrong_body).await, Reason::Body);

        let observation = site.check(scheme, address, "/moved", spec_with(json!({}))).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!((observation.redirects, http_version(&observation)), (1, negotiated_version));

        let observation = site.check(scheme, address, "/gone", spec_with(json!({}))).await;
        // Over HTTP/3, this version of Caddy returns 500 instead of aborting the request.
        let abort_reason =
            if negotiated_version == "3" { Reason::Status } else { Reason::ResetProcessing };
        assert_failed(&observation, abort_reason);
        let observation = site.check(scheme, address, "/broken", spec_with(json!({}))).await;
        assert_failed(&observation, Reason::ResetTransfer);

        let short_timeout = spec_with(json!({ "timeout": "700ms" }));
        let observation = site.check(scheme, address, "/hung", short_timeout.clone()).await;
        assert_failed(&observation, Reason::TimeoutProcessing);
        let observation = site.check(scheme, address, "/half", short_timeout).await;
        assert_failed(&observation, Reason::TimeoutTransfer);
        assert_eq!(observation.sample, b"the first half", "{observation:?}");

        let observation = site.check(scheme, address, "/endless", spec_with(json!({}))).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, 1024 * 1024);

        let head_request = json!({ "http": { "version": configured_version, "method": "HEAD" } });
        let observation = site.check(scheme, address, "/", head_request).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, 0);
    }

    let closed_address = SocketAddr::from(([127, 0, 0, 1], reserved_port()));
    for (scheme, configured_version) in [("http", "auto"), ("http", "2"), ("https", "2")] {
        let observation =
            site.check(scheme, closed_address, "/", with_version(configured_version)).await;
        assert_failed(&observation, Reason::ConnectRefused);
    }
}

#[tokio::test]
async fn nginx_interoperates_over_http1_and_http2() {
    assert_conformance(&Site::nginx().await, false).await;
}

#[tokio::test]
async fn caddy_interoperates_over_all_http_versions() {
    assert_conformance(&Site::caddy().await, true).await;
}

#[tokio::test]
async fn unsupported_http_version_fails_check() {
    let site = Site::nginx().await;
    let observation = site.check("https", site.http1_only_addr, "/", with_version("auto")).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(http_version(&observation), "1.1");
    for (scheme, address) in [("https", site.http1_only_addr), ("http", site.http_addr)] {
        let observation = site.check(scheme, address, "/", with_version("2")).await;
        assert_failed(&observation, Reason::HttpVersion);
    }

    // HTTP/3 times out, because nothing listens on this UDP port.
    let mut http3 = with_version("3");
    http3["timeout"] = json!("500ms");
    assert_failed(&site.check("https", site.https_addr, "/", http3).await, Reason::TimeoutTls);
}

#[tokio::test]
async fn certificates_are_verified_for_all_http_versions() {
    let site = Site::caddy().await;
    for configured_version in ["1.1", "2", "3"] {
        let wrong_name = json!({ "http": { "version": configured_version }, "tls": { "server_name": "other.test" } });
        let observation = site.check("https", site.https_addr, "/", wrong_name).await;
        assert_failed(&observation, Reason::TlsWrongHost);

        let other_ca = TestCa::new();
        let wrong_ca =
            json!({ "http": { "version": configured_version }, "tls": { "ca": other_ca.pem() } });
        let observation = site.check("https", site.https_addr, "/", wrong_ca).await;
        assert_failed(&observation, Reason::TlsUnknownIssuer);

        let observation =
            site.check("https", site.https_addr, "/", with_version(configured_version)).await;
        let tls =
            observation.details.as_ref().and_then(|details| details.tls.as_ref()).expect("facts");
        assert_eq!((tls.version.as_str(), tls.fingerprint.len()), ("1.3", 64), "{tls:?}");
        let no_verify_options = json!({ "http": { "version": configured_version, "verify": false }, "tls": { "server_name": "other.test" } });
        assert_outcome(
            &site.check("https", site.https_addr, "/", no_verify_options).await,
            Outcome::Ok,
            None,
        );
    }
}

#[tokio::test]
async fn client_certificate_grants_access() {
    let site = Site::nginx().await;
    let dir = tempfile::tempdir().expect("a folder");
    site.ca.write_certificate(dir.path(), &["agent.test"]);
    let read = |name: &str| std::fs::read_to_string(dir.path().join(name)).expect(name);
    for configured_version in ["1.1", "2"] {
        let client_cert_options = json!({
            "http": { "version": configured_version }, "expect": { "body": "all is well" },
            "tls": { "certificate": read("cert.pem"), "key": read("key.pem") },
        });
        let observation = site.check("https", site.mtls_addr, "/", client_cert_options).await;
        assert_outcome(&observation, Outcome::Ok, None);

        // Without a client certificate, nginx completes the handshake and then returns HTTP 400.
        let observation =
            site.check("https", site.mtls_addr, "/", with_version(configured_version)).await;
        assert_failed(&observation, Reason::Status);
        assert_eq!(observation.status, Some(400));
    }
}

#[tokio::test]
async fn compressed_body_is_decoded_before_evaluation() {
    let site = Site::nginx().await;
    for (scheme, address) in [("http", site.http_addr), ("https", site.https_addr)] {
        for compression in [true, false] {
            let overrides = json!({
                "http": { "compression": compression },
                "expect": {
                    "body": "over and over again",
                    "headers": if compression { json!({ "content-encoding": "^gzip$" }) } else { json!({}) },
                },
            });
            let observation = site.check(scheme, address, "/text", overrides).await;
            assert_outcome(&observation, Outcome::Ok, None);
            assert_eq!(observation.body_bytes, 33 * 3_000, "{observation:?}");
        }

        let limit = json!({ "http": { "compression": true, "body_limit": 1_000 } });
        let observation = site.check(scheme, address, "/text", limit).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, 1_000);
    }
}

#[tokio::test]
async fn basic_auth_requires_correct_password() {
    let site = Site::nginx().await;
    let basic_auth = |password: &str| {
        let basic = json!({ "username": "mo", "password": password });
        json!({ "http": { "auth": { "basic": basic } } })
    };
    for (scheme, address) in [("http", site.http_addr), ("https", site.https_addr)] {
        assert_outcome(
            &site.check(scheme, address, "/private", basic_auth("secret")).await,
            Outcome::Ok,
            None,
        );
        let observation = site.check(scheme, address, "/private", basic_auth("guess")).await;
        assert_failed(&observation, Reason::Status);
        assert_eq!(observation.status, Some(401));
    }
}

#[tokio::test]
async fn identification_header_is_sent_unless_disabled() {
    let site = Site::nginx().await;
    for (scheme, address) in [("http", site.http_addr), ("https", site.https_addr)] {
        let expected = format!("|site/here/7|{SITE_HOST}");
        let observation =
            site.check(scheme, address, "/agent", json!({ "expect": { "body": expected } })).await;
        assert_outcome(&observation, Outcome::Ok, None);
        let no_identification_options = json!({
            "http": { "identify": false }, "expect": { "body": format!("||{SITE_HOST}") },
        });
        assert_outcome(
            &site.check(scheme, address, "/agent", no_identification_options).await,
            Outcome::Ok,
            None,
        );
    }
}

#[tokio::test]
async fn redirect_from_nginx_to_caddy_is_followed() {
    let caddy = Site::caddy().await;
    let dir = tempfile::tempdir().expect("a folder");
    let nginx_address = SocketAddr::from(([127, 0, 0, 1], reserved_port()));
    let caddy_port = caddy.https_addr.port();
    let server =
        format!("server {{ listen {nginx_address}; return 301 https://127.0.0.1:{caddy_port}/; }}");
    let _nginx = crate::conformance::servers::start_nginx(dir, &server, &[nginx_address]);

    let spec = json!({
        "name": "site", "target": format!("http://{nginx_address}/"), "expect": { "body": "all is well" },
    });
    let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a good monitor");
    let observation = probe::run(&caddy.context(), &spec, &check_id()).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!((observation.redirects, http_version(&observation)), (1, "2"), "{observation:?}");
}
