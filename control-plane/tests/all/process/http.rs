//! Tests for HTTP behaviour that proxies, browsers and metrics scrapers rely on.

use crate::support::program::{Place, Program};
use rustix::process::Signal;
use std::io::{Read, Write};
use std::net::TcpStream;

const IGNORED: &str = "Forwarded and X-Forwarded-For are ignored: to use them, name your reverse \
    proxy in server.trusted_proxies";

/// Sends a raw request line and headers, and returns the response's lowercased head and its body.
fn ask(program: &Program, lines: &str) -> (String, Vec<u8>) {
    let mut stream = TcpStream::connect(program.address).unwrap();
    write!(stream, "{lines}\r\nhost: test\r\nconnection: close\r\n\r\n").unwrap();
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).unwrap();
    let end = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n").unwrap();
    let body = answer.split_off(end + 4);
    (String::from_utf8(answer).unwrap().to_lowercase(), body)
}

#[test]
fn health_and_metrics_answer_with_a_slash_too_and_compressed() {
    let place = Place::new();
    let program = place.serve(&[]);
    for path in ["/health/", "/live/", "/ready/?full", "/metrics/"] {
        assert_eq!(program.get(path).0, 200, "{path}");
    }
    let (head, body) = ask(&program, "GET /metrics HTTP/1.1\r\naccept-encoding: gzip");
    assert!(head.contains("content-encoding: gzip") && head.contains("vary: accept-enc"), "{head}");
    assert!(body.windows(2).any(|bytes| bytes == [0x1f, 0x8b]));
}

#[test]
fn an_answer_without_a_body_has_the_headers_of_the_whole() {
    let place = Place::new();
    let program = place.serve(&[]);
    let (whole, body) = ask(&program, "GET /api/v1/openapi.json HTTP/1.1");
    let length = format!("content-length: {}\r\n", body.len());
    assert!(whole.contains(&length), "{whole}");

    let (head, nothing) = ask(&program, "HEAD /api/v1/openapi.json HTTP/1.1");
    assert!(nothing.is_empty() && head.contains(&length), "{head}");

    let tag = whole.lines().find_map(|line| line.strip_prefix("etag: ")).unwrap();
    let again = format!("GET /api/v1/openapi.json HTTP/1.1\r\nif-none-match: {tag}");
    let (same, nothing) = ask(&program, &again);
    assert!(nothing.is_empty() && same.starts_with("http/1.1 304"), "{same}");
    assert!(same.contains(&format!("etag: {tag}")) && !same.contains("content-length"), "{same}");
}

#[test]
fn headers_of_an_unnamed_proxy_are_reported_once() {
    let place = Place::new();
    let mut program = place.serve(&[]);
    for header in ["x-forwarded-for: 192.0.2.1", "forwarded: for=192.0.2.1"] {
        ask(&program, &format!("GET /monitors HTTP/1.1\r\n{header}"));
    }
    assert_eq!(program.wait_for(IGNORED)["level"], "WARN");
    program.signal(Signal::TERM);
    let (_, log) = program.end();
    assert!(!log.contains(IGNORED), "{log}");

    let program = place.serve(&["--set", "server.trusted_proxies=127.0.0.1"]);
    ask(&program, "GET /monitors HTTP/1.1\r\nx-forwarded-for: 192.0.2.1");
    program.signal(Signal::TERM);
    assert!(!program.end().1.contains(IGNORED));
}
