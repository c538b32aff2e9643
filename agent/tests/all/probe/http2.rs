//! Frame-level tests against HTTP/2 servers that hang, reset, flood or send invalid data.

use crate::support::serving::{Server, assert_failed, assert_outcome, check};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

// Frame types and flags from RFC 9113, section 6.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const PRIORITY: u8 = 2;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PUSH_PROMISE: u8 = 5;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const CONTINUATION: u8 = 9;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).expect("a frame").to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

fn settings_frame() -> Vec<u8> {
    frame(SETTINGS, 0, 0, &[])
}

/// Encodes a literal header without indexing (RFC 7541, section 6.2.2). The name and value must
/// each be under 127 bytes.
fn literal_header(name: &str, value: &str) -> Vec<u8> {
    let length = |text: &str| u8::try_from(text.len()).expect("a short text");
    [&[0, length(name)], name.as_bytes(), &[length(value)], value.as_bytes()].concat()
}

/// Builds a HEADERS frame containing `:status: 200` from the static table, followed by
/// `extra_headers`.
fn headers_frame(flags: u8, extra_headers: &[u8]) -> Vec<u8> {
    frame(HEADERS, END_HEADERS | flags, 1, &[&[0x88], extra_headers].concat())
}

fn data_frame(flags: u8, bytes: &[u8]) -> Vec<u8> {
    frame(DATA, flags, 1, bytes)
}

/// What the server does after sending its scripted response.
#[derive(Clone, Copy)]
enum AfterSend {
    Close,
    Hang,
    /// Repeats the last chunk indefinitely.
    Repeat,
}

/// Starts a server that reads the start of the request and then sends `chunks`.
async fn scripted_server(chunks: Vec<Vec<u8>>, after_send: AfterSend) -> Server {
    let chunks = Arc::new(chunks);
    Server::spawn(move |mut stream| {
        let chunks = Arc::clone(&chunks);
        async move {
            let mut request = [0; 4_096];
            if stream.read(&mut request).await.is_err() {
                return;
            }
            for chunk in chunks.iter() {
                if stream.write_all(chunk).await.is_err() {
                    return;
                }
            }
            match after_send {
                AfterSend::Close => {
                    drop(stream.shutdown().await);
                    while stream.read(&mut request).await.is_ok_and(|read| read > 0) {}
                }
                AfterSend::Hang => {
                    while stream.read(&mut request).await.is_ok_and(|read| read > 0) {}
                }
                AfterSend::Repeat => {
                    let (mut reader, mut writer) = stream.into_split();
                    let read_loop =
                        async { while reader.read(&mut request).await.is_ok_and(|n| n > 0) {} };
                    let repeated_chunk = chunks.last().expect("a piece").repeat(100);
                    let write_loop =
                        async { while writer.write_all(&repeated_chunk).await.is_ok() {} };
                    tokio::join!(read_loop, write_loop);
                }
            }
        }
    })
    .await
}

async fn check_script(
    chunks: Vec<Vec<u8>>,
    after_send: AfterSend,
    overrides: Value,
) -> Observation {
    let server = scripted_server(chunks, after_send).await;
    let mut spec = json!({ "http": { "version": "2" } });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    check(&server.url("/"), spec).await
}

#[tokio::test]
async fn valid_http2_frame_sequences_pass_check() {
    let trailers = frame(HEADERS, END_HEADERS | END_STREAM, 1, &literal_header("x-sum", "1"));
    let content_length = literal_header("content-length", "8");
    for chunks in [
        vec![settings_frame(), headers_frame(0, &[]), data_frame(END_STREAM, b"all good")],
        vec![
            settings_frame(),
            headers_frame(0, &content_length),
            data_frame(0, b"all "),
            data_frame(0, b"good"),
            data_frame(END_STREAM, b""),
        ],
        vec![settings_frame(), headers_frame(0, &[]), data_frame(0, b"all good"), trailers],
        vec![
            settings_frame(),
            frame(HEADERS, END_HEADERS, 1, &[0x08, 3, b'1', b'0', b'3']),
            frame(HEADERS, 0, 1, &[0x88]),
            frame(CONTINUATION, END_HEADERS, 1, &literal_header("x-long", "1")),
            frame(PING, 0, 0, &[0; 8]),
            frame(99, 0, 0, b"unknown"),
            data_frame(PADDED | END_STREAM, b"\x03all good\0\0\0"),
        ],
    ] {
        let overrides = json!({ "expect": { "body": "all good" } });
        let observation = check_script(chunks, AfterSend::Hang, overrides).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(observation.body_bytes, 8);
    }

    let empty_body = check_script(
        vec![settings_frame(), headers_frame(END_STREAM, &[])],
        AfterSend::Hang,
        json!({}),
    )
    .await;
    assert_outcome(&empty_body, Outcome::Ok, None);
}

