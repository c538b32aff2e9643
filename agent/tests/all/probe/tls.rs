//! Tests for certificate verification and TLS handshake failures.

use crate::support::certificates::{TestCa, acceptor, leaf_params, self_signed_acceptor};
use crate::support::serving::{
    FakeResolver, Server, assert_failed, assert_outcome, check_id, context_with, http_response,
    loopback_settings, monitor, ok_response, redirect, roots_with_pem,
};
use hyperverge_agent::probe::{self, ProbeContext, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// Accepts a TLS connection, panicking if the handshake fails.
pub(crate) async fn accept_tls(acceptor: &TlsAcceptor, stream: TcpStream) -> TlsStream<TcpStream> {
    acceptor.accept(stream).await.expect("a handshake")
}

/// Starts an HTTPS server that sends `response` for every request.
pub(crate) async fn https_server(acceptor: TlsAcceptor, response: Vec<u8>) -> Server {
    Server::spawn(move |stream| {
        let acceptor = acceptor.clone();
        let response = response.clone();
        async move {
            let Ok(mut stream) = acceptor.accept(stream).await else { return };
            let mut request = [0; 4096];
            if stream.read(&mut request).await.is_ok() {
                drop(stream.write_all(&response).await);
                drop(stream.shutdown().await);
            }
        }
    })
    .await
}

/// Returns a context that trusts `ca` and resolves `good.test` to loopback.
pub(crate) fn context_with_ca(ca: &TestCa) -> ProbeContext {
    context_with(ProbeSettings {
        roots: roots_with_pem(ca.pem().as_bytes()),
        resolver: Some(FakeResolver::from_entries(&[("good.test", &[&["127.0.0.1"]])])),
        ..loopback_settings()
    })
}

pub(crate) async fn check_https(
    context: &ProbeContext,
    server: &Server,
    overrides: Value,
) -> Observation {
    let target = format!("https://good.test:{}/", server.address.port());
    probe::run(context, &monitor(&target, overrides), &check_id()).await
}

/// Returns the Unix timestamp, in seconds, of 1 January of `year`.
pub(crate) fn start_of_year(year: i64) -> i64 {
    // Count the days since 1970, adding one for each leap year.
    let leap_years = |y: i64| y / 4 - y / 100 + y / 400;
    (365 * (year - 1970) + leap_years(year - 1) - leap_years(1969)) * 24 * 3600
}

#[tokio::test]
async fn valid_certificate_succeeds_and_reports_details() {
    let ca = TestCa::new();
    let mut leaf = leaf_params(&["good.test", "127.0.0.1"]);
    leaf.not_after = rcgen::date_time_ymd(2090, 1, 1);
    let server = https_server(ca.acceptor_with_params(leaf), ok_response("safe")).await;
    let context = context_with_ca(&ca);

    let observation = check_https(&context, &server, json!({ "expect": { "body": "safe" } })).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.certificate_expires_s, Some(start_of_year(2090)));
    assert!(observation.phases.tls.is_some());

    let facts = observation.details.expect("details").tls.expect("facts");
    assert_eq!((facts.version.as_str(), facts.cipher.as_str()), ("1.3", "TLS_AES_128_GCM_SHA256"));
    assert_eq!((facts.subject.as_str(), facts.issuer.as_str()), ("Test Leaf", "Test Authority"));
    assert_eq!(
        (facts.leaf_expires_s, facts.chain_expires_s),
        (start_of_year(2090), start_of_year(2090))
    );
    assert_eq!(facts.fingerprint.len(), 64);

    let target = format!("https://{}/", server.address);
    let observation = probe::run(&context, &monitor(&target, json!({})), &check_id()).await;
    assert_outcome(&observation, Outcome::Ok, None);
}

