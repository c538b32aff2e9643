//! Tests for request and response body compression.

use axum::body::Body;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use http::{HeaderMap, Method, Request};
use http_body_util::BodyExt;
use hyperverge_test_fixtures::app::{TestApp, TestResponse};
use serde_json::json;
use std::io::{Read, Write};
use tower::ServiceExt;

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

async fn post_encoded(app: &TestApp, token: &str, encoding: &str, body: Vec<u8>) -> TestResponse {
    let request = Request::post("/monitors")
        .header("authorization", format!("Bearer {token}"))
        .header("content-type", "application/json")
        .header("idempotency-key", "one")
        .header("content-encoding", encoding);
    app.send(request.body(Body::from(body)).unwrap()).await
}

#[tokio::test]
async fn gzip_request_limit_applies_to_decompressed_size() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let body = json!({ "name": "a", "target": "https://example.com/" }).to_string().into_bytes();
    post_encoded(&app, &token, "gzip", gzip(&body)).await.assert_status(201);
    let uncompressed_response =
        post_encoded(&app, &token, "identity", body.clone()).await.assert_status(201);
    assert_eq!(uncompressed_response.headers["idempotent-replayed"], "true", "the same request");
    post_encoded(&app, &token, "gzip", body.clone()).await.assert_status(400);
    post_encoded(&app, &token, "gzip", gzip(&body)[..20].to_vec()).await.assert_status(400);

    let gzip_bomb = gzip(&vec![b' '; 100 * 1024 * 1024]);
    assert!(gzip_bomb.len() < 1024 * 1024);
    post_encoded(&app, &token, "gzip", gzip_bomb).await.assert_status(413);
    let error = post_encoded(&app, &token, "br", body).await.assert_status(415).json();
    assert!(error["detail"].as_str().unwrap().contains("gzip"), "{error}");
}

/// Sends a request that accepts gzip, and returns the response headers and raw body.
async fn request_with_gzip(
    app: &TestApp,
    method: Method,
    path: &str,
    token: &str,
) -> (HeaderMap, Vec<u8>) {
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
async fn large_responses_are_compressed_when_client_accepts_gzip() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let small_response = request_with_gzip(&app, Method::GET, "/monitors", &token).await;
    assert!(!small_response.0.contains_key("content-encoding"), "a short answer stays plain");

    for name in ["a", "b", "c"] {
        let body = json!({ "name": name, "target": "https://example.com/" });
        app.post("/monitors", &token, body).await.assert_status(201);
    }
    let uncompressed_response = app.get("/monitors", &token).await.assert_status(200);
    assert!(!uncompressed_response.headers.contains_key("content-encoding"));

    let (headers, bytes) = request_with_gzip(&app, Method::GET, "/monitors", &token).await;
    assert_eq!(headers["content-encoding"], "gzip");
    assert!(
        !headers.contains_key("content-length")
            && bytes.len() < uncompressed_response.text.len() / 2
    );
    let mut text = String::new();
    GzDecoder::new(bytes.as_slice()).read_to_string(&mut text).unwrap();
    assert_eq!(text, uncompressed_response.text);
    for headers in [&headers, &uncompressed_response.headers, &small_response.0] {
        assert_eq!(headers["vary"], "accept-encoding");
    }
    let weak_etag = format!("W/{}", uncompressed_response.headers["etag"].to_str().unwrap());
    assert_eq!(headers["etag"], weak_etag.as_str());

    let (head_headers, head_body) =
        request_with_gzip(&app, Method::HEAD, "/monitors", &token).await;
    assert!(head_body.is_empty());
    for name in ["content-encoding", "content-type", "etag", "vary", "cache-control"] {
        assert_eq!(head_headers[name], headers[name], "{name}");
    }
}
