//! Fuzzes HTTP (including proxies, cookies and charsets), WebSocket, RDAP and API response
//! handling.

use crate::Target;
use crate::server::{passthrough, seed, tcp_target};
use serde_json::json;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

const OK_RESPONSE: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n{\"a\":\"ok\"}";

pub(crate) fn targets() -> Vec<Target> {
    vec![http(), websocket(), rdap(), api()]
}

fn http() -> Target {
    let digest = json!({ "auth": { "digest": { "username": "a", "password": "made up" } } });
    let proxy = |url| json!({ "target": "https://SERVER/", "http": { "proxy": url } });
    let monitors = [
        json!({ "target": "http://SERVER/", "expect": { "body": "ok" }, "assert": ["response.json().a == 'ok'"] }),
        json!({ "target": "http://SERVER/", "http": digest, "expect": { "body_without": "é" } }),
        proxy("socks5://a:b@SERVER"),
        proxy("http://SERVER"),
    ];
    let redirect = b"HTTP/1.1 302 Found\r\nLocation: /a?b\r\nSet-Cookie: a=b; Path=/; Max-Age=9\r\nContent-Length: 0\r\n\r\n";
    let challenge = b"HTTP/1.1 401 No\r\nWWW-Authenticate: Digest realm=\"a\", nonce=\"b\", qop=\"auth\"\r\n\r\n";

    let seeds = vec![
        seed(0, &[OK_RESPONSE]),
        seed(0, &[redirect, b"", OK_RESPONSE]),
        seed(0, &[b"HTTP/1.1 200 OK\r\nContent-Type: text/html; charset=utf-16\r\n\r\n\xff\xfeo", b"\0k\0"]),
        seed(1, &[b"HTTP/1.1 200 OK\r\nContent-Encoding: deflate\r\n\r\n\x78\x9c\xcb\xcf\x06\0\x01\x4b\0\xdb"]),
        seed(1, &[b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip, br, zstd\r\n\r\n\x28\xb5\x2f\xfd"]),
        seed(1, &[challenge, b"", OK_RESPONSE]),
        seed(2, &[b"\x05\x02", b"\x01\0", b"\x05\0\0\x03\x01a\0\x01"]),
        seed(3, &[b"HTTP/1.1 200 Connected\r\n\r\n"]),
    ];
    tcp_target("http", &monitors, passthrough, seeds)
}

fn websocket() -> Target {
    let monitors = [json!({ "send": "a", "expect": "ok" }), json!({})].map(
        |options| json!({ "kind": "websocket", "target": "ws://SERVER/", "websocket": options }),
    );
    let head: &[u8] = b"HTTP/1.1 101 Go\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ";
    let with_key = |request: &[u8], message: &[u8]| {
        let request = String::from_utf8_lossy(request);
        match request.lines().find_map(|line| line.strip_prefix("Sec-WebSocket-Key: ")) {
            Some(key) => {
                [message, derive_accept_key(key.as_bytes()).as_bytes(), b"\r\n\r\n"].concat()
            }
            None => message.to_vec(),
        }
    };
    let seeds = vec![
        seed(0, &[head, b"\x89\x01a\x01\x01o\x80\x01k\x88\x02\x03\xe8"]),
        seed(1, &[head, b"\x82\x7e\0\x01a", b"\x88\x04\x03\xf0no"]),
    ];
    tcp_target("websocket", &monitors, with_key, seeds)
}

fn rdap() -> Target {
    let options = json!({ "server": "http://SERVER/" });
    let monitor =
        json!({ "kind": "domain", "target": "a.invalid", "interval": "1h", "domain": options });
    let response = br#"{"status":["active"],"events":[{"eventAction":"expiration","eventDate":"2998-09-14T04:00:00.5-05:00"}]}"#;
    let as_body = |_: &[u8], message: &[u8]| [b"HTTP/1.1 200 OK\r\n\r\n", message].concat();
    tcp_target("rdap", &[monitor], as_body, vec![seed(0, &[response])])
}

/// Fuzzes schema validation, timestamp parsing, string functions and measurements.
fn api() -> Target {
    let item = json!({ "properties": { "at": { "pattern": "^\\d" }, "list": { "uniqueItems": true, "items": { "$ref": "#" } } } });
    let monitor = json!({
        "target": "http://SERVER/",
        "warn": { "schema": { "anyOf": [item, { "type": "null" }] } },
        "assert": ["string(timestamp(response.json().at) + duration(response.json().span)) != ''"],
        "measure": {
            "age": "now - timestamp(response.json().at)",
            "part": "response.body.extract('(.)\"').replace('a', 'é').split('é')[0].substring(response.json().from)",
        },
    });
    let response =
        br#"{"at":"2026-01-01T00:00:00.5+01:00","span":"1h","from":0,"list":[{"list":[null]},1]}"#;
    let as_body = |_: &[u8], message: &[u8]| [b"HTTP/1.1 200 OK\r\n\r\n", message].concat();
    let http_date = br#"{"at":"Wed, 31 Dec 2025 23:55:00 GMT","span":"-1.5s"}"#;
    tcp_target("api", &[monitor], as_body, vec![seed(0, &[response]), seed(0, &[http_date])])
}