#[tokio::test]
async fn invalid_certificates_report_specific_reasons() {
    let ca = TestCa::new();
    let other_ca = TestCa::with_name("Stranger");
    let same_name_ca = TestCa::new();
    let mut expired_params = leaf_params(&["good.test"]);
    expired_params.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let mut not_yet_valid_params = leaf_params(&["good.test"]);
    not_yet_valid_params.not_before = rcgen::date_time_ymd(2095, 1, 1);
    let cases = [
        (ca.acceptor_with_params(expired_params), Reason::TlsExpired, Some(start_of_year(2020))),
        (ca.acceptor_with_params(not_yet_valid_params), Reason::TlsNotYetValid, None),
        (ca.acceptor(&["other.test"]), Reason::TlsWrongHost, None),
        (ca.acceptor(&["*.good.test"]), Reason::TlsWrongHost, None),
        (other_ca.acceptor(&["good.test"]), Reason::TlsIncompleteChain, None),
        (same_name_ca.acceptor(&["good.test"]), Reason::TlsUnknownIssuer, None),
        (self_signed_acceptor(leaf_params(&["good.test"]), false).0, Reason::TlsSelfSigned, None),
        (self_signed_acceptor(leaf_params(&["good.test"]), true).0, Reason::TlsSelfSigned, None),
    ];

    let context = context_with_ca(&ca);
    for (acceptor, reason, expected_expiry) in cases {
        let server = https_server(acceptor, ok_response("")).await;
        let observation = check_https(&context, &server, json!({})).await;
        assert_failed(&observation, reason);
        assert!(
            observation.message.starts_with("the certificate for good.test:"),
            "{}",
            observation.message
        );
        assert!(observation.certificate_expires_s.is_some(), "{observation:?}");
        let facts =
            observation.details.as_ref().and_then(|details| details.tls.as_ref()).expect("facts");
        assert_eq!(
            (facts.subject.as_str(), facts.version.as_str()),
            ("Test Leaf", ""),
            "{facts:?}"
        );
        assert!(
            expected_expiry.is_none() || observation.certificate_expires_s == expected_expiry,
            "{observation:?}"
        );
        assert!(observation.phases.tls.is_some() && observation.phases.processing.is_none());
        assert_eq!(observation.address, Some(server.address));

        // With verification disabled, the check succeeds and still records the expiry.
        let observation =
            check_https(&context, &server, json!({ "http": { "verify": false } })).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert!(observation.certificate_expires_s.is_some());
    }
}

#[tokio::test]
async fn expiring_certificate_fails_or_degrades_check_per_threshold() {
    let ca = TestCa::new();
    let mut leaf = leaf_params(&["good.test"]);
    leaf.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let server = https_server(ca.acceptor_with_params(leaf), ok_response("")).await;
    let context = context_with_ca(&ca);
    let no_verify_options = json!({ "verify": false });
    let fail_threshold = json!({ "http": no_verify_options, "expect": { "certificate_days": 7 } });
    assert_failed(&check_https(&context, &server, fail_threshold).await, Reason::CertificateDays);
    let warn_threshold = json!({ "http": no_verify_options, "warn": { "certificate_days": 30 } });
    let observation = check_https(&context, &server, warn_threshold).await;
    assert_outcome(&observation, Outcome::Degraded, Some(Reason::CertificateDays));

    let mut leaf = leaf_params(&["good.test"]);
    leaf.not_after = rcgen::date_time_ymd(2090, 1, 1);
    let server = https_server(ca.acceptor_with_params(leaf), ok_response("")).await;
    let both_thresholds =
        json!({ "expect": { "certificate_days": 7 }, "warn": { "certificate_days": 30 } });
    assert_outcome(&check_https(&context, &server, both_thresholds).await, Outcome::Ok, None);
}

/// Returns the clock offset that sets the current time to 1 January of `year`.
pub(crate) fn clock_offset_for_year(year: i64) -> i64 {
    start_of_year(year) * 1_000_000 - hyperverge_agent::clock::boot_us()
}

