//! Tests multi-step HTTP checks (`kind: flow`) against a mock online shop.

use crate::support::serving::{
    Server, assert_failed, assert_outcome, check, header, http_response,
};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};

/// Starts a server that issues a cookie and a token at login, and requires both afterwards.
async fn start_shop() -> Server {
    Server::with_handler(|request| {
        let request_line = request.lines().next().unwrap_or_default();
        let is_logged_in = header(request, "cookie")
            .is_some_and(|cookie| cookie.contains("sid=s3cret-1"))
            && header(request, "authorization").as_deref() == Some("Bearer s3cret/2");
        match request_line {
            "POST /login HTTP/1.1" if request.contains(r#"{"name":"ann"}"#) => http_response(
                "200 OK",
                "Set-Cookie: sid=s3cret-1; Path=/\r\n",
                r#"{"token": "s3cret/2"}"#,
            ),
            _ if !is_logged_in => http_response("401 Unauthorized", "", "who are you?"),
            "GET /orders/s3cret%2F2?x=1 HTTP/1.1" => http_response("200 OK", "", r#"{"id": 7}"#),
            _ => http_response("500 Oops", "", "s3cret/2 is broken"),
        }
    })
    .await
}

async fn run_after_login(server: &Server, mut steps: Value) -> Observation {
    let sign_in = json!({ "name": "sign in", "method": "POST", "path": "/login", "body": "{\"name\":\"ann\"}",
        "take": { "token": "response.json().token" } });
    steps.as_array_mut().expect("steps").insert(0, sign_in);
    let observation =
        check(&server.url("/"), json!({ "kind": "flow", "flow": { "steps": steps } })).await;
    assert!(!format!("{observation:?}").contains("s3cret"), "{observation:?}");
    observation
}

fn step(name: &str, path: &str, overrides: Value) -> Value {
    let mut step =
        json!({ "name": name, "path": path, "headers": { "authorization": "Bearer {{token}}" } });
    for (key, value) in overrides.as_object().expect("an object") {
        step[key] = value.clone();
    }
    step
}

#[tokio::test]
async fn flow_passes_cookies_and_values_between_steps() {
    let server = start_shop().await;
    let order_options =
        json!({ "assert": ["response.json().id == 7"], "take": { "id": "response.json().id" } });
    let observation =
        run_after_login(&server, json!([step("order", "/orders/{{token}}?x=1", order_options)]))
            .await;
    assert_outcome(&observation, Outcome::Ok, None);
    let details =
        serde_json::to_value(observation.details.as_ref().expect("details")).expect("JSON");
    assert_eq!(details["flow"]["passed"], 2, "{details}");
}

#[tokio::test]
async fn flow_failure_message_identifies_failing_step() {
    let server = start_shop().await;
    for (overrides, path, reason) in [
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
        let observation = run_after_login(&server, json!([step("order", path, overrides)])).await;
        assert_failed(&observation, reason);
        assert!(observation.message.starts_with("step 2, order: "), "{}", observation.message);
    }
}

/// Each response contains a secret that would appear in the assertion's message if it weren't
/// redacted.
#[tokio::test]
async fn assertion_messages_redact_received_secrets() {
    for length in [8, 80, 4_000] {
        let secret: String = (0..)
            .flat_map(|n| format!("Zq{n}/").into_bytes())
            .take(length)
            .map(char::from)
            .collect();
        let body = json!({ "token": secret, "padded": format!("{}{secret}", ".".repeat(55)),
            "encoded": secret.replace('/', "%2F"), "end": secret[length - length.min(40)..] });
        let cookie = format!("Set-Cookie: sid={secret}\r\n");
        let cookie_server =
            Server::with_handler(move |_| http_response("200 OK", &cookie, "{}")).await;
        let server =
            Server::with_handler(move |_| http_response("200 OK", "", &body.to_string())).await;
        for (server, steps) in redaction_cases(&server, &cookie_server) {
            let flow = json!({ "kind": "flow", "flow": { "steps": steps } });
            let observation = check(&server.url("/"), flow).await;
            assert_failed(&observation, Reason::Assertion);
            let message = &observation.message;
            assert!(message.contains("***") && !message.contains("Zq"), "{steps}: {message}");
        }
    }
}

/// Returns flows whose last assertion fails on a secret, each with the server to run against.
fn redaction_cases<'a>(server: &'a Server, cookie_server: &'a Server) -> [(&'a Server, Value); 8] {
    let assert_step = |assert: &str, take: Value| json!({ "name": "b", "path": "/", "assert": [assert], "take": take });
    let extract_step = |take: &str| json!({ "name": "a", "path": "/", "take": { "token": take } });
    let token_expression = "response.json().token";
    let padded_token_assertion = "response.json().padded == \"\"";
    let empty_token_assertion = "response.json().token == \"\"";
    let overwrite_step =
        json!({ "name": "c", "path": "/", "take": { "token": "response.status" } });

    [
        (
            server,
            json!([extract_step(token_expression), assert_step(empty_token_assertion, json!({}))]),
        ),
        (
            server,
            json!([extract_step(token_expression), assert_step(padded_token_assertion, json!({}))]),
        ),
        (
            server,
            json!([
                extract_step(token_expression),
                assert_step("response.json().encoded == \"\"", json!({}))
            ]),
        ),
        (
            server,
            json!([
                extract_step(token_expression),
                assert_step("response.json().end == \"\"", json!({}))
            ]),
        ),
        (
            server,
            json!([
                extract_step(&format!("\"Key \" + {token_expression}")),
                assert_step(empty_token_assertion, json!({}))
            ]),
        ),
        (
            server,
            json!([
                extract_step(token_expression),
                overwrite_step,
                assert_step(empty_token_assertion, json!({}))
            ]),
        ),
        (
            server,
            json!([assert_step(
                empty_token_assertion,
                json!({ "a": "response.json().b", "token": token_expression })
            )]),
        ),
        (
            cookie_server,
            json!([assert_step("response.headers[\"set-cookie\"] == \"\"", json!({}))]),
        ),
    ]
}
