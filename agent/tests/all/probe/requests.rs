//! Tests for the requests that HTTP checks send.

use crate::support::serving::{Server, assert_outcome, check, header, ok_response};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

/// Runs a check of `path` and returns the request that the server received.
async fn capture_request(path: &str, http: Value) -> String {
    let captured_request = Arc::new(Mutex::new(String::new()));
    let log = Arc::clone(&captured_request);
    let server = Server::with_handler(move |request| {
        request.clone_into(&mut log.lock().expect("the log"));
        ok_response("")
    })
    .await;
    let observation = check(&server.url(path), json!({ "http": http })).await;
    assert_outcome(&observation, Outcome::Ok, None);

    let request = captured_request.lock().expect("the log").clone();
    let first_header = request.lines().nth(1).map(str::to_ascii_lowercase);
    assert_eq!(first_header, Some(format!("host: {}", server.address)));
    assert_eq!(header(&request, "connection").as_deref(), Some("close"));
    request
}

#[tokio::test]
async fn request_includes_identification_headers() {
    let request = capture_request("/a%20b?q=1#part", json!({})).await;
    assert!(request.starts_with("GET /a%20b?q=1 HTTP/1.1\r\n"), "{request}");
    assert_eq!(header(&request, "user-agent").as_deref(), Some("hyperverge-agent/1.2.3"));
    assert_eq!(header(&request, "x-hyperverge-check").as_deref(), Some("shop/eu-west/42"));
}

#[tokio::test]
async fn default_headers_can_be_overridden_or_removed() {
    let request = capture_request(
        "/",
        json!({ "headers": { "user-agent": "mine", "X-Hyperverge-Check": "", "Accept": "text/html" } }),
    )
    .await;
    assert_eq!(header(&request, "user-agent").as_deref(), Some("mine"));
    assert_eq!(header(&request, "accept").as_deref(), Some("text/html"));
    assert_eq!(header(&request, "x-hyperverge-check"), None);

    let request = capture_request(
        "/",
        json!({ "headers": { "User-Agent": "", "X-Hyperverge-Check": "mine" } }),
    )
    .await;
    assert_eq!(header(&request, "user-agent"), None);
    assert_eq!(header(&request, "x-hyperverge-check").as_deref(), Some("mine"));
}

#[tokio::test]
async fn request_includes_content_length() {
    let request = capture_request("/", json!({ "method": "POST", "body": "{\"a\": \"é\"}" })).await;
    assert!(request.starts_with("POST / HTTP/1.1\r\n") && request.ends_with("{\"a\": \"é\"}"));
    assert_eq!(header(&request, "content-length").as_deref(), Some("11"));

    let request = capture_request("/", json!({ "method": "DELETE" })).await;
    assert!(request.starts_with("DELETE / HTTP/1.1\r\n"), "{request}");
    assert_eq!(header(&request, "content-length"), None);
    let request = capture_request("/", json!({ "method": "POST" })).await;
    assert_eq!(header(&request, "content-length").as_deref(), Some("0"));
}

#[tokio::test]
async fn head_response_body_is_not_read() {
    let server = Server::with_response("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n").await;
    let observation = check(&server.url("/"), json!({ "http": { "method": "HEAD" } })).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.body_bytes, 0);
}

#[tokio::test]
async fn failure_messages_contain_no_secrets() {
    let http = json!({ "headers": { "Authorization": "hunter2" } });
    let server = Server::with_response("HTTP/1.1 500 hunter2\r\nX: hunter2\r\n\r\n").await;
    let observation = check(&server.url("/hunter2?key=hunter2"), json!({ "http": http })).await;
    assert_eq!(observation.reason, Some(Reason::Status));
    assert!(!observation.message.contains("hunter2"), "{}", observation.message);

    let target = server.url("/hunter2?key=hunter2");
    drop(server);
    let observation = check(&target, json!({ "http": http })).await;
    assert!(!observation.message.contains("hunter2"), "{}", observation.message);
}
