//! Tests for compressed bodies and invalid content codings.

use crate::support::serving::{Server, assert_failed, assert_outcome, check, header, ok_response};
use flate2::Compression;
use flate2::write::{DeflateEncoder, GzEncoder, ZlibEncoder};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::json;
use std::io::Write;
use std::sync::{Arc, Mutex};

const LINE: &str = "all is well, again and again\n";
/// [`LINE`] repeated 40 times, brotli-compressed and hex-encoded.
const BROTLI_TEXT: &str =
    "1b8704f81d076eac1e9f5c50d33aac8c6d4ea5dd35081b8bc21c6420c7520116186a8ab5ee7e5cc202";
/// 64 MiB of zeros, brotli-compressed and hex-encoded.
pub(crate) const BROTLI_BOMB: &str = "cbffff3ff82700e2b14020f7fe8fffff7ff04f00c4611180eefd1fffffffe09f0088c30200ddfb3ffeffffc13f0110870500baf77ffcffff837f02200e0b0074effff8ffff07ff04401c1600e8defff1ffff0ffe0980382c00d0bdffcbffff3ffc1300715800a07bff07";

fn gzip(body: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(body).expect("memory");
    encoder.finish().expect("memory")
}

fn zlib(body: &[u8]) -> Vec<u8> {
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(body).expect("memory");
    encoder.finish().expect("memory")
}

fn raw_deflate(body: &[u8]) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(body).expect("memory");
    encoder.finish().expect("memory")
}

fn zstd(body: &[u8]) -> Vec<u8> {
    zstd::stream::encode_all(body, 3).expect("memory")
}

pub(crate) fn from_hex(hex: &str) -> Vec<u8> {
    hex::decode(hex).expect("hex")
}

/// Builds a response with the given `Content-Encoding` and body.
pub(crate) fn encoded_response(coding: &str, body: &[u8]) -> Vec<u8> {
    let length = body.len();
    let head = format!(
        "HTTP/1.1 200 OK\r\nContent-Encoding: {coding}\r\nContent-Length: {length}\r\n\r\n"
    );
    [head.as_bytes(), body].concat()
}

/// Returns the same text encoded with each content coding.
fn encoded_bodies() -> Vec<(&'static str, Vec<u8>)> {
    let text = LINE.repeat(40).into_bytes();
    vec![
        ("gzip", gzip(&text)),
        ("X-GZip", gzip(&text)),
        ("gzip", [gzip(&text[..100]), gzip(&text[100..])].concat()),
        ("deflate", zlib(&text)),
        ("deflate", raw_deflate(&text)),
        ("br", from_hex(BROTLI_TEXT)),
        ("zstd", zstd(&text)),
        ("deflate, gzip", gzip(&zlib(&text))),
        ("br, identity, gzip", gzip(&from_hex(BROTLI_TEXT))),
        ("zstd,gzip,deflate", zlib(&gzip(&zstd(&text)))),
        ("identity", text.clone()),
        ("no-such-coding", text),
    ]
}

#[tokio::test]
async fn all_content_codings_are_decoded() {
    for (coding, body) in encoded_bodies() {
        let server = Server::with_response(encoded_response(coding, &body)).await;
        let overrides =
            json!({ "expect": { "body": "again\nall is well", "body_without": "\u{1f}" } });
        let observation = check(&server.url("/"), overrides).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, LINE.len() as u64 * 40, "{coding}");
    }
}

