//! Tests for behaviour common to all endpoints: the error format, response headers and request
//! limits.

use axum::body::Body;
use http::header::CONTENT_TYPE;
use http::{Method, Request};
use hyperverge_test_fixtures::app::TestApp;
use serde_json::{Value, json};

#[tokio::test]
async fn unknown_path_and_wrong_method_return_problem_details() {
    let app = TestApp::new().await;
    let response = app.get("/nowhere", "").await.assert_status(404);
    let problem = response.json();
    assert_eq!(response.headers[CONTENT_TYPE], "application/problem+json");
    assert_eq!(problem["status"], 404);
    assert_eq!(problem["type"], "urn:hyperverge:problem:not-found");
    assert_eq!(problem["detail"], "there is nothing at this path");
    assert_eq!(problem["instance"], response.headers["x-request-id"].to_str().unwrap());

    let response = app.request(Method::PUT, "/auth/login", "", json!({})).await.assert_status(405);
    assert_eq!(response.headers["allow"], "POST");
    assert_eq!(response.json()["title"], "Method not allowed");
}

#[tokio::test]
async fn responses_include_security_headers_and_request_id() {
    let app = TestApp::new().await;
    let request = Request::get("/nowhere").header("x-request-id", "from-the-client.1");
    let response = app.send(request.body(Body::empty()).unwrap()).await;
    assert_eq!(response.headers["x-request-id"], "from-the-client.1");
    assert_eq!(response.headers["x-content-type-options"], "nosniff");
    let policy = response.headers["content-security-policy"].to_str().unwrap();
    assert!(policy.starts_with("default-src 'none'") && !policy.contains("unsafe"));
    assert!(!response.headers.contains_key("strict-transport-security"));

    let request = Request::get("/nowhere").header("x-request-id", "<script>");
    let response = app.send(request.body(Body::empty()).unwrap()).await;
    assert_ne!(response.headers["x-request-id"], "<script>");
}

#[tokio::test]
async fn oversized_or_non_json_bodies_are_rejected() {
    let app = TestApp::new().await;
    let post = async |content_type: &'static str, body: Vec<u8>| {
        let request = Request::post("/auth/login").header(CONTENT_TYPE, content_type);
        app.send(request.body(Body::from(body)).unwrap()).await
    };
    let too_large = post("application/json", vec![b' '; 1024 * 1024 + 1]).await.assert_status(413);
    assert_eq!(too_large.json()["type"], "urn:hyperverge:problem:too-large");
    post("text/plain", b"{}".to_vec()).await.assert_status(415);
    post("application/json", b"{".to_vec()).await.assert_status(400);
    post("application/json", b"[]".to_vec()).await.assert_status(400);
    let too_deep = post("application/json", vec![b'['; 100_000]).await.assert_status(400);
    assert!(too_deep.json()["detail"].as_str().unwrap().len() < 500);
}

#[tokio::test]
async fn cross_site_writes_are_forbidden() {
    let app = TestApp::new().await;
    let request = Request::post("/auth/login")
        .header("sec-fetch-site", "cross-site")
        .header(CONTENT_TYPE, "application/json");
    app.send(request.body(Body::from("{}")).unwrap()).await.assert_status(403);
}

#[tokio::test]
async fn requests_are_counted_by_status() {
    let app = TestApp::new().await;
    app.get("/nowhere", "").await.assert_status(404);
    let metrics = app.shared.metrics.render().unwrap();
    assert!(metrics.contains("http_requests_total{status=\"404\"} 1"), "{metrics}");
    assert!(metrics.contains("http_request_duration_seconds_count 1"));
}

#[tokio::test]
async fn invalid_token_returns_unauthorized() {
    let app = TestApp::new().await;
    for token in ["", "abc", "a.b.c"] {
        let response = app.post("/auth/logout", token, Value::Null).await.assert_status(401);
        assert_eq!(response.headers["www-authenticate"], "Bearer");
    }
}
