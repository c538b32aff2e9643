//! Tests for flow steps that follow links, validate schemas and record response samples.

use crate::support::serving::{Server, answer, check, ended, failed, header, ok};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};

/// Runs a flow whose second step follows the `link` returned by `/v2/orders`. `OWN` in the link is
/// replaced with the server's host.
async fn follow(link: &'static str, mut second: Value) -> Observation {
    let server = Server::answering(move |request| match request.split(' ').nth(1) {
        Some("/v2/orders") => {
            let own = header(request, "host").expect("a host");
            ok(&json!({ "next": link.replace("OWN", &own) }).to_string())
        }
        Some("/v2/orders?after=a%3D&b=c/d") => ok("[3]"),
        _ => answer("404 Not Found", "", "no such page"),
    })
    .await;
    second["name"] = json!("second");
    second["url"] = json!("{{next}}");
    let first = json!({ "name": "first", "path": "/v2/orders", "take": { "next": "response.json().next" } });
    let steps = json!([first, second, { "name": "third", "path": "/v2/orders" }]);
    check(&server.url("/"), json!({ "kind": "flow", "flow": { "steps": steps } })).await
}

const NEXT: &str = "?after=a%3D&b=c/d";

#[tokio::test]
async fn link_is_asked_unchanged() {
    for link in [NEXT, "orders?after=a%3D&b=c/d", "http://OWN/v2/orders?after=a%3D&b=c/d#top"] {
        ended(
            &follow(link, json!({ "assert": ["response.json() == [3]"] })).await,
            Outcome::Ok,
            None,
        );
    }
}

#[tokio::test]
async fn link_to_another_origin_is_not_sent() {
    for link in [
        "",
        "//other.invalid/",
        "https://OWN/",
        "http://user:word@OWN/",
        "http://OWN@other.invalid/",
    ] {
        let seen = follow(link, json!({})).await;
        failed(&seen, Reason::Assertion);
        assert!(seen.message.starts_with("step 2, second: not sent"), "{}", seen.message);
    }
}

#[tokio::test]
async fn broken_schema_degrades_a_flow_that_goes_on() {
    let warn = json!({ "schema": { "type": "object" } });
    let seen = follow(NEXT, json!({ "warn": warn })).await;
    ended(&seen, Outcome::Degraded, Some(Reason::Schema));
    assert_eq!((seen.details.expect("details").steps.len(), &seen.sample[..]), (3, &b"[3]"[..]));
    let lost = follow(NEXT, json!({ "warn": warn, "take": { "a": "response.json()[1]" } })).await;
    failed(&lost, Reason::Assertion);
}

#[tokio::test]
async fn failed_step_leaves_its_answer() {
    assert_eq!(follow("/gone", json!({})).await.sample, b"no such page");
}
