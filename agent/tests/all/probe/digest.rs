//! Tests Digest authentication (RFC 7616) against a server that computes the expected response
//! independently.

use crate::support::serving::{
    Server, assert_failed, assert_outcome, check, header, ok_response, redirect,
};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

const CHALLENGE: &str = "Digest realm=\"a b\", qop=\"auth\", algorithm=SHA-256, nonce=\"abc123\"";

fn hash(text: &str) -> String {
    hex::encode(Sha256::digest(text))
}

/// Returns `true` if `request` has a valid response to [`CHALLENGE`] for user `mo` and password
/// `s,3`.
fn is_authorised(request: &str, method: &str, path: &str) -> bool {
    let Some(authorization) = header(request, "authorization") else { return false };
    let field = |name: &str| {
        let rest = authorization.split(&format!("{name}=")).nth(1).unwrap_or_default();
        rest.trim_start_matches('"').split(['"', ',']).next().unwrap_or_default().to_owned()
    };
    let credentials_hash = hash("mo:a b:s,3");
    let request_hash = hash(&format!("{method}:{path}"));
    let expected = hash(&format!(
        "{credentials_hash}:abc123:{}:{}:auth:{request_hash}",
        field("nc"),
        field("cnonce")
    ));
    field("response") == expected && field("uri") == path
}

fn unauthorized(challenge: &str) -> Vec<u8> {
    format!(
        "HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: {challenge}\r\nContent-Length: 0\r\n\r\n"
    )
    .into()
}

fn digest_auth(password: &str) -> Value {
    json!({ "auth": { "digest": { "username": "mo", "password": password } } })
}

#[tokio::test]
async fn digest_challenge_is_answered() {
    let server = Server::with_handler(|request| match request.split(' ').nth(1) {
        Some("/moved") => redirect(302, "/door?x=1"),
        _ if is_authorised(request, "GET", "/door?x=1") => ok_response("inside"),
        _ => unauthorized(&format!("Basic realm=\"a b\"\r\nWWW-Authenticate: {CHALLENGE}")),
    })
    .await;
    for path in ["/door?x=1", "/moved"] {
        let overrides = json!({ "http": digest_auth("s,3"), "expect": { "body": "inside" } });
        assert_outcome(&check(&server.url(path), overrides).await, Outcome::Ok, None);
    }

    // With a wrong password, the client gives up after one attempt.
    let observation =
        check(&server.url("/door?x=1"), json!({ "http": digest_auth("wrong") })).await;
    assert_failed(&observation, Reason::Status);
    assert_eq!(observation.status, Some(401));
}

#[tokio::test]
async fn cross_origin_digest_challenge_is_ignored() {
    let other_server = Server::with_handler(|request| {
        assert!(!request.to_ascii_lowercase().contains("authorization"), "{request}");
        unauthorized(CHALLENGE)
    })
    .await;
    let location = other_server.url("/door");
    let server = Server::with_handler(move |_| redirect(302, &location)).await;
    assert_failed(
        &check(&server.url("/"), json!({ "http": digest_auth("s,3") })).await,
        Reason::Status,
    );
}
