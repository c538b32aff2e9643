//! Tests the domain probe against a mock registry that serves recorded RDAP responses.

use crate::support::serving::{Server, answer, check, check_id, ended, failed, loopback};
use hyperverge_agent::probe::{self, ProbeContext, ProbeSettings};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::domain;
use serde_json::json;

/// Verisign's RDAP response for google.com, with the entities and notices removed.
const RECORDED: &str = r#"{"objectClassName":"domain","handle":"2138514_DOMAIN_COM-VRSN","ldhName":"GOOGLE.COM",
    "status":["client delete prohibited","client transfer prohibited","server update prohibited"],
    "events":[{"eventAction":"registration","eventDate":"1997-09-15T04:00:00Z"},
    {"eventAction":"expiration","eventDate":"2028-09-14T04:00:00Z"},
    {"eventAction":"last changed","eventDate":"2019-09-09T15:39:04Z"}]}"#;

async fn ask(name: &str, end: &str, days: (u32, u32)) -> Observation {
    let recorded = RECORDED.replace("2028-09-14T04:00:00Z", end);
    let server =
        Server::answering(move |request| match request.lines().next().unwrap_or_default() {
            "GET /com/v1/domain/google.com HTTP/1.1" => {
                answer("200 OK", "Content-Type: application/rdap+json\r\n", &recorded)
            }
            "GET /com/v1/domain/busy.com HTTP/1.1" => answer("429 Too Many Requests", "", ""),
            "GET /com/v1/domain/silent.com HTTP/1.1" => answer("200 OK", "", r#"{"events":[]}"#),
            "GET /com/v1/domain/held.com HTTP/1.1" => {
                answer("200 OK", "", &recorded.replace("client delete prohibited", "client hold"))
            }
            _ => answer("404 Not Found", "", r#"{"errorCode":404}"#),
        })
        .await;

    let options =
        json!({ "server": server.url("/com/v1/"), "expect_days": days.0, "warn_days": days.1 });
    check(name, json!({ "kind": "domain", "interval": "1h", "domain": options })).await
}

#[tokio::test]
async fn a_registration_that_ends_is_told_in_time() {
    let far = "2998-09-14T04:00:00Z";
    let seen = ask("www.Google.com", far, (7, 30)).await;
    ended(&seen, Outcome::Ok, None);
    let shown = serde_json::to_value(seen.details.as_ref().expect("details")).expect("JSON");
    assert_eq!(shown["domain"]["expires"], far);
    assert!(shown["domain"]["days_left"].as_i64() > Some(300_000), "{shown}");

    let ends = Some(Reason::Of(&domain::EXPIRING));
    failed(&ask("google.com", "2020-09-14T04:00:00Z", (7, 30)).await, Reason::Of(&domain::EXPIRING));
    // This expiry date is within the ten-year warning threshold.
    ended(
        &ask("google.com", "2028-09-13T23:00:00-05:00", (0, 3_650)).await,
        Outcome::Degraded,
        ends,
    );
}

#[tokio::test]
async fn trouble_of_the_registry_is_not_the_domains() {
    let far = "2998-09-14T04:00:00Z";
    failed(&ask("nobody.com", far, (7, 30)).await, Reason::Of(&domain::NOT_REGISTERED));
    for name in ["busy.com", "silent.com"] {
        assert_eq!(ask(name, far, (7, 30)).await.outcome, Outcome::Unsupported, "{name}");
    }
}

#[tokio::test]
async fn domain_on_hold_fails() {
    failed(&ask("held.com", "2998-09-14T04:00:00Z", (7, 30)).await, Reason::Of(&domain::SUSPENDED));
}

#[tokio::test]
async fn registry_without_dates_can_only_confirm_the_registration() {
    let seen = ask("silent.com", "", (7, 30)).await;
    assert!(seen.message.starts_with("silent.com is registered, but"), "{}", seen.message);
    ended(&ask("silent.com", "", (0, 0)).await, Outcome::Ok, None);
}

#[tokio::test]
async fn fetched_list_names_a_new_registry() {
    let registry =
        Server::answering(|_| answer("200 OK", "", &RECORDED.replace("2028", "2998"))).await;
    let list = json!({ "services": [[["invalid"], [registry.url("/rdap/")]]] }).to_string();
    let iana = Server::answering(move |_| answer("200 OK", "", &list)).await;
    let spec = br#"{ "name": "a", "kind": "domain", "target": "shop.invalid", "interval": "1h" }"#;
    let spec = MonitorSpec::from_json(spec).expect("a monitor");
    for (registries, outcome) in
        [(None, Outcome::Unsupported), (Some(iana.url("/dns.json")), Outcome::Ok)]
    {
        let context =
            ProbeContext::new(ProbeSettings { registries, ..loopback() }).expect("a context");
        assert_eq!(probe::run(&context, &spec, &check_id()).await.outcome, outcome);
    }
}