#[tokio::test]
async fn certificate_validity_uses_control_plane_time() {
    let ca = TestCa::new();
    let mut leaf = leaf_params(&["good.test"]);
    leaf.not_before = rcgen::date_time_ymd(2080, 1, 1);
    leaf.not_after = rcgen::date_time_ymd(2090, 1, 1);
    let server = https_server(ca.acceptor_with_params(leaf), ok_response("")).await;
    let context = context_with_ca(&ca);

    // A monitor that is set up before the agent learns the control plane's time must still use that
    // time later.
    let target = format!("https://good.test:{}/", server.address.port());
    let overrides = json!({ "expect": { "certificate_days": 400 } });
    let prepared_monitor = probe::PreparedMonitor::new(&context, &monitor(&target, overrides));
    assert_failed(&prepared_monitor.run(&context, &check_id()).await, Reason::TlsNotYetValid);

    context.set_clock_offset(clock_offset_for_year(2085));
    assert_outcome(&prepared_monitor.run(&context, &check_id()).await, Outcome::Ok, None);
    context.set_clock_offset(clock_offset_for_year(2089));
    assert_failed(&prepared_monitor.run(&context, &check_id()).await, Reason::CertificateDays);
    context.set_clock_offset(clock_offset_for_year(2091));
    assert_failed(&prepared_monitor.run(&context, &check_id()).await, Reason::TlsExpired);
}

#[tokio::test]
async fn tls_alerts_and_non_tls_responses_report_specific_reasons() {
    let ca = TestCa::new();
    let context = context_with_ca(&ca);
    let alert = |code: u8| vec![0x15, 3, 3, 0, 2, 2, code];
    for (bytes, reason) in [
        (http_response("400 Bad Request", "", ""), Reason::TlsHandshake),
        (Vec::new(), Reason::TlsReset),
        (vec![0; 64], Reason::TlsHandshake),
        (alert(10), Reason::TlsHandshake),
        (alert(40), Reason::TlsWeak),
        (alert(70), Reason::TlsWeak),
        (alert(71), Reason::TlsWeak),
        (alert(112), Reason::TlsWrongHost),
        (alert(116), Reason::TlsClientCertificate),
        (alert(120), Reason::HttpVersion),
    ] {
        let server = Server::spawn(move |mut stream| {
            let bytes = bytes.clone();
            async move {
                let mut hello = [0; 4096];
                if stream.read(&mut hello).await.is_ok() {
                    drop(stream.write_all(&bytes).await);
                    drop(stream.shutdown().await);
                    // Read until the client disconnects, because closing with unread data would
                    // send a reset.
                    while stream.read(&mut hello).await.is_ok_and(|n| n > 0) {}
                }
            }
        })
        .await;
        assert_failed(&check_https(&context, &server, json!({})).await, reason);
    }
}

#[tokio::test]
async fn downgrade_is_followed_unless_it_would_expose_a_secret() {
    let http_server = Server::with_handler(|request| {
        if request.contains("hunter2") { redirect(500, "/") } else { ok_response("") }
    })
    .await;
    let ca = TestCa::new();
    let bearer = json!({ "http": { "auth": { "bearer": "hunter2" } } });
    let post = json!({ "http": { "method": "POST", "body": "hunter2" } });
    for (status, path, overrides, is_followed) in [
        ("302 Found", "/", &bearer, true),
        ("302 Found", "/", &post, true),
        ("307 Temporary Redirect", "/", &post, false),
        ("302 Found", "/?key=home", &bearer, true),
        ("302 Found", "/?token=x7Kq92mZ", &bearer, false),
    ] {
        // Cookies ignore the port and scheme, so this one matches the HTTP server.
        let headers = format!("Location: {}\r\nSet-Cookie: a=hunter2\r\n", http_server.url(path));
        let server =
            https_server(ca.acceptor(&["127.0.0.1"]), http_response(status, &headers, "")).await;
        let spec = monitor(&format!("https://{}/", server.address), overrides.clone());
        let observation = probe::run(&context_with_ca(&ca), &spec, &check_id()).await;
        if is_followed {
            assert_eq!(observation.outcome, Outcome::Ok, "{observation:?}");
            assert_eq!(observation.message, "followed a redirect from https to http");
        } else {
            assert_failed(&observation, Reason::RedirectDowngrade);
        }
    }
}

