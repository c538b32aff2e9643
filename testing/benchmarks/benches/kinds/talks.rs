//! Benchmark cases for request-response protocols over TCP.

use super::cpu::runtime;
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
struct Talk {
    kind: &'static str,
    more: Value,
    greeting: &'static [u8],
    client: &'static [&'static [u8]],
    server: &'static [&'static [u8]],
}

const MYSQL_OK: &[u8] = b"\x07\0\0\x02\0\0\0\x02\0\0\0";
const WEBSOCKET: &[u8] =
    b"GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
    Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";

pub(crate) fn cases() -> Vec<Case> {
    let user = json!({ "login": { "username": "monitor" } });
    let talks = [
        Talk {
            kind: "tcp",
            more: json!({ "tcp": { "steps": [{ "expect": "hello" }] } }),
            greeting: b"hello\r\n",
            client: &[],
            server: &[],
        },
        Talk {
            kind: "smtp",
            more: json!({}),
            greeting: b"220 mx.example ESMTP\r\n",
            client: &[b"EHLO bench\r\n", b"QUIT\r\n"],
            server: &[b"250-mx.example\r\n250 8BITMIME\r\n", b"221 Bye\r\n"],
        },
        Talk {
            kind: "imap",
            more: json!({}),
            greeting: b"* OK ready\r\n",
            client: &[b"b NOOP\r\n", b"z LOGOUT\r\n"],
            server: &[b"b OK done\r\n", b"* BYE\r\nz OK done\r\n"],
        },
        Talk {
            kind: "redis",
            more: json!({}),
            greeting: b"",
            client: &[b"*1\r\n$4\r\nPING\r\n", b"*1\r\n$4\r\nQUIT\r\n"],
            server: &[b"+PONG\r\n", b"+OK\r\n"],
        },
        Talk {
            kind: "postgres",
            more: user.clone(),
            greeting: b"",
            client: &[
                b"\0\0\0\x16\0\x03\0\0user\0monitor\0\0",
                b"Q\0\0\0\x0dSELECT 1\0",
                b"X\0\0\0\x04",
            ],
            server: &[
                b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I",
                b"D\0\0\0\x0b\0\x01\0\0\0\x011C\0\0\0\x0dSELECT 1\0Z\0\0\0\x05I",
            ],
        },
        Talk {
            kind: "mysql",
            more: user,
            greeting: b"\x4a\0\0\0\x0a10.0.0\0\x01\0\0\0challeng\0\xff\xf7\x2d\x02\0\xff\x81\x15\
                \0\0\0\0\0\0\0\0\0\0e1234567890a\0mysql_native_password\0",
            client: &[
                b"\x28\0\0\x01\0\x82\x08\0\0\0\0\x01\x2d\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0monitor\0",
                b"\x01\0\0\0\x0e",
                b"\x01\0\0\0\x01",
            ],
            server: &[MYSQL_OK, b"\x07\0\0\x01\0\0\0\x02\0\0\0"],
        },
        Talk {
            kind: "websocket",
            more: json!({}),
            greeting: b"",
            client: &[WEBSOCKET, b"\x89\x84\0\0\0\0ping", b"\x88\x82\0\0\0\0\x03\xe8"],
            // The empty first response is replaced by a handshake derived from the client's key.
            server: &[b"", b"\x8a\x04ping"],
        },
    ];
    talks.into_iter().map(case).collect()
}

fn case(talk: Talk) -> Case {
    let Talk { kind, more, greeting, client, server } = talk;
    let port = serve(greeting, server);
    Case::new(kind, port, more, move |to| bare(to, !greeting.is_empty(), client))
}

async fn bare(to: SocketAddr, is_greeted: bool, says: &'static [&'static [u8]]) {
    let mut stream = TcpStream::connect(to).await.expect("connected");
    stream.set_nodelay(true).expect("a socket option");
    let mut heard = [0; 4_096];
    if is_greeted {
        assert_ne!(stream.read(&mut heard).await.expect("a greeting"), 0);
    }
    for words in says {
        stream.write_all(words).await.expect("said");
        // Allow an empty read, because the server may just disconnect after the last request.
        let length = stream.read(&mut heard).await.expect("an answer");
        assert!(length < heard.len());
    }
}

fn serve(greeting: &'static [u8], says: &'static [&'static [u8]]) -> u16 {
    let (listener, port) = listen();
    std::thread::spawn(move || {
        runtime().block_on(async move {
            let listener = TcpListener::from_std(listener).expect("a listener");
            while let Ok((stream, _)) = listener.accept().await {
                // Errors are ignored, because a client may disconnect at any time.
                tokio::spawn(async move { drop(talk(stream, greeting, says).await) });
            }
        });
    });
    port
}

async fn talk(mut stream: TcpStream, greeting: &[u8], says: &[&[u8]]) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    stream.write_all(greeting).await?;
    let mut heard = [0; 4_096];
    for words in says {
        let length = stream.read(&mut heard).await?;
        if length == 0 {
            return Ok(());
        }
        match words.is_empty() {
            true => stream.write_all(&upgrade(&heard[..length])).await?,
            false => stream.write_all(words).await?,
        }
    }
    stream.read(&mut heard).await.map(drop)
}

/// Builds the response that accepts a WebSocket upgrade request.
fn upgrade(request: &[u8]) -> Vec<u8> {
    let request = String::from_utf8_lossy(request);
    let key = request.split("Sec-WebSocket-Key: ").nth(1).and_then(|rest| rest.lines().next());
    let key = key.unwrap_or_default().to_owned() + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    let accepted = STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, key.as_bytes()));
    format!(
        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
         Sec-WebSocket-Accept: {accepted}\r\n\r\n"
    )
    .into_bytes()
}
