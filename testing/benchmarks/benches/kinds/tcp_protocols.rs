//! Benchmark cases for request-response protocols over TCP.

use super::cpu::current_thread_runtime;
use super::{Case, listen};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde_json::{Value, json};
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// The messages exchanged in one check. The server replies to each request with its next message,
/// and disconnects when it runs out.
struct Script {
    kind: &'static str,
    extra_fields: Value,
    greeting: &'static [u8],
    requests: &'static [&'static [u8]],
    responses: &'static [&'static [u8]],
}

const MYSQL_OK: &[u8] = b"\x07\0\0\x02\0\0\0\x02\0\0\0";
const WEBSOCKET_UPGRADE: &[u8] =
    b"GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
    Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";

pub(crate) fn cases() -> Vec<Case> {
    let login = json!({ "login": { "username": "monitor" } });
    let scripts = [
        Script {
            kind: "tcp",
            extra_fields: json!({ "tcp": { "steps": [{ "expect": "hello" }] } }),
            greeting: b"hello\r\n",
            requests: &[],
            responses: &[],
        },
        Script {
            kind: "smtp",
            extra_fields: json!({}),
            greeting: b"220 mx.example ESMTP\r\n",
            requests: &[b"EHLO bench\r\n", b"QUIT\r\n"],
            responses: &[b"250-mx.example\r\n250 8BITMIME\r\n", b"221 Bye\r\n"],
        },
        Script {
            kind: "imap",
            extra_fields: json!({}),
            greeting: b"* OK ready\r\n",
            requests: &[b"b NOOP\r\n", b"z LOGOUT\r\n"],
            responses: &[b"b OK done\r\n", b"* BYE\r\nz OK done\r\n"],
        },
        Script {
            kind: "redis",
            extra_fields: json!({}),
            greeting: b"",
            requests: &[b"*1\r\n$4\r\nPING\r\n", b"*1\r\n$4\r\nQUIT\r\n"],
            responses: &[b"+PONG\r\n", b"+OK\r\n"],
        },
        Script {
            kind: "postgres",
            extra_fields: login.clone(),
            greeting: b"",
            requests: &[
                b"\0\0\0\x16\0\x03\0\0user\0monitor\0\0",
                b"Q\0\0\0\x0dSELECT 1\0",
                b"X\0\0\0\x04",
            ],
            responses: &[
                b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I",
                b"D\0\0\0\x0b\0\x01\0\0\0\x011C\0\0\0\x0dSELECT 1\0Z\0\0\0\x05I",
            ],
        },
        Script {
            kind: "mysql",
            extra_fields: login,
            greeting: b"\x4a\0\0\0\x0a10.0.0\0\x01\0\0\0challeng\0\xff\xf7\x2d\x02\0\xff\x81\x15\
                \0\0\0\0\0\0\0\0\0\0e1234567890a\0mysql_native_password\0",
            requests: &[
                b"\x28\0\0\x01\0\x82\x08\0\0\0\0\x01\x2d\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0monitor\0",
                b"\x01\0\0\0\x0e",
                b"\x01\0\0\0\x01",
            ],
            responses: &[MYSQL_OK, b"\x07\0\0\x01\0\0\0\x02\0\0\0"],
        },
        Script {
            kind: "websocket",
            extra_fields: json!({}),
            greeting: b"",
            requests: &[WEBSOCKET_UPGRADE, b"\x89\x84\0\0\0\0ping", b"\x88\x82\0\0\0\0\x03\xe8"],
            // The empty first response is replaced by a handshake derived from the client's key.
            responses: &[b"", b"\x8a\x04ping"],
        },
    ];
    scripts.into_iter().map(case).collect()
}

fn case(script: Script) -> Case {
    let Script { kind, extra_fields, greeting, requests, responses } = script;
    let port = serve(greeting, responses);
    Case::new(kind, port, extra_fields, move |addr| {
        baseline_client(addr, !greeting.is_empty(), requests)
    })
}

async fn baseline_client(
    addr: SocketAddr,
    expect_greeting: bool,
    requests: &'static [&'static [u8]],
) {
    let mut stream = TcpStream::connect(addr).await.expect("connected");
    stream.set_nodelay(true).expect("a socket option");
    let mut buf = [0; 4_096];
    if expect_greeting {
        assert_ne!(stream.read(&mut buf).await.expect("a greeting"), 0);
    }
    for request in requests {
        stream.write_all(request).await.expect("said");
        // Allow an empty read, because the server may just disconnect after the last request.
        let length = stream.read(&mut buf).await.expect("an answer");
        assert!(length < buf.len());
    }
}

fn serve(greeting: &'static [u8], responses: &'static [&'static [u8]]) -> u16 {
    let (listener, port) = listen();
    std::thread::spawn(move || {
        current_thread_runtime().block_on(async move {
            let listener = TcpListener::from_std(listener).expect("a listener");
            while let Ok((stream, _)) = listener.accept().await {
                // Errors are ignored, because a client may disconnect at any time.
                tokio::spawn(
                    async move { drop(handle_connection(stream, greeting, responses).await) },
                );
            }
        });
    });
    port
}

async fn handle_connection(
    mut stream: TcpStream,
    greeting: &[u8],
    responses: &[&[u8]],
) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    stream.write_all(greeting).await?;
    let mut buf = [0; 4_096];
    for response in responses {
        let length = stream.read(&mut buf).await?;
        if length == 0 {
            return Ok(());
        }
        if response.is_empty() {
            stream.write_all(&upgrade_response(&buf[..length])).await?
        } else {
            stream.write_all(response).await?
        }
    }
    stream.read(&mut buf).await.map(drop)
}

/// Builds the response that accepts a WebSocket upgrade request.
fn upgrade_response(request: &[u8]) -> Vec<u8> {
    let request = String::from_utf8_lossy(request);
    let key = request.split("Sec-WebSocket-Key: ").nth(1).and_then(|rest| rest.lines().next());
    let key = key.unwrap_or_default().to_owned() + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    let accept_key = STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, key.as_bytes()));
    format!(
        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
         Sec-WebSocket-Accept: {accept_key}\r\n\r\n"
    )
    .into_bytes()
}