#[tokio::test]
async fn credentials_return_after_a_detour_through_plain_http_on_the_same_host() {
    let detour = Server::with_handler(|request| {
        let port = request.split(['/', ' ']).nth(2).expect("a path");
        let status = if request.contains("hunter2") { 500 } else { 301 };
        redirect(status, &format!("https://127.0.0.1:{port}/app/"))
    })
    .await;
    let ca = TestCa::new();
    let (acceptor, detour_url) = (ca.acceptor(&["127.0.0.1"]), detour.url("/"));
    let server = Server::spawn(move |stream| {
        let port = stream.local_addr().expect("an address").port();
        let (acceptor, location) = (acceptor.clone(), format!("{detour_url}{port}"));
        async move {
            let mut stream = accept_tls(&acceptor, stream).await;
            let mut request = [0; 4096];
            let length = stream.read(&mut request).await.expect("a request");
            let request = String::from_utf8_lossy(&request[..length]);
            let response = if !request.contains(" /app/ ") {
                redirect(301, &location)
            } else if request.contains("hunter2") {
                ok_response("")
            } else {
                http_response("401 Unauthorized", "", "")
            };
            drop(stream.write_all(&response).await);
            drop(stream.shutdown().await);
        }
    })
    .await;

    for (method, status) in [("GET", 200), ("DELETE", 401)] {
        let http = json!({ "http": { "method": method, "auth": { "bearer": "hunter2" } } });
        let spec = monitor(&format!("https://{}/app", server.address), http);
        let observation = probe::run(&context_with_ca(&ca), &spec, &check_id()).await;
        assert_eq!(observation.status, Some(status), "{observation:?}");
    }
}

#[tokio::test]
async fn domain_check_does_not_report_the_certificate_of_the_registry() {
    let ca = TestCa::new();
    let body = r#"{"events":[{"eventAction":"expiration","eventDate":"2998-09-14T04:00:00Z"}]}"#;
    let registry = https_server(ca.acceptor(&["127.0.0.1"]), ok_response(body)).await;
    let server = format!("https://{}/", registry.address);
    let fields = json!({ "kind": "domain", "interval": "1h", "domain": { "server": server } });

    let spec = monitor("shop.com", fields);
    let observation = probe::run(&context_with_ca(&ca), &spec, &check_id()).await;

    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.certificate_expires_s, None);
}

#[tokio::test]
async fn redirect_may_upgrade_to_tls() {
    let ca = TestCa::new();
    let tls_server = https_server(ca.acceptor(&["good.test"]), ok_response("safe")).await;
    let upgrade_server = Server::with_response(redirect(
        301,
        &format!("https://good.test:{}/", tls_server.address.port()),
    ))
    .await;
    let target = monitor(&upgrade_server.url("/"), json!({ "expect": { "body": "safe" } }));
    let observation = probe::run(&context_with_ca(&ca), &target, &check_id()).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(observation.certificate_expires_s.is_some());

    // An upgrade may resend the request body, but only to the same host.
    for (host, reason) in [("127.0.0.1", None), ("localhost", Some(Reason::RedirectInvalid))] {
        let tls_server =
            https_server(ca.acceptor(&["127.0.0.1", "localhost"]), ok_response("safe")).await;
        let location = format!("https://{host}:{}/", tls_server.address.port());
        let upgrade_server = Server::with_response(redirect(308, &location)).await;
        let post = json!({ "http": { "method": "POST", "body": "x" } });
        let observation = probe::run(
            &context_with_ca(&ca),
            &monitor(&upgrade_server.url("/"), post),
            &check_id(),
        )
        .await;
        assert_eq!(observation.reason, reason, "{observation:?}");
    }
}

/// A `ServerHello` record that is truncated after the protocol version.
const PARTIAL_SERVER_HELLO: &[u8] = &[0x16, 3, 3, 0, 0x7a, 2, 0, 0, 0x76, 3, 3];

