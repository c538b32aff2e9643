//! Targets, with the result that both the agent and the exporter must report for each.

use super::world::{
    CLOSED_PORT, DISCONNECT_PORT, EXPIRED_CERT_PORT, GARBAGE_PORT, HTTP_PORT, HTTPS_PORT,
    PARTIAL_RESPONSE_PORT, RESET_PORT, SELF_SIGNED_PORT, SILENT_PORT, SMTP_PORT, TestCase,
    UNKNOWN_ROOT_PORT, WRONG_HOST_PORT, run_comparison,
};
use hyperverge_protocol::outcome::Reason;
use serde_json::{Value, json};

/// Builds a test case for an HTTP check of `url`.
fn http_case(
    module: &'static str,
    url: &str,
    overrides: Value,
    expected_failure: impl Into<Option<Reason>>,
) -> TestCase {
    let mut monitor = overrides;
    monitor["target"] = json!(url);
    TestCase { module, target: url.to_owned(), monitor, expected_failure: expected_failure.into() }
}

fn http_url(port: u16, path: &str) -> String {
    format!("http://127.0.0.1:{port}{path}")
}

#[test]
fn http_results_match_blackbox_exporter() {
    run_comparison("side_by_side::verdicts::http_results_match_blackbox_exporter", || {
        let mut cases = http_response_cases();
        cases.extend(http_transport_cases());
        cases
    });
}

/// Returns the cases for status codes, redirects, bodies and headers.
fn http_response_cases() -> Vec<TestCase> {
    let expect = |expect: Value| json!({ "expect": expect });
    let defaults = || json!({});
    let no_redirects = json!({ "http": { "redirects": 0 } });
    vec![
        http_case("http", &http_url(HTTP_PORT, "/"), defaults(), None),
        http_case("http", &format!("http://good.test:{HTTP_PORT}/"), defaults(), None),
        http_case("http", &http_url(HTTP_PORT, "/empty"), defaults(), None),
        http_case(
            "http_204",
            &http_url(HTTP_PORT, "/empty"),
            expect(json!({ "status": ["204"] })),
            None,
        ),
        http_case(
            "http_204",
            &http_url(HTTP_PORT, "/"),
            expect(json!({ "status": ["204"] })),
            Reason::Status,
        ),
        http_case("http", &http_url(HTTP_PORT, "/missing"), defaults(), Reason::Status),
        http_case("http", &http_url(HTTP_PORT, "/broken"), defaults(), Reason::Status),
        http_case("http", &http_url(HTTP_PORT, "/moved"), defaults(), None),
        http_case("http_stay", &http_url(HTTP_PORT, "/moved"), no_redirects, Reason::Status),
        http_case("http", &http_url(HTTP_PORT, "/round"), defaults(), Reason::RedirectLimit),
        http_case("http", &http_url(HTTP_PORT, "/away"), defaults(), Reason::ConnectRefused),
        http_case(
            "http_body",
            &http_url(HTTP_PORT, "/"),
            expect(json!({ "body_regex": "we(ll|st)" })),
            None,
        ),
        http_case(
            "http_body",
            &http_url(HTTP_PORT, "/empty"),
            expect(json!({ "body_regex": "we(ll|st)" })),
            Reason::Body,
        ),
        http_case(
            "http_no_body",
            &http_url(HTTP_PORT, "/"),
            expect(json!({ "body_without": "well" })),
            Reason::Body,
        ),
        http_case(
            "http_header",
            &http_url(HTTP_PORT, "/"),
            expect(json!({ "headers": { "x-state": "^fine$" } })),
            None,
        ),
        http_case(
            "http_header",
            &http_url(HTTP_PORT, "/empty"),
            expect(json!({ "headers": { "x-state": "^fine$" } })),
            Reason::Header,
        ),
    ]
}