#[tokio::test]
async fn corrupt_compressed_body_fails_check() {
    for (coding, body) in encoded_bodies() {
        if matches!(coding, "identity" | "no-such-coding") {
            continue;
        }
        let mut corrupted_body = body.clone();
        let middle = corrupted_body.len() / 2;
        corrupted_body[middle] ^= 0xff;
        let truncated_body = body[..body.len() - 3].to_vec();
        let text = LINE.as_bytes().to_vec();
        for (case, body) in [
            ("bent", corrupted_body),
            ("short", truncated_body),
            ("text", text),
            ("one", vec![0x78]),
        ] {
            let server = Server::with_response(encoded_response(coding, &body)).await;
            let observation = check(&server.url("/"), json!({})).await;
            // Formats without a checksum may decode corrupted data without an error.
            if case != "bent" || coding.contains("zip") {
                assert_failed(&observation, Reason::HttpEncoding);
            }
        }

        let empty_server = Server::with_response(encoded_response(coding, b"")).await;
        assert_outcome(&check(&empty_server.url("/"), json!({})).await, Outcome::Ok, None);
        let head_server = Server::with_response(encoded_response(coding, &body)).await;
        let head_request = json!({ "http": { "method": "HEAD" } });
        assert_outcome(&check(&head_server.url("/"), head_request).await, Outcome::Ok, None);
    }
}

#[tokio::test]
async fn decompression_bomb_stops_at_body_limit() {
    let zeros = vec![0; 64 * 1024 * 1024];
    for (coding, body) in [
        ("gzip", gzip(&zeros)),
        ("deflate", zlib(&zeros)),
        ("br", from_hex(BROTLI_BOMB)),
        ("zstd", zstd(&zeros)),
    ] {
        assert!(body.len() < zeros.len() / 900, "{coding} is no bomb: {}", body.len());
        let server = Server::with_response(encoded_response(coding, &body)).await;
        let observation = check(&server.url("/"), json!({})).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, 1024 * 1024, "{coding}");

        let overrides = json!({ "http": { "body_limit": 1000 }, "expect": { "body": "the end" } });
        let observation = check(&server.url("/"), overrides).await;
        assert_failed(&observation, Reason::BodyTooLarge);
        assert_eq!(observation.body_bytes, 1_000, "{coding}");

        let expect_404 = json!({ "expect": { "status": ["404"] } });
        let observation = check(&server.url("/"), expect_404).await;
        assert_failed(&observation, Reason::Status);
        assert_eq!(observation.sample, [0; 1_024], "{coding}");
    }
}

#[tokio::test]
async fn too_many_nested_content_encodings_are_rejected() {
    let zeros = vec![0; 64 * 1024 * 1024];
    let bomb = gzip(&gzip(&gzip(&zeros)));
    let server = Server::with_response(encoded_response("gzip, gzip, gzip", &bomb)).await;
    let observation = check(&server.url("/"), json!({})).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.body_bytes, 1024 * 1024);

    let body = (0..5).fold(LINE.as_bytes().to_vec(), |body, _| gzip(&body));
    let server =
        Server::with_response(encoded_response("gzip, gzip, gzip, gzip, gzip", &body)).await;
    assert_failed(&check(&server.url("/"), json!({})).await, Reason::HttpEncoding);
}

#[tokio::test]
async fn body_is_decoded_using_declared_charset() {
    let html_response = |charset: &str, body: &[u8]| {
        let length = body.len();
        let head = format!(
            "HTTP/1.1 200 OK\r\nContent-Type: text/html{charset}\r\nContent-Length: {length}\r\n\r\n"
        );
        [head.as_bytes(), body].concat()
    };
    for (charset, body, text) in [
        ("; charset=iso-8859-1", &b"St\xf6rung"[..], "Störung"),
        ("", b"<meta charset=windows-1251>\xd1\xe1\xee\xe9", "Сбой"),
        ("; charset=Shift_JIS", b"\x8f\xe1\x8aQ", "障害"),
    ] {
        let server = Server::with_response(html_response(charset, body)).await;
        for expect in [json!({ "body": text }), json!({ "body_regex": text })] {
            let observation = check(&server.url("/"), json!({ "expect": expect })).await;
            assert_outcome(&observation, Outcome::Ok, None);
            assert_eq!(observation.body_bytes, body.len() as u64);
        }
        let observation =
            check(&server.url("/"), json!({ "expect": { "body_without": text } })).await;
        assert_failed(&observation, Reason::Body);
        assert!(String::from_utf8_lossy(&observation.sample).contains(text), "{observation:?}");
    }
}

