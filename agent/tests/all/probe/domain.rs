//! Tests the domain probe against a mock registry that serves recorded RDAP responses.

use crate::support::serving::{
    Server, assert_failed, assert_outcome, check, check_id, http_response, loopback_settings,
};
use hyperverge_agent::clock;
use hyperverge_agent::probe::{self, ProbeContext, ProbeSettings};
use hyperverge_protocol::date;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::domain;
use serde_json::json;

/// Verisign's RDAP response for google.com, with the entities and notices removed.
const RDAP_RESPONSE: &str = r#"{"objectClassName":"domain","handle":"2138514_DOMAIN_COM-VRSN","ldhName":"GOOGLE.COM",
    "status":["client delete prohibited","client transfer prohibited","server update prohibited"],
    "events":[{"eventAction":"registration","eventDate":"1997-09-15T04:00:00Z"},
    {"eventAction":"expiration","eventDate":"2028-09-14T04:00:00Z"},
    {"eventAction":"last changed","eventDate":"2019-09-09T15:39:04Z"}]}"#;

async fn check_domain(name: &str, expiry: &str, threshold_days: (u32, u32)) -> Observation {
    let body = RDAP_RESPONSE.replace("2028-09-14T04:00:00Z", expiry);
    let server =
        Server::with_handler(move |request| match request.lines().next().unwrap_or_default() {
            "GET /com/v1/domain/google.com HTTP/1.1" => {
                http_response("200 OK", "Content-Type: application/rdap+json\r\n", &body)
            }
            "GET /com/v1/domain/busy.com HTTP/1.1" => {
                http_response("429 Too Many Requests", "", "")
            }
            "GET /com/v1/domain/silent.com HTTP/1.1" => {
                http_response("200 OK", "", r#"{"events":[]}"#)
            }
            "GET /com/v1/domain/held.com HTTP/1.1" => http_response(
                "200 OK",
                "",
                &body.replace("client delete prohibited", "client hold"),
            ),
            _ => http_response("404 Not Found", "", r#"{"errorCode":404}"#),
        })
        .await;

    let options = json!({ "server": server.url("/com/v1/"), "expect_days": threshold_days.0, "warn_days": threshold_days.1 });
    check(name, json!({ "kind": "domain", "interval": "1h", "domain": options })).await
}

#[tokio::test]
async fn expiring_registration_degrades_or_fails_check() {
    let far_future = "2998-09-14T04:00:00Z";
    let observation = check_domain("www.Google.com", far_future, (7, 30)).await;
    assert_outcome(&observation, Outcome::Ok, None);
    let details =
        serde_json::to_value(observation.details.as_ref().expect("details")).expect("JSON");
    assert_eq!(details["domain"]["expires"], far_future);
    assert!(details["domain"]["days_left"].as_i64() > Some(300_000), "{details}");

    let expiry_reason = Some(Reason::Of(&domain::EXPIRING));
    assert_failed(
        &check_domain("google.com", "2020-09-14T04:00:00Z", (7, 30)).await,
        Reason::Of(&domain::EXPIRING),
    );
    let in_two_weeks = date::rfc3339(clock::wall_ms() + 14 * 86_400_000).replace('Z', "-05:00");
    assert_outcome(
        &check_domain("google.com", &in_two_weeks, (0, 30)).await,
        Outcome::Degraded,
        expiry_reason,
    );
}

#[tokio::test]
async fn registry_errors_are_not_domain_failures() {
    let far_future = "2998-09-14T04:00:00Z";
    assert_failed(
        &check_domain("nobody.com", far_future, (7, 30)).await,
        Reason::Of(&domain::NOT_REGISTERED),
    );
    for name in ["busy.com", "silent.com"] {
        assert_eq!(
            check_domain(name, far_future, (7, 30)).await.outcome,
            Outcome::Unsupported,
            "{name}"
        );
    }
}

#[tokio::test]
async fn automatic_extension_only_counts_if_the_registrar_confirms_it() {
    let expiring = Some(Reason::Of(&domain::EXPIRING));
    for (registrar_response, outcome, reason) in [
        (RDAP_RESPONSE.replace("2028", "2998"), Outcome::Ok, None),
        (RDAP_RESPONSE.replace("2028", "2020"), Outcome::Fail, expiring),
        ("not JSON".to_owned(), Outcome::Unsupported, Some(Reason::Response)),
    ] {
        let registrar =
            Server::with_response(http_response("200 OK", "", &registrar_response)).await;
        let registration = json!({
            "status": ["auto renew period"],
            "events": [{ "eventAction": "expiration", "eventDate": "2998-09-14T04:00:00Z" }],
            "links": [{ "rel": "related", "href": registrar.url("/domain/shop.com") }],
        });
        let registry =
            Server::with_response(http_response("200 OK", "", &registration.to_string())).await;
        let fields = json!({ "kind": "domain", "interval": "1h", "domain": { "server": registry.url("/") } });
        assert_outcome(&check("shop.com", fields).await, outcome, reason);
    }
}

#[tokio::test]
async fn suspended_domain_fails_check() {
    assert_failed(
        &check_domain("held.com", "2998-09-14T04:00:00Z", (7, 30)).await,
        Reason::Of(&domain::SUSPENDED),
    );
}

#[tokio::test]
async fn domain_without_expiry_date_passes_only_if_thresholds_are_disabled() {
    let observation = check_domain("silent.com", "", (7, 30)).await;
    assert!(
        observation.message.starts_with("silent.com is registered, but"),
        "{}",
        observation.message
    );
    assert_outcome(&check_domain("silent.com", "", (0, 0)).await, Outcome::Ok, None);
}

#[tokio::test]
async fn rdap_server_is_discovered_from_iana_bootstrap_list() {
    let registry = Server::with_handler(|_| {
        http_response("200 OK", "", &RDAP_RESPONSE.replace("2028", "2998"))
    })
    .await;
    let list = json!({ "services": [[["invalid"], [registry.url("/rdap/")]]] }).to_string();
    let iana = Server::with_handler(move |_| http_response("200 OK", "", &list)).await;
    let spec = br#"{ "name": "a", "kind": "domain", "target": "shop.invalid", "interval": "1h" }"#;
    let spec = MonitorSpec::from_json(spec).expect("a monitor");
    for (registries, outcome) in
        [(None, Outcome::Unsupported), (Some(iana.url("/dns.json")), Outcome::Ok)]
    {
        let context = ProbeContext::new(ProbeSettings { registries, ..loopback_settings() })
            .expect("a context");
        assert_eq!(probe::run(&context, &spec, &check_id()).await.outcome, outcome);
    }
}