/// Returns the cases for DNS resolution, connections, malformed responses and TLS.
fn http_transport_cases() -> Vec<TestCase> {
    let https_url = |port: u16| format!("https://127.0.0.1:{port}/");
    let server_name = || json!({ "tls": { "server_name": "good.test" } });
    let defaults = || json!({});
    vec![
        http_case("http", &http_url(CLOSED_PORT, "/"), defaults(), Reason::ConnectRefused),
        http_case("http", &http_url(SILENT_PORT, "/"), defaults(), Reason::TimeoutProcessing),
        http_case(
            "http",
            &http_url(PARTIAL_RESPONSE_PORT, "/"),
            defaults(),
            Reason::TimeoutTransfer,
        ),
        http_case("http", &http_url(RESET_PORT, "/"), defaults(), Reason::ResetProcessing),
        http_case("http", &http_url(DISCONNECT_PORT, "/"), defaults(), Reason::ResetProcessing),
        http_case("http", &http_url(GARBAGE_PORT, "/"), defaults(), Reason::HttpMalformed),
        http_case("http", "http://nothing.test/", defaults(), Reason::DnsNxdomain),
        http_case("http", "http://refused.example/", defaults(), Reason::DnsRefused),
        http_case("http", "http://203.0.113.2/", defaults(), Reason::ConnectUnreachable),
        http_case("http", "http://203.0.113.3/", defaults(), Reason::TimeoutConnect),
        http_case("https", &https_url(HTTPS_PORT), server_name(), None),
        http_case("https", &https_url(EXPIRED_CERT_PORT), server_name(), Reason::TlsExpired),
        http_case("https", &https_url(WRONG_HOST_PORT), server_name(), Reason::TlsWrongHost),
        http_case("https", &https_url(UNKNOWN_ROOT_PORT), server_name(), Reason::TlsUnknownIssuer),
        http_case("https", &https_url(SELF_SIGNED_PORT), server_name(), Reason::TlsSelfSigned),
        http_case("https", &https_url(HTTP_PORT), server_name(), Reason::TlsHandshake),
        http_case("https", &https_url(SILENT_PORT), server_name(), Reason::TimeoutTls),
    ]
}

#[test]
fn icmp_results_match_blackbox_exporter() {
    run_comparison("side_by_side::verdicts::icmp_results_match_blackbox_exporter", || {
        let ping = |module, target: &str, icmp: Value, expected_failure: Option<Reason>| {
            let mut icmp = icmp;
            icmp["packets"] = json!(1);
            let monitor = json!({ "kind": "icmp", "target": target, "icmp": icmp });
            TestCase { module, target: target.to_owned(), monitor, expected_failure }
        };
        let defaults = || json!({});
        vec![
            ping("icmp", "127.0.0.1", defaults(), None),
            ping("icmp6", "::1", defaults(), None),
            ping("icmp", "192.0.2.2", defaults(), None),
            ping("icmp", "198.51.100.2", defaults(), None),
            ping("icmp", "far.test", defaults(), None),
            ping("icmp6", "2001:db8:2::2", defaults(), None),
            ping("icmp_ttl1", "192.0.2.2", json!({ "ttl": 1 }), None),
            ping("icmp_ttl1", "198.51.100.2", json!({ "ttl": 1 }), Some(Reason::IcmpUnreachable)),
            ping("icmp", "203.0.113.1", defaults(), Some(Reason::IcmpUnreachable)),
            ping("icmp", "203.0.113.2", defaults(), Some(Reason::IcmpUnreachable)),
            ping("icmp", "203.0.113.3", defaults(), Some(Reason::IcmpNoReply)),
            ping("icmp", "nothing.test", defaults(), Some(Reason::DnsNxdomain)),
        ]
    });
}

#[test]
fn tcp_results_match_blackbox_exporter() {
    run_comparison("side_by_side::verdicts::tcp_results_match_blackbox_exporter", || {
        let tcp_case = |module, address: String, tcp: Value, expected_failure: Option<Reason>| {
            let monitor = json!({ "kind": "tcp", "target": address, "tcp": tcp });
            TestCase { module, target: address, monitor, expected_failure }
        };
        let loopback = |port: u16| format!("127.0.0.1:{port}");
        let defaults = || json!({});
        let banner = || json!({ "steps": [{ "expect_regex": "^220 " }] });
        let smtp_steps = json!({ "steps": [
            { "expect_regex": "^220 " }, { "send": "EHLO probe\n" }, { "expect_regex": "^250 " },
        ] });
        vec![
            tcp_case("tcp", loopback(SMTP_PORT), defaults(), None),
            tcp_case("tcp", format!("good.test:{SMTP_PORT}"), defaults(), None),
            tcp_case("tcp", loopback(SILENT_PORT), defaults(), None),
            tcp_case("tcp_banner", loopback(SMTP_PORT), banner(), None),
            tcp_case("tcp_dialogue", loopback(SMTP_PORT), smtp_steps, None),
            tcp_case(
                "tcp_banner",
                loopback(SILENT_PORT),
                banner(),
                Some(Reason::TimeoutProcessing),
            ),
            tcp_case("tcp_banner", loopback(GARBAGE_PORT), banner(), Some(Reason::Response)),
            tcp_case(
                "tcp_banner",
                loopback(DISCONNECT_PORT),
                banner(),
                Some(Reason::ResetProcessing),
            ),
            tcp_case("tcp", loopback(CLOSED_PORT), defaults(), Some(Reason::ConnectRefused)),
            tcp_case("tcp", "203.0.113.2:80".into(), defaults(), Some(Reason::ConnectUnreachable)),
            tcp_case("tcp", "203.0.113.3:80".into(), defaults(), Some(Reason::TimeoutConnect)),
            tcp_case("tcp", "nothing.test:80".into(), defaults(), Some(Reason::DnsNxdomain)),
        ]
    });
}