#[tokio::test]
async fn oversized_zstd_window_is_rejected() {
    let mut encoder = zstd::stream::write::Encoder::new(Vec::new(), 1).expect("memory");
    encoder.window_log(27).expect("a window");
    encoder.include_contentsize(false).expect("a frame");
    encoder.write_all(LINE.as_bytes()).expect("memory");
    encoder.flush().expect("memory");
    let body = encoder.finish().expect("memory");
    let server = Server::with_response(encoded_response("zstd", &body)).await;
    assert_failed(&check(&server.url("/"), json!({})).await, Reason::HttpEncoding);
}

#[tokio::test]
async fn endless_empty_deflate_blocks_are_rejected() {
    let server = Server::spawn(|mut stream| async move {
        crate::support::serving::read_request(&mut stream).await;
        let head = b"HTTP/1.1 200 OK\r\nContent-Encoding: deflate\r\n\r\n\x78\x01";
        // Zero-length stored blocks (RFC 1951, section 3.2.4).
        let empty_blocks = [0, 0, 0, 0xff, 0xff].repeat(4_096);
        if tokio::io::AsyncWriteExt::write_all(&mut stream, head).await.is_ok() {
            while tokio::io::AsyncWriteExt::write_all(&mut stream, &empty_blocks).await.is_ok() {}
        }
    })
    .await;
    let observation = check(&server.url("/"), json!({ "timeout": "30s" })).await;
    assert_failed(&observation, Reason::HttpMalformed);
    assert_eq!(observation.body_bytes, 0);
}

#[tokio::test]
async fn too_many_gzip_members_are_rejected() {
    let text = LINE.as_bytes();
    let with_empty_members = |count: usize| [gzip(b"").repeat(count), gzip(text)].concat();
    let server = Server::with_response(encoded_response("gzip", &with_empty_members(60))).await;
    let observation = check(&server.url("/"), json!({ "expect": { "body": LINE } })).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.body_bytes, text.len() as u64);

    // Try as many empty gzip members (concatenated streams) as fit within the read limit, and then
    // many non-empty members.
    for body in [with_empty_members(400_000), gzip(text).repeat(100)] {
        let server = Server::with_response(encoded_response("gzip", &body)).await;
        assert_failed(&check(&server.url("/"), json!({})).await, Reason::HttpEncoding);
    }
}

#[tokio::test]
async fn accept_encoding_is_sent_only_when_enabled() {
    let last_request = Arc::new(Mutex::new(String::new()));
    let log = Arc::clone(&last_request);
    let server = Server::with_handler(move |request| {
        request.clone_into(&mut log.lock().expect("the log"));
        ok_response("")
    })
    .await;
    for (http, expected) in [
        (json!({}), None),
        (json!({ "compression": true }), Some("gzip, br, zstd")),
        (json!({ "compression": true, "headers": { "Accept-Encoding": "br" } }), Some("br")),
    ] {
        assert_outcome(&check(&server.url("/"), json!({ "http": http })).await, Outcome::Ok, None);
        let request = last_request.lock().expect("the log").clone();
        assert_eq!(header(&request, "accept-encoding").as_deref(), expected, "{request}");
    }
}

#[tokio::test]
async fn trailing_data_after_gzip_is_ignored() {
    let text = LINE.repeat(40).into_bytes();
    let expect = || json!({ "expect": { "body": LINE } });
    for trailer in [&b"\0\0\0\0\0"[..], b"\n", b"\x1f", b"\x1fx", b"<!-- served by test -->"] {
        let body = [gzip(&text), trailer.to_vec()].concat();
        let server = Server::with_response(encoded_response("gzip", &body)).await;
        let observation = check(&server.url("/"), expect()).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, text.len() as u64, "{trailer:?}");
    }

    // Trailing data that starts with the gzip magic bytes must be a valid member.
    let body = [gzip(&text), b"\x1f\x8b and no more".to_vec()].concat();
    let server = Server::with_response(encoded_response("gzip", &body)).await;
    assert_failed(&check(&server.url("/"), expect()).await, Reason::HttpEncoding);
}
