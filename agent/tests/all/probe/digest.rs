//! Tests Digest authentication (RFC 7616) against a server that computes the expected response
//! independently.

use crate::support::serving::{Server, check, ended, failed, header, ok, redirect};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

const ASKS: &str = "Digest realm=\"a b\", qop=\"auth\", algorithm=SHA-256, nonce=\"abc123\"";

fn hash(text: &str) -> String {
    hex::encode(Sha256::digest(text))
}

/// Returns `true` if `request` has a valid response to [`CHALLENGE`] for user `mo` and password
/// `s,3`.
fn is_right(request: &str, method: &str, path: &str) -> bool {
    let Some(answer) = header(request, "authorization") else { return false };
    let field = |name: &str| {
        let rest = answer.split(&format!("{name}=")).nth(1).unwrap_or_default();
        rest.trim_start_matches('"').split(['"', ',']).next().unwrap_or_default().to_owned()
    };
    let secret = hash("mo:a b:s,3");
    let asked = hash(&format!("{method}:{path}"));
    let wanted = hash(&format!("{secret}:abc123:{}:{}:auth:{asked}", field("nc"), field("cnonce")));
    field("response") == wanted && field("uri") == path
}

fn unauthorized(asks: &str) -> Vec<u8> {
    format!("HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: {asks}\r\nContent-Length: 0\r\n\r\n")
        .into()
}

fn login(password: &str) -> Value {
    json!({ "auth": { "digest": { "username": "mo", "password": password } } })
}

#[tokio::test]
async fn a_server_that_asks_for_a_digest_gets_one() {
    let server = Server::answering(|request| match request.split(' ').nth(1) {
        Some("/moved") => redirect(302, "/door?x=1"),
        _ if is_right(request, "GET", "/door?x=1") => ok("inside"),
        _ => unauthorized(&format!("Basic realm=\"a b\"\r\nWWW-Authenticate: {ASKS}")),
    })
    .await;
    for path in ["/door?x=1", "/moved"] {
        let more = json!({ "http": login("s,3"), "expect": { "body": "inside" } });
        ended(&check(&server.url(path), more).await, Outcome::Ok, None);
    }

    // With a wrong password, the client gives up after one attempt.
    let seen = check(&server.url("/door?x=1"), json!({ "http": login("wrong") })).await;
    failed(&seen, Reason::Status);
    assert_eq!(seen.status, Some(401));
}

#[tokio::test]
async fn another_origin_gets_no_answer() {
    let there = Server::answering(|request| {
        assert!(!request.to_ascii_lowercase().contains("authorization"), "{request}");
        unauthorized(ASKS)
    })
    .await;
    let away = there.url("/door");
    let server = Server::answering(move |_| redirect(302, &away)).await;
    failed(&check(&server.url("/"), json!({ "http": login("s,3") })).await, Reason::Status);
}
