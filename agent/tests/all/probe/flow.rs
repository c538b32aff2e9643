//! Tests the flow probe against a mock shop.

use crate::support::serving::{Server, answer, check, ended, failed, header};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};

/// Starts a server that issues a cookie and a token at login, and requires both afterwards.
async fn shop() -> Server {
    Server::answering(|request| {
        let first = request.lines().next().unwrap_or_default();
        let is_in = header(request, "cookie").is_some_and(|cookie| cookie.contains("sid=s3cret-1"))
            && header(request, "authorization").as_deref() == Some("Bearer s3cret/2");
        match first {
            "POST /login HTTP/1.1" if request.contains(r#"{"name":"ann"}"#) => {
                answer("200 OK", "Set-Cookie: sid=s3cret-1; Path=/\r\n", r#"{"token": "s3cret/2"}"#)
            }
            _ if !is_in => answer("401 Unauthorized", "", "who are you?"),
            "GET /orders/s3cret%2F2?x=1 HTTP/1.1" => answer("200 OK", "", r#"{"id": 7}"#),
            _ => answer("500 Oops", "", "s3cret/2 is broken"),
        }
    })
    .await
}

async fn go(server: &Server, mut steps: Value) -> Observation {
    let sign_in = json!({ "name": "sign in", "method": "POST", "path": "/login", "body": "{\"name\":\"ann\"}",
        "take": { "token": "response.json().token" } });
    steps.as_array_mut().expect("steps").insert(0, sign_in);
    let seen = check(&server.url("/"), json!({ "kind": "flow", "flow": { "steps": steps } })).await;
    assert!(!format!("{seen:?}").contains("s3cret"), "{seen:?}");
    seen
}

fn step(name: &str, path: &str, more: Value) -> Value {
    let mut step =
        json!({ "name": name, "path": path, "headers": { "authorization": "Bearer {{token}}" } });
    for (key, value) in more.as_object().expect("an object") {
        step[key] = value.clone();
    }
    step
}

#[tokio::test]
async fn a_flow_carries_cookies_and_values() {
    let server = shop().await;
    let order =
        json!({ "assert": ["response.json().id == 7"], "take": { "id": "response.json().id" } });
    let seen = go(&server, json!([step("order", "/orders/{{token}}?x=1", order)])).await;
    ended(&seen, Outcome::Ok, None);
    let shown = serde_json::to_value(seen.details.as_ref().expect("details")).expect("JSON");
    assert_eq!(shown["flow"]["passed"], 2, "{shown}");
}

#[tokio::test]
async fn the_step_that_fails_is_named() {
    let server = shop().await;
    for (more, path, reason) in [
        (json!({}), "/broken", Reason::Status),
        (
            json!({ "assert": ["response.json().id == 8"] }),
            "/orders/{{token}}?x=1",
            Reason::Assertion,
        ),
        (
            json!({ "take": { "a": "response.json().b" } }),
            "/orders/{{token}}?x=1",
            Reason::Assertion,
        ),
    ] {
        let seen = go(&server, json!([step("order", path, more)])).await;
        failed(&seen, reason);
        assert!(seen.message.starts_with("step 2, order: "), "{}", seen.message);
    }
}

/// Each response contains a secret that would appear in the assertion's message if it weren't
/// redacted.
#[tokio::test]
async fn message_shows_no_received_secret() {
    let get = |assert: &str, take: Value| json!({ "name": "b", "path": "/", "assert": [assert], "take": take });
    let first = |take: &str| json!({ "name": "a", "path": "/", "take": { "token": take } });
    let (token, padded) = ("response.json().token", "response.json().padded == \"\"");
    let is_empty = "response.json().token == \"\"";
    for length in [8, 80, 4_000] {
        let secret: String = (0..)
            .flat_map(|n| format!("Zq{n}/").into_bytes())
            .take(length)
            .map(char::from)
            .collect();
        let body = json!({ "token": secret, "padded": format!("{}{secret}", ".".repeat(55)),
            "encoded": secret.replace('/', "%2F"), "end": secret[length - length.min(40)..] });
        let cookie = format!("Set-Cookie: sid={secret}\r\n");
        let with_cookie = Server::answering(move |_| answer("200 OK", &cookie, "{}")).await;
        let server = Server::answering(move |_| answer("200 OK", "", &body.to_string())).await;
        let replaced = json!({ "name": "c", "path": "/", "take": { "token": "response.status" } });
        for (server, steps) in [
            (&server, json!([first(token), get(is_empty, json!({}))])),
            (&server, json!([first(token), get(padded, json!({}))])),
            (&server, json!([first(token), get("response.json().encoded == \"\"", json!({}))])),
            (&server, json!([first(token), get("response.json().end == \"\"", json!({}))])),
            (&server, json!([first(&format!("\"Key \" + {token}")), get(is_empty, json!({}))])),
            (&server, json!([first(token), replaced, get(is_empty, json!({}))])),
            (&server, json!([get(is_empty, json!({ "a": "response.json().b", "token": token }))])),
            (&with_cookie, json!([get("response.headers[\"set-cookie\"] == \"\"", json!({}))])),
        ] {
            let flow = json!({ "kind": "flow", "flow": { "steps": steps } });
            let seen = check(&server.url("/"), flow).await;
            failed(&seen, Reason::Assertion);
            let message = &seen.message;
            assert!(message.contains("***") && !message.contains("Zq"), "{steps}: {message}");
        }
    }
}
