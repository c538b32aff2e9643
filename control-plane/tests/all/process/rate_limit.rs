//! Tests for API rate limiting per token and per IP address.

use crate::support::client::{Site, credentials};
use crate::support::rate_limit::{LOW, api_token, refusal};
use serde_json::{Value, json};

#[test]
fn token_at_its_limit_gets_429_and_spares_other_clients() {
    let site = Site::new();
    let program = site.serve(&LOW);
    let owner = site.organisation(&program, "first");
    let token = api_token(&owner, "busy");
    let (busy, other) = (owner.with_token(&token), owner.with_token(&api_token(&owner, "other")));
    // Varying the IP address or the header's formatting must not bypass the limit.
    let refused = refusal(|n| {
        let header = format!("bearer {}{token}", " ".repeat(n as usize));
        let client = busy.with("authorization", &header);
        client.with("x-forwarded-for", &format!("192.0.2.{n}")).get("/monitors")
    });
    assert!(refused.head.contains("\r\nretry-after: 1\r\n"), "{refused:?}");
    let problem: Value = serde_json::from_str(&refused.body).unwrap();
    assert_eq!(problem["type"], "urn:hyperverge:problem:too-many-requests");

    for client in [&other, &owner] {
        assert_eq!(client.get("/api/v1/monitors").status, 200);
    }
    assert_eq!(program.client().get("/api/v1/monitors").status, 401);
    let (_, metrics) = program.get("/metrics");
    assert!(metrics.contains("hyperverge_http_requests_limited_total{limit=\"token\"} 1\n"));

    // The HTTP 429 response must also reach a client that is still uploading its body.
    refusal(|_| busy.send("POST", "/api/v1/apply", &vec![b'x'; 8 << 20]));
}

#[test]
fn refreshed_session_keeps_its_allowance() {
    let site = Site::new();
    let program = site.serve(&[LOW[0]]);
    site.organisation(&program, "first");
    let anonymous = program.client();
    let mut tokens = anonymous.post("/auth/login", &credentials("owner@first.example")).json();
    let is_refused = (0..100).any(|_| {
        let body = json!({ "refresh_token": tokens["refresh_token"] });
        tokens = anonymous.post("/auth/refresh", &body).json();
        let client = anonymous.with_token(tokens["access_token"].as_str().unwrap());
        (0..5).any(|_| client.get("/monitors").status == 429)
    });
    assert!(is_refused);
}

#[test]
fn made_up_tokens_use_up_only_their_address() {
    let site = Site::new();
    let program = site.serve(&LOW);
    let owner = site.organisation(&program, "first");
    let (job, unused) = (owner.new_job(), api_token(&owner, "unused"));
    let page = json!({ "name": "shop", "title": "Shop", "published": true });
    owner.post("/api/v1/status-pages", &page).json();

    let from = |address| program.client().with("x-forwarded-for", address);
    let flood = from("192.0.2.1");
    refusal(|n| flood.with_token(&format!("hv_{n:042}A")).get("/api/v1/monitors"));
    refusal(|n| flood.with_token(&format!("a.b.{n}")).get("/api/v1/openapi.json"));
    refusal(|n| flood.get(&format!("/ping/unknown-{n}")));

    assert_eq!(flood.with_token(&unused).get("/api/v1/monitors").status, 200);
    assert_eq!(from("192.0.2.2").get("/api/v1/monitors").status, 401);
    for path in [&job, &format!("{job}/fail"), "/ready", "/live", "/status/shop", "/ui/"] {
        assert!((0..15).all(|_| flood.get(path).status == 200), "{path}");
    }
}
