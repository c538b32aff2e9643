//! Tests that a monitor's secrets never appear in results, even if the server echoes them.

use crate::support::serving::{Server, assert_failed, check, http_response};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE};
use hyperverge_protocol::outcome::{Observation, Reason};
use serde_json::{Value, json};

const SECRETS: [&str; 8] = [
    "query-s3cret/1",
    "header-s3cret+2",
    "cookie-s3cret-3",
    "bearer-s3cret-4",
    "body-s3cret\"5",
    "T00000000/B00000000/path-s3cret-6000000",
    "basic-s3cret-7",
    "cHJvYmU6YmFzaWMtczNjcmV0LTc",
];

fn monitor_with_secrets(auth: Value, overrides: Value) -> (String, Value) {
    let path = "/services/T00000000xxxxxxxx/path-s3cret-6000000?q=query-s3cret%2F1&v=1".to_owned();
    let mut spec = json!({
        "http": {
            "method": "POST",
            "headers": { "X-Key": "header-s3cret+2", "Cookie": "sid=cookie-s3cret-3; a=b" },
            "body": json!({ "password": "body-s3cret\"5" }).to_string(),
            "auth": auth,
        },
    });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    (path, spec)
}

fn assert_no_secrets(observation: &Observation) {
    let texts =
        [observation.message.clone(), String::from_utf8_lossy(&observation.sample).into_owned()];
    for text in texts {
        for secret in SECRETS {
            for encoded in [
                secret.to_owned(),
                STANDARD.encode(secret),
                URL_SAFE.encode(secret),
                secret.replace('/', "%2F").replace('+', "%2B").replace('"', "%22"),
                json!(secret).to_string().trim_matches('"').to_owned(),
            ] {
                assert!(!text.contains(encoded.trim_end_matches('=')), "{secret} is in {text}");
            }
        }
        assert!(!text.contains("s3cret"), "{text}");
    }
}

#[tokio::test]
async fn echoed_secrets_are_redacted() {
    let bearer = json!({ "bearer": "bearer-s3cret-4" });
    let basic = json!({ "basic": { "username": "probe", "password": "basic-s3cret-7" } });
    let handlers: [fn(&str) -> Vec<u8>; 4] = [
        |request| http_response("500 Oh no", "", request),
        |request| http_response("200 OK", "", &request.replace("\r\n", "\n")),
        |request| http_response("200 OK", "", &format!("{}{request}", ".".repeat(700))),
        |request| {
            http_response("200 OK", "", &json!({ "you said": request.lines().last() }).to_string())
        },
    ];

    for handler in handlers {
        let server = Server::with_handler(handler).await;
        for auth in [&bearer, &basic] {
            for failing_expectation in
                [json!({ "expect": { "body": "all is well" } }), json!({ "assert": ["false"] })]
            {
                let (path, spec) = monitor_with_secrets(auth.clone(), failing_expectation);
                let observation = check(&server.url(&path), spec).await;
                assert!(
                    observation.reason.is_some() && !observation.sample.is_empty(),
                    "{observation:?}"
                );
                assert_no_secrets(&observation);
            }
        }
    }
}

#[tokio::test]
async fn truncated_secrets_in_assertion_messages_are_redacted() {
    let server = Server::with_handler(|request| {
        let key = crate::support::serving::header(request, "x-key").unwrap_or_default();
        let padded_key = format!("{}{key}", ".".repeat(50));
        http_response(
            "200 OK",
            "X-Echo: header-s3cret+2\r\n",
            &json!({ "a": key, "b": padded_key }).to_string(),
        )
    })
    .await;

    let assertion = r#"response.headers["x-echo"] + response.json().a + response.json().b == "b""#;
    let (path, spec) = monitor_with_secrets(
        json!({ "bearer": "bearer-s3cret-4" }),
        json!({ "assert": [assertion] }),
    );
    let observation = check(&server.url(&path), spec).await;
    assert_failed(&observation, Reason::Assertion);
    assert!(
        observation.message.contains(r#"response.json().a is "***""#),
        "{}",
        observation.message
    );
    assert!(observation.message.contains("..***\u{2026}\""), "{}", observation.message);
    assert_no_secrets(&observation);
}

#[tokio::test]
async fn body_secrets_are_redacted_in_any_format() {
    let server = Server::with_handler(|request| {
        // Echo only the password, as a failed login page might.
        let password = request.find("s3cret-pa55").map(|start| &request[start..start + 11]);
        http_response(
            "401 No",
            "",
            &format!("login failed for carol with {}", password.unwrap_or("nothing")),
        )
    })
    .await;

    for body in [
        r#"{"query": "mutation { login(user: \"carol\", p: \"s3cret-pa55\") { id } }"}"#,
        "--b\r\nContent-Disposition: form-data; name=\"p\"\r\n\r\ns3cret-pa55\r\n--b--\r\n",
        "{\"user\": \"carol\"}\n{\"p\": \"s3cret-pa55\"}\n",
        "user: carol\np: s3cret-pa55\n",
        "LOGIN carol s3cret-pa55",
        r#"{"user": "carol", "pw": "s3cret-pa55"}"#,
        "user=carol&p=s3cret-pa55",
        "<login><user>carol</user><p>s3cret-pa55</p></login>",
    ] {
        let http = json!({ "method": "POST", "body": body });
        let observation = check(&server.url("/"), json!({ "http": http })).await;
        assert_failed(&observation, Reason::Status);
        let sample = String::from_utf8_lossy(&observation.sample).into_owned();
        assert_eq!(sample, "login failed for carol with ***", "{body}");
    }
}

#[tokio::test]
async fn response_is_fully_redacted_when_request_has_too_many_possible_secrets() {
    let server = Server::with_handler(|request| http_response("401 No", "", request)).await;
    let parts: Vec<String> = (0..300).map(|n| format!("part-{n:03}")).collect();
    let http = json!({ "method": "POST", "body": parts.join(" ") });
    let observation = check(&server.url("/"), json!({ "http": http })).await;
    assert_failed(&observation, Reason::Status);
    let sample = String::from_utf8_lossy(&observation.sample).into_owned();
    assert!(sample.starts_with("***") && !sample.contains("part-"), "{sample}");
}