#[tokio::test]
async fn request_uses_absolute_uri_without_connection_headers() {
    let server = Server::spawn(|stream| async move {
        let mut connection = h2::server::handshake(stream).await.expect("a client");
        while let Some(Ok((request, mut responder))) = connection.accept().await {
            let (head, mut body) = request.into_parts();
            let length = match body.data().await {
                Some(Ok(data)) => data.len(),
                _ => 0,
            };
            let summary = format!(
                "{} {} {length} {:?} {:?} {:?} {:?}",
                head.method,
                head.uri,
                head.headers.get("host"),
                head.headers.get("connection"),
                head.headers.get("x-hyperverge-check"),
                head.headers.get("content-length"),
            );
            let response = http::Response::new(());
            let mut send_stream = responder.send_response(response, false).expect("an answer");
            send_stream.send_data(summary.into(), true).expect("a body");
        }
    })
    .await;

    let expected = format!(
        "POST http://{}/a?b=c 5 None None Some(\"shop/eu-west/42\") Some(\"5\")",
        server.address
    );
    let http = json!({ "version": "2", "method": "POST", "body": "x=y&z" });
    let overrides = json!({ "http": http, "expect": { "body": expected } });
    assert_outcome(&check(&server.url("/a?b=c#d"), overrides).await, Outcome::Ok, None);
}

#[tokio::test]
async fn aborted_http2_request_reports_failure_reason() {
    let reset = |code: u32| frame(RST_STREAM, 0, 1, &code.to_be_bytes());
    let partial_body = || data_frame(0, b"half");
    let goaway = frame(GOAWAY, 0, 0, &[0; 8]);
    let content_length = literal_header("content-length", "99");
    for (chunks, reason) in [
        (vec![], Reason::ResetProcessing),
        (vec![settings_frame()], Reason::ResetProcessing),
        (vec![settings_frame(), reset(7)], Reason::ResetProcessing),
        (vec![settings_frame(), goaway], Reason::ResetProcessing),
        (vec![settings_frame(), reset(0xd)], Reason::HttpVersion),
        (vec![settings_frame(), headers_frame(0, &[]), partial_body()], Reason::ResetTransfer),
        (
            vec![settings_frame(), headers_frame(0, &[]), partial_body(), reset(2)],
            Reason::ResetTransfer,
        ),
        (
            vec![
                settings_frame(),
                headers_frame(0, &content_length),
                data_frame(END_STREAM, b"half"),
            ],
            Reason::ResetTransfer,
        ),
    ] {
        let observation = check_script(chunks, AfterSend::Close, json!({})).await;
        assert_failed(&observation, reason);
    }
}

#[tokio::test]
async fn timeout_reports_phase_in_which_server_stalled() {
    let content_length = literal_header("content-length", "99");
    for (chunks, reason) in [
        (vec![], Reason::TimeoutProcessing),
        (vec![settings_frame()], Reason::TimeoutProcessing),
        (vec![settings_frame(), frame(HEADERS, 0, 1, &[0x88])], Reason::TimeoutProcessing),
        (vec![settings_frame(), headers_frame(0, &[])], Reason::TimeoutTransfer),
        (
            vec![settings_frame(), headers_frame(0, &content_length), data_frame(0, b"half")],
            Reason::TimeoutTransfer,
        ),
    ] {
        let observation =
            check_script(chunks, AfterSend::Hang, json!({ "timeout": "300ms" })).await;
        assert_failed(&observation, reason);
        assert!(observation.phases.processing.is_some(), "{observation:?}");
    }
}

#[tokio::test]
async fn invalid_http2_response_fails_check() {
    for text in
        ["HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n", "HTTP/1.0 505 Version\r\n\r\n"]
    {
        let observation = check_script(vec![text.into()], AfterSend::Close, json!({})).await;
        assert_failed(&observation, Reason::HttpVersion);
    }

    let push_promise = frame(PUSH_PROMISE, END_HEADERS, 1, &[0, 0, 0, 2, 0x82]);
    for chunks in [
        vec![b"SSH-2.0-OpenSSH_9.6\r\n".to_vec()],
        vec![vec![0xff; 64]],
        vec![settings_frame(), push_promise],
        vec![settings_frame(), headers_frame(0, b"\xff\xff\xff\xff\xff")],
        vec![settings_frame(), frame(HEADERS, END_HEADERS, 1, &literal_header("x", "no status"))],
        vec![settings_frame(), data_frame(0, b"no head")],
        vec![settings_frame(), headers_frame(0, &[]), frame(HEADERS, END_HEADERS, 1, &[0x88])],
    ] {
        let case = format!("{chunks:?}");
        let observation = check_script(chunks, AfterSend::Close, json!({})).await;
        assert_eq!(observation.reason, Some(Reason::HttpMalformed), "{case}: {observation:?}");
    }
}

