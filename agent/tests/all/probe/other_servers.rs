//! Tests against servers that use the wrong protocol or send more than a check reads.

use crate::support::serving::{
    Server, assert_failed, assert_outcome, check, header, http_response, ok_response,
};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::json;
use tokio::io::AsyncWriteExt;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

#[tokio::test]
async fn postgres_check_rejects_mysql_greeting() {
    for length in *b"IR" {
        let server = Server::spawn(move |mut stream| async move {
            stream
                .write_all(&[&[length], &b"\0\0\0\x0a8.4.2\0abcdefgh"[..]].concat())
                .await
                .unwrap();
            std::future::pending::<()>().await;
        })
        .await;
        assert_failed(
            &check(&server.address.to_string(), json!({ "kind": "postgres" })).await,
            Reason::Response,
        );
    }
}

#[tokio::test]
async fn domain_check_ignores_non_rdap_responses() {
    for (response, outcome) in [
        (ok_response(r#"{"ldhName": "a.test"}"#), Outcome::Ok),
        (ok_response("{}"), Outcome::Unsupported),
        (ok_response(r#"{"errorCode": 404}"#), Outcome::Fail),
        (http_response("404 Not Found", "", ""), Outcome::Fail),
        (http_response("404 Not Found", "", "<html>"), Outcome::Unsupported),
    ] {
        let server = Server::with_response(response).await;
        let domain = json!({ "server": server.url("/"), "expect_days": 0, "warn_days": 0 });
        let observation = check("a.test", json!({ "kind": "domain", "domain": domain })).await;
        assert_eq!(observation.outcome, outcome, "{observation:?}");
    }
}

#[tokio::test]
async fn websocket_upgrade_rejected_over_http_1_0_reports_status() {
    let server = Server::with_handler(|_| b"HTTP/1.0 503 Unavailable\r\n\r\n".to_vec()).await;
    let observation = check(&server.url("/"), json!({ "kind": "websocket" })).await;
    assert_failed(&observation, Reason::Status);
    assert!(observation.message.to_string().contains("HTTP 503"), "{observation:?}");
}

#[tokio::test]
async fn oversized_websocket_message_is_searched_up_to_size_limit() {
    let server = Server::with_handler(|request| {
        let accept = derive_accept_key(header(request, "sec-websocket-key").unwrap().as_bytes());
        let head = format!("HTTP/1.1 101 Go\r\nSec-WebSocket-Accept: {accept}\r\n\r\n");
        [head.as_bytes(), b"\x81\x7f", &100_000u64.to_be_bytes(), b"EUR", &vec![b'.'; 99_997]]
            .concat()
    })
    .await;
    let url = server.url("/");
    let check_expecting =
        |text: &str| check(&url, json!({ "kind": "websocket", "websocket": { "expect": text } }));
    assert_outcome(&check_expecting("EUR").await, Outcome::Ok, None);
    assert_failed(&check_expecting("USD").await, Reason::Response);
}
