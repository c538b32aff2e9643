//! Tests for cross-host steps, retries, clean-up, placeholders, schemas and measurements in flows.

use crate::support::serving::{Server, answer, check, ended, failed, header, ok};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

type Log = Arc<Mutex<Vec<String>>>;

/// Starts a server that responds with the number of requests it has received.
async fn counting() -> (Server, Log) {
    let heard = Log::default();
    let log = Arc::clone(&heard);
    let server = Server::answering(move |request| {
        let mut log = log.lock().expect("the log");
        log.push(request.to_owned());
        match request.contains("/broken") {
            true => answer("500 Oops", "", ""),
            false => ok(&json!({ "count": log.len(), "price": "2.5" }).to_string()),
        }
    })
    .await;
    (server, heard)
}

fn paths(log: &Log) -> Vec<String> {
    log.lock()
        .expect("the log")
        .iter()
        .map(|request| request.split(' ').nth(1).expect("a path").to_owned())
        .collect()
}

async fn flow(server: &Server, steps: Value, mut more: Value) -> Observation {
    more["kind"] = json!("flow");
    more["flow"] = json!({ "steps": steps });
    check(&server.url("/"), more).await
}

#[tokio::test]
async fn each_host_gets_only_its_own_credentials() {
    let ((own, own_log), (other, other_log)) = (counting().await, counting().await);
    let steps = json!([
        { "name": "a", "path": "/", "take": { "n": "response.json().count" } },
        { "name": "b", "url": other.url("/{{n}}"), "assert": ["response.json().count == values.n"] },
        { "name": "c", "url": other.url("/"), "auth": { "bearer": "other-{{n}}" } },
        { "name": "d", "path": "/{{n}}" },
    ]);
    ended(
        &flow(&own, steps, json!({ "http": { "auth": { "bearer": "own" } } })).await,
        Outcome::Ok,
        None,
    );
    let sent = |log: &Log| {
        log.lock().unwrap().iter().map(|it| header(it, "authorization")).collect::<Vec<_>>()
    };
    assert_eq!(sent(&own_log), vec![Some("Bearer own".to_owned()); 2]);
    assert_eq!(sent(&other_log), [None, Some("Bearer other-1".to_owned())]);
}

#[tokio::test]
async fn step_repeats_until_its_condition_holds() {
    let (server, log) = counting().await;
    let steps = |count: u32| json!([{ "name": "a", "path": "/", "until": format!("response.json().count == {count}"), "every": "100ms" }]);
    ended(&flow(&server, steps(3), json!({})).await, Outcome::Ok, None);
    assert_eq!(paths(&log).len(), 3);
    let seen = flow(&server, steps(0), json!({ "timeout": "1s" })).await;
    failed(&seen, Reason::Assertion);
    assert!(seen.message.contains("`response.json().count == 0` is false"), "{seen:?}");
}

#[tokio::test]
async fn cleanup_runs_after_a_failure_if_its_values_are_there() {
    let (server, log) = counting().await;
    let steps = json!([
        { "name": "create", "path": "/create", "take": { "id": "response.json().count" } },
        { "name": "pay", "path": "/broken", "take": { "payment": "response.json().count" } },
        { "name": "read", "path": "/read" },
        { "name": "refund", "path": "/refund/{{payment}}", "cleanup": true },
        { "name": "delete", "path": "/delete/{{id}}", "cleanup": true },
    ]);
    let seen = flow(&server, steps, json!({})).await;
    failed(&seen, Reason::Status);
    assert_eq!((seen.status, &seen.message[..12]), (Some(500), "step 2, pay:"));
    assert_eq!(paths(&log), ["/create", "/broken", "/delete/1"]);
}

#[tokio::test]
async fn uuid_is_new_for_each_check_and_yields_to_a_taken_value() {
    let (server, log) = counting().await;
    let steps = json!([
        { "name": "a", "path": "/{{uuid}}" },
        { "name": "b", "path": "/{{uuid}}", "take": { "uuid": "'own'" } },
        { "name": "c", "path": "/{{uuid}}" },
    ]);
    for _ in 0..2 {
        ended(&flow(&server, steps.clone(), json!({})).await, Outcome::Ok, None);
    }
    let paths = paths(&log);
    assert!(paths[0] == paths[1] && paths[0] != paths[3] && paths[0].len() == 37, "{paths:?}");
    assert_eq!(paths[2], "/own");
}

#[tokio::test]
async fn http_monitor_fills_placeholders_only_on_request() {
    let (server, log) = counting().await;
    for placeholders in [false, true] {
        let http = json!({ "method": "POST", "body": "{{uuid}}", "placeholders": placeholders, "auth": { "bearer": "own" } });
        ended(&check(&server.url("/"), json!({ "http": http })).await, Outcome::Ok, None);
        let request = log.lock().unwrap().pop().unwrap();
        assert_eq!(request.ends_with("{{uuid}}"), !placeholders, "{request}");
        assert_eq!(header(&request, "authorization").as_deref(), Some("Bearer own"));
    }
}

#[tokio::test]
async fn broken_schema_warns_or_fails_and_keeps_the_measurements() {
    let (server, _) = counting().await;
    let schema = json!({ "schema": { "properties": { "price": { "type": "number" } } } });
    let measure = json!({ "price": "response.json().price", "absent": "response.json().absent" });
    for (section, outcome) in [("warn", Outcome::Degraded), ("expect", Outcome::Fail)] {
        let seen = check(&server.url("/"), json!({ section: schema, "measure": measure })).await;
        ended(&seen, outcome, Some(Reason::Schema));
        assert_eq!(json!(seen.details.unwrap().measurements), json!({ "price": 2.5 }));
    }
}

#[tokio::test]
async fn step_that_expects_a_redirect_does_not_follow_it() {
    let server = Server::saying(answer("303 See Other", "Location: /again\r\n", "")).await;
    ended(
        &flow(&server, json!([{ "name": "a", "path": "/", "status": "303" }]), json!({})).await,
        Outcome::Ok,
        None,
    );
}

#[tokio::test]
async fn cleanup_follows_an_unexpected_success_and_reports_its_failure() {
    let (server, log) = counting().await;
    let steps = json!([
        { "name": "create", "path": "/create", "status": "201", "take": { "id": "response.json().count" } },
        { "name": "delete", "path": "/broken/{{id}}", "cleanup": true },
    ]);
    let seen = flow(&server, steps, json!({})).await;
    failed(&seen, Reason::Status);
    assert!(seen.message.ends_with("the clean-up delete failed too"), "{seen:?}");
    assert_eq!(paths(&log), ["/create", "/broken/1"]);
}

#[tokio::test]
async fn cleanup_without_an_id_is_not_sent() {
    for id in ["''", "'..'"] {
        let (server, log) = counting().await;
        let steps = json!([
            { "name": "create", "path": "/create", "take": { "id": id } },
            { "name": "delete", "method": "DELETE", "path": "/orders/{{id}}", "cleanup": true },
        ]);
        failed(&flow(&server, steps, json!({})).await, Reason::Assertion);
        assert_eq!(paths(&log), ["/create"]);
    }
}

#[tokio::test]
async fn step_repeats_after_an_unexpected_status() {
    let answers = Mutex::new(vec![ok("1"), answer("404 Not Found", "", "")]);
    let server = Server::answering(move |_| answers.lock().unwrap().pop().unwrap()).await;
    let steps =
        json!([{ "name": "a", "path": "/", "until": "response.json() == 1", "every": "100ms" }]);
    ended(&flow(&server, steps, json!({})).await, Outcome::Ok, None);
}