#[test]
fn tls_results_match_blackbox_exporter() {
    run_comparison("side_by_side::verdicts::tls_results_match_blackbox_exporter", || {
        let mut cases = Vec::new();
        for (port, expected_failure) in [
            (HTTPS_PORT, None),
            (EXPIRED_CERT_PORT, Some(Reason::TlsExpired)),
            (WRONG_HOST_PORT, Some(Reason::TlsWrongHost)),
            (UNKNOWN_ROOT_PORT, Some(Reason::TlsUnknownIssuer)),
            (SELF_SIGNED_PORT, Some(Reason::TlsSelfSigned)),
            (HTTP_PORT, Some(Reason::TlsHandshake)),
            (SILENT_PORT, Some(Reason::TimeoutTls)),
            (CLOSED_PORT, Some(Reason::ConnectRefused)),
        ] {
            let target = format!("127.0.0.1:{port}");
            let tls_options = json!({ "server_name": "good.test" });
            let monitors = [
                json!({ "kind": "tls", "target": target, "tls": tls_options }),
                json!({ "kind": "tcp", "target": target, "tls": tls_options, "tcp": { "tls": true } }),
            ];
            cases.extend(monitors.map(|monitor| {
                let target = target.clone();
                TestCase { module: "tls", target, monitor, expected_failure }
            }));
        }
        cases
    });
}

#[test]
fn dns_results_match_blackbox_exporter() {
    run_comparison("side_by_side::verdicts::dns_results_match_blackbox_exporter", || {
        let dns_case = |module, port: u16, overrides: Value, expected_failure: Option<Reason>| {
            let mut monitor = json!({ "kind": "dns", "target": "good.test" });
            for (key, value) in overrides.as_object().expect("an object") {
                monitor[key] = value.clone();
            }
            let server = format!("127.0.0.1:{port}");
            monitor["dns"]["server"] = json!(server);
            TestCase { module, target: server, monitor, expected_failure }
        };
        let defaults = || json!({});
        let expect_mx =
            |answer: &str| json!({ "dns": { "record": "MX" }, "expect": { "answers": [answer] } });
        let with_target = |name: &str| json!({ "target": name });
        vec![
            dns_case("dns_a", 53, defaults(), None),
            dns_case("dns_a_tcp", 53, json!({ "dns": { "transport": "tcp" } }), None),
            dns_case("dns_mx", 53, expect_mx("10 mail.good.test."), None),
            dns_case("dns_mx_wrong", 53, expect_mx("10 other.good.test."), Some(Reason::DnsAnswer)),
            dns_case("dns_nxdomain", 53, with_target("nothing.test"), Some(Reason::DnsNxdomain)),
            dns_case(
                "dns_nxdomain_wanted",
                53,
                json!({ "target": "nothing.test", "expect": { "rcode": ["NXDOMAIN"] } }),
                None,
            ),
            dns_case("dns_refused", 53, with_target("refused.example"), Some(Reason::DnsRefused)),
            dns_case("dns_a", SILENT_PORT, defaults(), Some(Reason::DnsTimeout)),
            dns_case("dns_a", CLOSED_PORT, defaults(), Some(Reason::ConnectRefused)),
            dns_case(
                "dns_a_tcp",
                CLOSED_PORT,
                json!({ "dns": { "transport": "tcp" } }),
                Some(Reason::ConnectRefused),
            ),
        ]
    });
}
