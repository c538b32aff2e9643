//! The rate limit of the API, by token and by address.

use crate::process::client::{Answer, Client, Site, credentials};
use serde_json::{Value, json};
use std::process::Command;

/// Each client has ten requests at once, and then one in a second.
const LOW: [&str; 3] = [
    "limits.token_requests_per_second=1",
    "limits.address_requests_per_second=1",
    "server.trusted_proxies=127.0.0.1",
];

/// Sends requests until one is refused.
fn refusal(send: impl Fn(u32) -> Answer) -> Answer {
    (0..200).map(send).find(|answer| answer.status == 429).expect("a refusal")
}

fn api_token(owner: &Client, name: &str) -> String {
    let made = owner.post("/api/v1/api-tokens", &json!({ "name": name, "role": "editor" }));
    made.json()["token"].as_str().unwrap().to_owned()
}

#[test]
fn token_at_its_limit_gets_429_and_spares_other_clients() {
    let site = Site::new();
    let program = site.serve(&LOW);
    let owner = site.organisation(&program, "first");
    let token = api_token(&owner, "busy");
    let (busy, other) = (owner.with_token(&token), owner.with_token(&api_token(&owner, "other")));
    // Neither another address nor another spelling of the header is another client.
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
    // A client that is still sending gets its answer too.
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

#[test]
fn command_line_waits_for_the_rate_limit() {
    let site = Site::new();
    let program = site.serve(&LOW);
    let owner = site.organisation(&program, "first");
    let token = api_token(&owner, "script");
    let programs = std::env::var("HYPERVERGE_TEST_BIN_DIR").expect("run the tests by `make test`");
    let mut export = Command::new(format!("{programs}/hyperverge"));
    export.arg("export").env_clear().env("HYPERVERGE_TOKEN", &token);
    export.env("HYPERVERGE_URL", format!("http://{}", program.address));
    refusal(|_| owner.with_token(&token).get("/monitors"));
    // It reads five lists.
    let output = export.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(!program.get("/metrics").1.contains("limited_total{limit=\"token\"} 1\n"));
}