#[tokio::test]
async fn frame_flood_before_response_is_rejected() {
    let interim_response = frame(HEADERS, END_HEADERS, 1, &[0x08, 3, b'1', b'0', b'3']);
    let small_frame = frame(CONTINUATION, 0, 1, &literal_header("x-small", "1"));
    let large_headers = literal_header("x-large", &"x".repeat(120)).repeat(100);
    let large_frame = frame(CONTINUATION, 0, 1, &large_headers);
    let unfinished_headers = frame(HEADERS, 0, 1, &[0x88]);
    for (flood, is_continuation) in [
        (settings_frame(), false),
        (frame(PING, 0, 0, &[0; 8]), false),
        (frame(WINDOW_UPDATE, 0, 1, &[0, 0, 0, 1]), false),
        (frame(PRIORITY, 0, 3, &[0, 0, 0, 0, 1]), false),
        (frame(99, 0, 0, &[0; 100]), false),
        (interim_response, false),
        (frame(CONTINUATION, 0, 1, &[]), true),
        (small_frame, true),
        (large_frame, true),
    ] {
        let kind = flood[3];
        let mut chunks = vec![settings_frame()];
        if is_continuation {
            chunks.push(unfinished_headers.clone());
        }
        chunks.push(flood);
        let observation =
            check_script(chunks, AfterSend::Repeat, json!({ "timeout": "30s" })).await;
        // The failure reason depends on whether the agent's limit on received bytes or the h2
        // crate's own limit is reached first.
        assert!(
            matches!(observation.reason, Some(Reason::HttpHeadersTooLarge | Reason::HttpMalformed)),
            "{kind}: {observation:?}"
        );
    }
}

#[tokio::test]
async fn hpack_bomb_is_rejected() {
    // Add a 4 KiB entry to the dynamic table, and then reference it many times.
    let value = [&[0x7f, 0xa1, 0x1e][..], &[b'x'; 4_000]].concat();
    let entry = [&[0x40, 1, b'x'][..], &value].concat();
    let block = [&[0x88][..], &entry, &[0xbe; 12_000]].concat();
    let observation = check_script(
        vec![settings_frame(), frame(HEADERS, END_HEADERS, 1, &block)],
        AfterSend::Hang,
        json!({ "timeout": "30s" }),
    )
    .await;
    assert!(
        matches!(observation.reason, Some(Reason::HttpHeadersTooLarge | Reason::HttpMalformed)),
        "{observation:?}"
    );
}

#[tokio::test]
async fn frame_flood_during_body_is_rejected() {
    let check_flood = |flood: Vec<u8>| async {
        check_script(
            vec![settings_frame(), headers_frame(0, &[]), flood],
            AfterSend::Repeat,
            json!({ "timeout": "30s" }),
        )
        .await
    };

    // This exceeds the flow control window (RFC 9113, section 6.9.1).
    let window_overrun = check_flood(data_frame(0, &[b'x'; 8_192])).await;
    assert_failed(&window_overrun, Reason::HttpMalformed);
    assert!(window_overrun.body_bytes <= 1024 * 1024);

    let padding = [&[255][..], &[0; 255]].concat();
    for flood in [
        data_frame(0, b""),
        data_frame(PADDED, &padding),
        settings_frame(),
        frame(PING, 0, 0, &[0; 8]),
        frame(99, 0, 0, &[0; 1_000]),
    ] {
        let kind = flood[3];
        let observation = check_flood(flood).await;
        assert_eq!(observation.reason, Some(Reason::HttpMalformed), "{kind}: {observation:?}");
        assert_eq!(observation.body_bytes, 0);
    }
}

#[tokio::test]
async fn slow_body_reports_transfer_timeout() {
    let server = Server::spawn(|mut stream| async move {
        let mut request = [0; 4_096];
        drop(stream.read(&mut request).await);
        let mut chunk = [settings_frame(), headers_frame(0, &[])].concat();
        while stream.write_all(&chunk).await.is_ok() {
            chunk = data_frame(0, b".");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await;

    let overrides = json!({ "http": { "version": "2" }, "timeout": "400ms" });
    let observation = check(&server.url("/"), overrides).await;
    assert_failed(&observation, Reason::TimeoutTransfer);
    assert!(observation.body_bytes > 0);
}
