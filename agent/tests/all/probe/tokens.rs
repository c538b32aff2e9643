//! Tests for OAuth 2.0 (`http.auth.oauth2`) and other credentials in HTTP-based probes.

use crate::support::serving::{
    Server, answer, check, check_id, context, ended, failed, header, monitor, ok,
};
use futures_util::future::join_all;
use hyperverge_agent::probe::Prepared;
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;

/// Starts a token server that issues `s3cret-token-1`, `s3cret-token-2` and so on for requests that
/// contain `secret`.
async fn provider(secret: &'static str) -> (Server, Arc<AtomicU32>, Value) {
    let issued = Arc::new(AtomicU32::new(0));
    let count = Arc::clone(&issued);
    let server = Server::answering(move |request| {
        if !request.contains(secret) || !request.contains("grant_type=client_credentials&scope=a+b")
        {
            return answer(
                "401 No",
                "",
                r#"{"error": "invalid_client", "error_description": "s3cret+"}"#,
            );
        }
        let token = format!("s3cret-token-{}", count.fetch_add(1, SeqCst) + 1);
        ok(&json!({ "access_token": token, "expires_in": 300 }).to_string())
    })
    .await;
    let client = json!({ "token_url": server.url("/token"), "client_id": "me", "client_secret": "s3cret+", "scopes": ["a", "b"] });
    (server, issued, json!({ "auth": { "oauth2": client } }))
}

/// The Basic `Authorization` header for `me:s3cret%2B`.
const IN_HEADER: &str = "Basic bWU6czNjcmV0JTJC";

/// Starts an HTTP and WebSocket server that accepts tokens numbered `min_token` or higher. Other
/// tokens are echoed in a 401 response.
async fn api(oldest: u32) -> Server {
    Server::answering(move |request| {
        let sent = header(request, "authorization").unwrap_or_default();
        let number =
            sent.strip_prefix("Bearer s3cret-token-").and_then(|it| it.parse::<u32>().ok());
        match header(request, "sec-websocket-key") {
            _ if number < Some(oldest) => answer("401 No", "", &sent),
            None => ok(""),
            Some(key) => {
                let accept = derive_accept_key(key.as_bytes());
                [
                    format!("HTTP/1.1 101 Go\r\nSec-WebSocket-Accept: {accept}\r\n\r\n").as_bytes(),
                    b"\x81\x02ok",
                ]
                .concat()
            }
        }
    })
    .await
}

#[tokio::test]
async fn monitors_share_one_token() {
    for secret in [IN_HEADER, "client_id=me&client_secret=s3cret%2B"] {
        let ((_provider, issued, http), api, context) =
            (provider(secret).await, api(1).await, context());
        let prepare = |n| {
            Prepared::new(&context, &monitor(&api.url(&format!("/{n}")), json!({ "http": http })))
        };
        let (monitors, id): (Vec<_>, _) = ((0..20).map(prepare).collect(), check_id());
        for seen in
            join_all(monitors.iter().chain(&monitors).map(|one| one.run(&context, &id))).await
        {
            ended(&seen, Outcome::Ok, None);
        }
        assert_eq!(issued.load(SeqCst), 1);
    }
}

#[tokio::test]
async fn refused_token_is_renewed_for_every_kind() {
    let flow =
        json!({ "kind": "flow", "flow": { "steps": [{ "name": "a", "path": "/{{uuid}}" }] } });
    for mut fields in
        [json!({}), flow, json!({ "kind": "websocket", "websocket": { "expect": "ok" } })]
    {
        let ((_provider, issued, http), api) = (provider(IN_HEADER).await, api(2).await);
        fields["http"] = http;
        ended(&check(&api.url("/"), fields).await, Outcome::Ok, None);
        assert_eq!(issued.load(SeqCst), 2);
    }
}

#[tokio::test]
async fn target_that_refuses_every_token_costs_one_renewal() {
    let ((_provider, issued, http), context) = (provider(IN_HEADER).await, context());
    let (good, bad) = (api(1).await, api(u32::MAX).await);
    let [good, bad] = [&good, &bad]
        .map(|it| Prepared::new(&context, &monitor(&it.url("/"), json!({ "http": http }))));
    for _ in 0..5 {
        ended(&good.run(&context, &check_id()).await, Outcome::Ok, None);
        let seen = bad.run(&context, &check_id()).await;
        failed(&seen, Reason::Status);
        assert_eq!(String::from_utf8_lossy(&seen.sample), "Bearer ***");
    }
    assert_eq!(issued.load(SeqCst), 2);
}

#[tokio::test]
async fn failing_token_server_is_named_and_does_not_fail_the_target() {
    let ((provider, _, http), api) = (provider("another secret").await, api(1).await);
    let seen = check(&api.url("/"), json!({ "http": http })).await;
    ended(&seen, Outcome::Unsupported, Some(Reason::TokenServer));
    let message = format!(
        "the token server {} gives no token: it answers 401 (invalid_client)",
        provider.address
    );
    assert_eq!(seen.message, message);
}
