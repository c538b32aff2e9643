//! Tests for HTTP behaviour that proxies, browsers and metrics scrapers rely on.

use crate::support::client::TestSite;
use crate::support::program::{ServerProcess, TestInstallation};
use rustix::process::Signal;
use std::io::{Read, Write};
use std::net::TcpStream;

const UNTRUSTED_PROXY_WARNING: &str = "ignoring the Forwarded and X-Forwarded-For headers; to use them, \
    add your reverse proxy to server.trusted_proxies";

/// Sends a raw request line and headers, and returns the response's lowercased head and its body.
fn send_raw(server: &ServerProcess, lines: &str) -> (String, Vec<u8>) {
    let mut stream = TcpStream::connect(server.address).unwrap();
    write!(stream, "{lines}\r\nhost: localhost\r\nconnection: close\r\n\r\n").unwrap();
    let mut response = Vec::new();
    stream.read_to_end(&mut response).unwrap();
    let end = response.windows(4).position(|bytes| bytes == b"\r\n\r\n").unwrap();
    let body = response.split_off(end + 4);
    (String::from_utf8(response).unwrap().to_lowercase(), body)
}

#[test]
fn health_routes_support_trailing_slash_and_gzip() {
    let installation = TestInstallation::new();
    let server = installation.serve(&[]);
    for path in ["/health/", "/live/", "/ready/?full", "/metrics/"] {
        assert_eq!(server.get(path).0, 200, "{path}");
    }
    let (head, body) = send_raw(&server, "GET /metrics HTTP/1.1\r\naccept-encoding: gzip");
    assert!(head.contains("content-encoding: gzip") && head.contains("vary: accept-enc"), "{head}");
    assert!(body.windows(2).any(|bytes| bytes == [0x1f, 0x8b]));
}

#[test]
fn metrics_need_an_operator_token_unless_the_request_is_direct() {
    let site = TestSite::new();
    let server = site.serve(&[]);
    let operator = site.create_organisation(&server, "first");
    let tenant = site.create_organisation(&server, "other");
    let direct = server.client().direct();
    let proxied = direct.with_header("x-forwarded-for", "127.0.0.1");
    let renamed = direct.with_header("host", "monitor.example");
    let statuses = [&direct, &operator, &tenant, &proxied, &renamed]
        .map(|client| client.get("/metrics").status);
    assert_eq!(statuses, [200, 200, 403, 401, 401]);
    drop(server);

    let server = site.serve(&["server.metrics_networks=127.0.0.0/8"]);
    let statuses =
        [proxied, renamed].map(|client| client.with_address(server.address).get("/metrics").status);
    assert_eq!(statuses, [401, 200]);
}

#[test]
fn head_and_not_modified_responses_keep_headers() {
    let installation = TestInstallation::new();
    let server = installation.serve(&[]);
    let (get_head, body) = send_raw(&server, "GET /api/v1/openapi.json HTTP/1.1");
    let length = format!("content-length: {}\r\n", body.len());
    assert!(get_head.contains(&length), "{get_head}");

    let (head, body) = send_raw(&server, "HEAD /api/v1/openapi.json HTTP/1.1");
    assert!(body.is_empty() && head.contains(&length), "{head}");

    let etag = get_head.lines().find_map(|line| line.strip_prefix("etag: ")).unwrap();
    let conditional_request = format!("GET /api/v1/openapi.json HTTP/1.1\r\nif-none-match: {etag}");
    let (not_modified, body) = send_raw(&server, &conditional_request);
    assert!(body.is_empty() && not_modified.starts_with("http/1.1 304"), "{not_modified}");
    assert!(
        not_modified.contains(&format!("etag: {etag}")) && !not_modified.contains("content-length"),
        "{not_modified}"
    );
}

#[test]
fn untrusted_proxy_headers_log_one_warning() {
    let installation = TestInstallation::new();
    let mut server = installation.serve(&[]);
    for header in ["x-forwarded-for: 192.0.2.1", "forwarded: for=192.0.2.1"] {
        send_raw(&server, &format!("GET /monitors HTTP/1.1\r\n{header}"));
    }
    assert_eq!(server.wait_for_log(UNTRUSTED_PROXY_WARNING)["level"], "WARN");
    server.signal(Signal::TERM);
    let (_, log) = server.wait_for_exit();
    assert!(!log.contains(UNTRUSTED_PROXY_WARNING), "{log}");

    let server = installation.serve(&["--set", "server.trusted_proxies=127.0.0.1"]);
    send_raw(&server, "GET /monitors HTTP/1.1\r\nx-forwarded-for: 192.0.2.1");
    server.signal(Signal::TERM);
    assert!(!server.wait_for_exit().1.contains(UNTRUSTED_PROXY_WARNING));
}
