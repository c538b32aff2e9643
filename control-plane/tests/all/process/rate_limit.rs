//! Tests for API rate limiting per token and per IP address.

use crate::support::client::{TestSite, credentials};
use crate::support::rate_limit::{LOW_RATE_LIMITS, create_api_token, send_until_rate_limited};
use serde_json::{Value, json};

#[test]
fn rate_limited_token_does_not_affect_other_clients() {
    let site = TestSite::new();
    let server = site.serve(&LOW_RATE_LIMITS);
    let owner = site.create_organisation(&server, "first");
    let token = create_api_token(&owner, "busy");
    let busy_client = owner.with_token(&token);
    let other_client = owner.with_token(&create_api_token(&owner, "other"));
    // Varying the IP address or the header's formatting must not bypass the limit.
    let limited_response = send_until_rate_limited(|n| {
        let header = format!("bearer {}{token}", " ".repeat(n as usize));
        let client = busy_client.with_header("authorization", &header);
        client.with_header("x-forwarded-for", &format!("192.0.2.{n}")).get("/monitors")
    });
    assert!(limited_response.head.contains("\r\nretry-after: 1\r\n"), "{limited_response:?}");
    let problem: Value = serde_json::from_str(&limited_response.body).unwrap();
    assert_eq!(problem["type"], "urn:hyperverge:problem:too-many-requests");

    for client in [&other_client, &owner] {
        assert_eq!(client.get("/api/v1/monitors").status, 200);
    }
    assert_eq!(server.client().get("/api/v1/monitors").status, 401);
    let (_, metrics) = server.get("/metrics");
    assert!(metrics.contains("hyperverge_http_requests_limited_total{limit=\"token\"} 1\n"));

    // The HTTP 429 response must also reach a client that is still uploading its body.
    send_until_rate_limited(|_| busy_client.send("POST", "/api/v1/apply", &vec![b'x'; 8 << 20]));
}

#[test]
fn session_refresh_does_not_reset_rate_limit() {
    let site = TestSite::new();
    let server = site.serve(&[LOW_RATE_LIMITS[0]]);
    site.create_organisation(&server, "first");
    let anonymous_client = server.client();
    let mut tokens =
        anonymous_client.post("/auth/login", &credentials("owner@first.example")).json();
    let is_limited = (0..100).any(|_| {
        let body = json!({ "refresh_token": tokens["refresh_token"] });
        tokens = anonymous_client.post("/auth/refresh", &body).json();
        let client = anonymous_client.with_token(tokens["access_token"].as_str().unwrap());
        (0..5).any(|_| client.get("/monitors").status == 429)
    });
    assert!(is_limited);
}

#[test]
fn invalid_tokens_are_rate_limited_by_address() {
    let site = TestSite::new();
    let server = site.serve(&LOW_RATE_LIMITS);
    let owner = site.create_organisation(&server, "first");
    let ping_path = owner.create_heartbeat_monitor();
    let valid_token = create_api_token(&owner, "unused");
    let page = json!({ "name": "shop", "title": "Shop", "published": true });
    owner.post("/api/v1/status-pages", &page).json();

    let client_from = |address| server.client().with_header("x-forwarded-for", address);
    let flooding_client = client_from("192.0.2.1");
    send_until_rate_limited(|n| {
        flooding_client.with_token(&format!("hv_{n:042}A")).get("/api/v1/monitors")
    });
    send_until_rate_limited(|n| {
        flooding_client.with_token(&format!("a.b.{n}")).get("/api/v1/openapi.json")
    });
    send_until_rate_limited(|n| flooding_client.get(&format!("/ping/unknown-{n}")));

    assert_eq!(flooding_client.with_token(&valid_token).get("/api/v1/monitors").status, 200);
    assert_eq!(client_from("192.0.2.2").get("/api/v1/monitors").status, 401);
    for path in
        [&ping_path, &format!("{ping_path}/fail"), "/ready", "/live", "/status/shop", "/ui/"]
    {
        assert!((0..15).all(|_| flooding_client.get(path).status == 200), "{path}");
    }
}
