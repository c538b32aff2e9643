//! Tests for request and response body compression.

use axum::body::Body;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use http::{HeaderMap, Method, Request};
use http_body_util::BodyExt;
use hyperverge_test_fixtures::app::{Answer, App};
use serde_json::json;
use std::io::{Read, Write};
use tower::ServiceExt;

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

async fn post(app: &App, token: &str, coding: &str, body: Vec<u8>) -> Answer {
    let request = Request::post("/monitors")
        .header("authorization", format!("Bearer {token}"))
        .header("content-type", "application/json")
        .header("idempotency-key", "one")
        .header("content-encoding", coding);
    app.send(request.body(Body::from(body)).unwrap()).await
}

#[tokio::test]
async fn a_body_may_be_gzip_and_the_limit_holds_for_what_it_becomes() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let body = json!({ "name": "a", "target": "https://example.com/" }).to_string().into_bytes();
    post(&app, &token, "gzip", gzip(&body)).await.expect(201);
    let plain = post(&app, &token, "identity", body.clone()).await.expect(201);
    assert_eq!(plain.headers["idempotent-replayed"], "true", "the same request");
    post(&app, &token, "gzip", body.clone()).await.expect(400);
    post(&app, &token, "gzip", gzip(&body)[..20].to_vec()).await.expect(400);

    let grows = gzip(&vec![b' '; 100 * 1024 * 1024]);
    assert!(grows.len() < 1024 * 1024);
    post(&app, &token, "gzip", grows).await.expect(413);
    let refused = post(&app, &token, "br", body).await.expect(415).json();
    assert!(refused["detail"].as_str().unwrap().contains("gzip"), "{refused}");
}

/// Sends a request that accepts gzip, and returns the response headers and raw body.
async fn compressed(app: &App, method: Method, path: &str, token: &str) -> (HeaderMap, Vec<u8>) {
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header("authorization", format!("Bearer {token}"))
        .header("accept-encoding", "gzip, br");
    let response = app.router.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
    let (parts, body) = response.into_parts();
    (parts.headers, body.collect().await.unwrap().to_bytes().to_vec())
}

#[tokio::test]
async fn long_answers_are_compressed_for_clients_that_accept_it() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let empty = compressed(&app, Method::GET, "/monitors", &token).await;
    assert!(!empty.0.contains_key("content-encoding"), "a short answer stays plain");

    for name in ["a", "b", "c"] {
        let body = json!({ "name": name, "target": "https://example.com/" });
        app.post("/monitors", &token, body).await.expect(201);
    }
    let plain = app.get("/monitors", &token).await.expect(200);
    assert!(!plain.headers.contains_key("content-encoding"));

    let (headers, bytes) = compressed(&app, Method::GET, "/monitors", &token).await;
    assert_eq!(headers["content-encoding"], "gzip");
    assert!(!headers.contains_key("content-length") && bytes.len() < plain.text.len() / 2);
    let mut text = String::new();
    GzDecoder::new(bytes.as_slice()).read_to_string(&mut text).unwrap();
    assert_eq!(text, plain.text);
    for headers in [&headers, &plain.headers, &empty.0] {
        assert_eq!(headers["vary"], "accept-encoding");
    }
    let weak = format!("W/{}", plain.headers["etag"].to_str().unwrap());
    assert_eq!(headers["etag"], weak.as_str());

    let (head, nothing) = compressed(&app, Method::HEAD, "/monitors", &token).await;
    assert!(nothing.is_empty());
    for name in ["content-encoding", "content-type", "etag", "vary", "cache-control"] {
        assert_eq!(head[name], headers[name], "{name}");
    }
}
