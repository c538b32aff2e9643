//! Tests for cookies and credentials across redirects.

use crate::support::serving::{
    FakeResolver, Server, assert_outcome, check_id, context_with, header, http_response,
    loopback_settings, monitor, ok_response,
};
use hyperverge_agent::probe::{self, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

/// Starts a server that redirects `/0`, `/1` and so on using the headers in `steps`. Also returns
/// its request log.
async fn redirect_server(steps: Vec<String>) -> (Server, Arc<Mutex<Vec<String>>>) {
    let requests = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&requests);
    let server = Server::with_handler(move |request| {
        log.lock().expect("the log").push(request.to_owned());
        let path = request.split(' ').nth(1).unwrap_or_default();
        match path.trim_start_matches('/').parse().ok().and_then(|step: usize| steps.get(step)) {
            Some(headers) => http_response("302 Found", headers, ""),
            None => ok_response("the end"),
        }
    })
    .await;
    (server, requests)
}

async fn check(target: &str, http: Value) -> Observation {
    let resolver = FakeResolver::from_entries(&[
        ("a.example.test", &[&["127.0.0.1"]]),
        ("b.example.test", &[&["127.0.0.1"]]),
    ]);
    let context = context_with(ProbeSettings { resolver: Some(resolver), ..loopback_settings() });
    probe::run(&context, &monitor(target, json!({ "http": http })), &check_id()).await
}

fn sent_cookies(requests: &Mutex<Vec<String>>) -> Vec<Option<String>> {
    requests.lock().expect("the log").iter().map(|request| header(request, "cookie")).collect()
}

#[tokio::test]
async fn cookies_persist_across_redirects_but_not_between_checks() {
    let (server, requests) = redirect_server(vec![
        "Location: /1\r\nSet-Cookie: session=1; HttpOnly\r\nSet-Cookie: secure=1; Secure\r\n"
            .into(),
        "Location: /2\r\nSet-Cookie: session=2\r\nSet-Cookie: in=1; Path=/in\r\n".into(),
        "Location: /in/x\r\nSet-Cookie: session=; Max-Age=0\r\n".into(),
    ])
    .await;
    for _ in 0..2 {
        let target = format!("http://a.example.test:{}/0", server.address.port());
        assert_outcome(&check(&target, json!({})).await, Outcome::Ok, None);
        let cookies = sent_cookies(&requests);
        let sent: Vec<&str> = cookies.iter().map(|sent| sent.as_deref().unwrap_or("")).collect();
        assert_eq!(sent, ["", "session=1", "session=2", "in=1"]);
        // The next check must start without cookies.
        requests.lock().expect("the log").clear();
    }
}

#[tokio::test]
async fn cookie_is_sent_only_to_matching_domain() {
    let (other_server, other_requests) = redirect_server(Vec::new()).await;
    for (attribute, is_sent) in [
        ("", false),
        ("; Domain=example.test", true),
        ("; Domain=.example.test", true),
        ("; Domain=test", false),
        ("; Domain=b.example.test", false),
    ] {
        let location = format!("http://b.example.test:{}/x", other_server.address.port());
        let (server, _) = redirect_server(vec![format!(
            "Location: {location}\r\nSet-Cookie: s=1{attribute}\r\n"
        )])
        .await;
        let target = format!("http://a.example.test:{}/0", server.address.port());
        assert_outcome(&check(&target, json!({})).await, Outcome::Ok, None);
        let cookie = sent_cookies(&other_requests).pop().expect("a request");
        assert_eq!(cookie.as_deref(), is_sent.then_some("s=1"), "{attribute}");
    }
}

#[tokio::test]
async fn configured_cookie_is_merged_with_received_cookies() {
    let (server, requests) =
        redirect_server(vec!["Location: /1\r\nSet-Cookie: s=1\r\n".into()]).await;
    let options = json!({ "headers": { "Cookie": "mine=0" } });
    assert_outcome(&check(&server.url("/0"), options).await, Outcome::Ok, None);
    let cookies = sent_cookies(&requests);
    assert_eq!(cookies[0].as_deref(), Some("mine=0"));
    assert_eq!(cookies[1].as_deref(), Some("mine=0; s=1"));
}

#[tokio::test]
async fn cookie_count_is_limited() {
    let set_cookies: String = (0..90).map(|n| format!("Set-Cookie: c{n}=12345678\r\n")).collect();
    let (server, requests) = redirect_server(vec![format!("Location: /1\r\n{set_cookies}")]).await;
    assert_outcome(&check(&server.url("/0"), json!({})).await, Outcome::Ok, None);
    let cookie_header = sent_cookies(&requests).pop().flatten().expect("cookies");
    assert_eq!(cookie_header.split("; ").count(), 64, "{cookie_header}");
}

#[tokio::test]
async fn credentials_are_not_sent_cross_origin() {
    let (other_server, other_requests) = redirect_server(Vec::new()).await;
    for (auth, value) in [
        (json!({ "basic": { "username": "mo", "password": "p:ä" } }), "Basic bW86cDrDpA=="),
        (json!({ "basic": { "username": "", "password": "" } }), "Basic Og=="),
        (json!({ "bearer": "abc.DEF==" }), "Bearer abc.DEF=="),
    ] {
        let (server, requests) = redirect_server(vec![
            "Location: /1\r\n".into(),
            format!("Location: {}\r\n", other_server.url("/x")),
        ])
        .await;
        assert_outcome(&check(&server.url("/0"), json!({ "auth": auth })).await, Outcome::Ok, None);
        let auth_headers = |log: &Mutex<Vec<String>>| -> Vec<Option<String>> {
            let entries = log.lock().expect("the log");
            entries.iter().map(|request| header(request, "authorization")).collect()
        };
        assert_eq!(auth_headers(&requests), [Some(value.to_owned()), Some(value.to_owned())]);
        assert_eq!(auth_headers(&other_requests).pop(), Some(None));
    }
}