#[tokio::test]
async fn incomplete_handshake_reports_timeout_or_reset() {
    let context = context_with_ca(&TestCa::new());
    for reply in [&b""[..], PARTIAL_SERVER_HELLO] {
        for (should_reset, reason) in [(false, Reason::TimeoutTls), (true, Reason::TlsReset)] {
            let server = Server::spawn(move |mut stream| async move {
                let mut hello = [0; 4_096];
                drop(stream.read(&mut hello).await);
                drop(stream.write_all(reply).await);
                if should_reset {
                    drop(stream.set_zero_linger());
                } else {
                    std::future::pending::<()>().await;
                }
            })
            .await;
            let overrides = || json!({ "timeout": if should_reset { "10s" } else { "300ms" } });
            assert_failed(&check_https(&context, &server, overrides()).await, reason);
            let observation = crate::probe::tcp::check(&context, "tls", &server, overrides()).await;
            assert_failed(&observation, reason);
            assert!(
                observation.phases.tls.is_some() && observation.certificate_expires_s.is_none(),
                "{observation:?}"
            );
        }
    }
}

#[tokio::test]
async fn large_certificate_chain_is_accepted_up_to_size_limit() {
    let ca = TestCa::new();
    let context = context_with_ca(&ca);
    // Pad the chain with an extra certificate that has `count` names.
    let padded_acceptor = |count: usize| {
        let names: Vec<String> = (0..count).map(|n| format!("host-{n:05}.good.test")).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let (padding, _) = ca.issue_der(leaf_params(&names));
        let (leaf, key) = ca.issue_der(leaf_params(&["good.test"]));
        acceptor(vec![leaf, padding], &key)
    };

    for (count, reason) in [(2_000, None), (10_000, Some(Reason::TlsHandshake))] {
        let server = https_server(padded_acceptor(count), ok_response("")).await;
        for kind in ["http", "tls"] {
            let observation = match kind {
                "http" => check_https(&context, &server, json!({})).await,
                _ => crate::probe::tcp::check(&context, "tls", &server, json!({})).await,
            };
            match reason {
                None => assert_outcome(&observation, Outcome::Ok, None),
                Some(reason) => assert_failed(&observation, reason),
            }
        }
    }
}

#[tokio::test]
async fn sni_contains_normalised_server_name() {
    let ca = TestCa::new();
    let acceptor = ca.acceptor(&["good.test", "xn--bcher-kva.example", "127.0.0.1"]);
    let server = Server::spawn(move |stream| {
        let acceptor = acceptor.clone();
        async move {
            let mut stream = accept_tls(&acceptor, stream).await;
            let sni = stream.get_ref().1.server_name().unwrap_or("nobody").to_owned();
            let mut request = [0; 4_096];
            drop(stream.read(&mut request).await);
            drop(stream.write_all(&ok_response(&format!("for {sni}."))).await);
            drop(stream.shutdown().await);
        }
    })
    .await;

    let context = context_with_ca(&ca);
    for (host, options, expected_sni) in [
        ("good.test", json!({}), "good.test"),
        ("GOOD.test.", json!({}), "good.test"),
        ("good.test", json!({ "server_name": "B\u{fc}cher.example" }), "xn--bcher-kva.example"),
        // IP addresses are never sent in SNI (RFC 6066, section 3).
        ("127.0.0.1", json!({}), "nobody"),
        ("good.test", json!({ "server_name": "127.0.0.1" }), "nobody"),
    ] {
        let target = format!("https://{host}:{}/", server.address.port());
        let mut overrides =
            json!({ "tls": options, "expect": { "body": format!("for {expected_sni}.") } });
        if !host.starts_with("127") {
            overrides["network"] = json!({ "addresses": ["127.0.0.1"] });
        }
        let observation = probe::run(&context, &monitor(&target, overrides), &check_id()).await;
        assert_outcome(&observation, Outcome::Ok, None);
    }
}
