//! Tests against servers that use the wrong protocol or send more than a check reads.

use crate::support::serving::{Server, answer, check, ended, failed, header, ok};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::json;
use tokio::io::AsyncWriteExt;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

#[tokio::test]
async fn greeting_of_mysql_is_no_postgres() {
    for length in [b'I', b'R'] {
        let server = Server::raw(move |mut stream| async move {
            stream
                .write_all(&[&[length], &b"\0\0\0\x0a8.4.2\0abcdefgh"[..]].concat())
                .await
                .unwrap();
            std::future::pending::<()>().await;
        })
        .await;
        failed(
            &check(&server.address.to_string(), json!({ "kind": "postgres" })).await,
            Reason::Response,
        );
    }
}

#[tokio::test]
async fn domain_counts_only_answers_of_a_registry() {
    for (sent, outcome) in [
        (ok(r#"{"ldhName": "a.test"}"#), Outcome::Ok),
        (ok("{}"), Outcome::Unsupported),
        (ok(r#"{"errorCode": 404}"#), Outcome::Fail),
        (answer("404 Not Found", "", ""), Outcome::Fail),
        (answer("404 Not Found", "", "<html>"), Outcome::Unsupported),
    ] {
        let server = Server::saying(sent).await;
        let domain = json!({ "server": server.url("/"), "expect_days": 0, "warn_days": 0 });
        let seen = check("a.test", json!({ "kind": "domain", "domain": domain })).await;
        assert_eq!(seen.outcome, outcome, "{seen:?}");
    }
}

#[tokio::test]
async fn long_websocket_message_is_judged_by_its_beginning() {
    let server = Server::answering(|request| {
        let accept = derive_accept_key(header(request, "sec-websocket-key").unwrap().as_bytes());
        let head = format!("HTTP/1.1 101 Go\r\nSec-WebSocket-Accept: {accept}\r\n\r\n");
        [head.as_bytes(), b"\x81\x7f", &100_000u64.to_be_bytes(), b"EUR", &vec![b'.'; 99_997]]
            .concat()
    })
    .await;
    let url = server.url("/");
    let expecting =
        |text: &str| check(&url, json!({ "kind": "websocket", "websocket": { "expect": text } }));
    ended(&expecting("EUR").await, Outcome::Ok, None);
    failed(&expecting("USD").await, Reason::Response);
}
