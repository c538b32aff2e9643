//! Tests for GraphQL, streaming responses, large bodies, schema formats and content types.

use crate::support::serving::{Server, answer, check, ended, failed, header, ok, read_request};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};
use std::future::pending;
use tokio::io::AsyncWriteExt;

async fn judged(body: &str, monitor: Value) -> Observation {
    check(&Server::saying(ok(body)).await.url("/"), monitor).await
}

/// Starts a server that sends `events` and then keeps the stream open.
async fn stream(events: &'static str) -> Server {
    Server::raw(move |mut stream| async move {
        read_request(&mut stream).await;
        let head = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n";
        stream.write_all(format!("{head}{events}").as_bytes()).await.expect("sent");
        pending().await
    })
    .await
}

#[tokio::test]
async fn graphql_is_posted_and_fails_on_errors() {
    let server = Server::answering(|request| {
        assert!(request.starts_with("POST ") && header(request, "content-type").is_some());
        match request.ends_with(r#"{"query":"{ a }","variables":{"id":1}}"#) {
            true => ok(r#"{"data": {"a": 1}, "errors": []}"#),
            false => ok(r#"{"data": {"a": null}, "errors": [{"message": "no such order"}]}"#),
        }
    })
    .await;

    let asking =
        |id: u8| json!({ "http": { "graphql": { "query": "{ a }", "variables": { "id": id } } } });
    ended(&check(&server.url("/"), asking(1)).await, Outcome::Ok, None);
    let seen = check(&server.url("/"), asking(2)).await;
    failed(&seen, Reason::Response);
    assert_eq!(seen.message, "the GraphQL answer has an error: no such order");
    for body in ["<html>", "{}", r#"{"data": null}"#] {
        failed(&judged(body, asking(1)).await, Reason::Response);
    }
}

#[tokio::test]
async fn stream_is_up_when_its_expectations_hold() {
    let url = stream("data: price 7\n\n").await;
    let with = |expect: Value, timeout| json!({ "http": { "stream": true }, "expect": expect, "timeout": timeout });
    let seen = check(&url.url("/"), with(json!({ "body_regex": "price [0-9]" }), "60s")).await;
    ended(&seen, Outcome::Ok, None);
    assert!(seen.details.and_then(|it| it.http?.first_byte_us).is_some());
    failed(
        &check(&url.url("/"), with(json!({ "body": "later", "body_without": "7" }), "60s")).await,
        Reason::Body,
    );

    let missing = check(&url.url("/"), with(json!({ "body": "later" }), "2s")).await;
    assert_eq!(missing.message, r#"after 2s of the stream, the body does not contain "later""#);
    failed(
        &check(&stream("").await.url("/"), with(json!({}), "2s")).await,
        Reason::TimeoutTransfer,
    );

    let stored = check(&url.url("/"), json!({ "timeout": "2s" })).await;
    assert!(stored.message.ends_with("set `http.stream`"), "{}", stored.message);
}

#[tokio::test]
async fn first_byte_has_a_limit_that_an_empty_body_misses() {
    let limited = json!({ "warn": { "first_byte": "5s" } });
    ended(&judged("a", limited.clone()).await, Outcome::Ok, None);
    ended(&judged("", limited).await, Outcome::Degraded, Some(Reason::Latency));
}

#[tokio::test]
async fn cut_body_cannot_show_that_a_text_is_absent() {
    let cut = |mut monitor: Value| {
        monitor["http"] = json!({ "body_limit": 4 });
        judged("all is Fatal", monitor)
    };
    for monitor in [
        json!({ "expect": { "body_without": "Fatal" } }),
        json!({ "assert": ["!response.body.contains('Fatal')"] }),
        json!({ "assert": ["response.body.contains('Fatal') != true"] }),
    ] {
        ended(&cut(monitor).await, Outcome::Degraded, Some(Reason::BodyTooLarge));
    }
    ended(&cut(json!({ "assert": ["response.body.contains('all')"] })).await, Outcome::Ok, None);
}

#[tokio::test]
async fn large_list_is_judged_with_a_raised_limit() {
    let list = json!(vec![json!({ "id": 1, "name": "abc" }); 70_000]).to_string();
    let mut monitor =
        json!({ "timeout": "60s", "warn": { "schema": { "items": { "required": ["id"] } } } });
    assert!(judged(&list, monitor.clone()).await.message.ends_with("raise `http.body_limit`"));
    monitor["http"] = json!({ "body_limit": 2_000_000 });
    ended(&judged(&list, monitor.clone()).await, Outcome::Ok, None);
    let step = json!({ "name": "list", "path": "/", "warn": monitor["warn"] });
    let flow = json!({ "kind": "flow", "timeout": "60s", "http": monitor["http"], "flow": { "steps": [step] } });
    ended(&judged(&list, flow).await, Outcome::Ok, None);
}

#[tokio::test]
async fn body_is_read_up_to_the_highest_limit() {
    let body = "a".repeat(16 * 1024 * 1024 - 1) + "z";
    let monitor = json!({ "timeout": "60s", "http": { "body_limit": body.len() }, "expect": { "body": "z" } });
    ended(&judged(&body, monitor).await, Outcome::Ok, None);
}

#[tokio::test]
async fn formats_count_only_where_the_schema_asks() {
    let with =
        |asks: bool| json!({ "warn": { "schema": { "format": "uuid", "x-check-formats": asks } } });
    ended(&judged(r#""a""#, with(false)).await, Outcome::Ok, None);
    assert_eq!(
        judged(r#""a""#, with(true)).await.message,
        "the answer breaks the schema: $ is no uuid (format)"
    );
}

#[tokio::test]
async fn choice_blames_the_branch_that_the_answer_means() {
    let branch =
        |kind, field| json!({ "required": [field], "properties": { "kind": { "const": kind } } });
    let schema = json!({ "oneOf": [branch("card", "digits"), branch("transfer", "account")] });
    for (kind, blamed) in
        [("card", "$.digits is missing"), ("transfer", "$.account is missing"), ("cash", "$.kind")]
    {
        let seen =
            judged(&json!({ "kind": kind }).to_string(), json!({ "warn": { "schema": schema } }))
                .await;
        assert!(seen.message.contains(blamed), "{}", seen.message);
    }
}

#[tokio::test]
async fn wrong_content_type_degrades_and_is_named() {
    let server = Server::saying(answer("200 OK", "Content-Type: text/html\r\n", "{}")).await;
    let seen =
        check(&server.url("/"), json!({ "warn": { "headers": { "Content-Type": "json" } } })).await;
    ended(&seen, Outcome::Degraded, Some(Reason::Header));
    assert!(seen.message.ends_with("it is text/html"), "{}", seen.message);
}
