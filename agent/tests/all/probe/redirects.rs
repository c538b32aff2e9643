//! Tests for following and rejecting redirects.

use crate::support::denied::{DENIED_IP, DENIED_MAPPED_IP, DeniedListener};
use crate::support::serving::{
    Server, assert_failed, assert_outcome, check, header, ok_response, redirect,
};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

/// Starts a server that redirects `/` to `location` and returns 200 for other paths. Also returns
/// its request log.
async fn redirect_server(status: u16, location: &str) -> (Server, Arc<Mutex<Vec<String>>>) {
    let requests = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&requests);
    let location = location.to_owned();
    let server = Server::with_handler(move |request| {
        log.lock().expect("the log").push(request.to_owned());
        if request.split(' ').nth(1) == Some("/") {
            redirect(status, &location)
        } else {
            ok_response("there")
        }
    })
    .await;
    (server, requests)
}

/// Starts a server that logs each request and returns 200.
async fn recording_server() -> (Server, Arc<Mutex<Vec<String>>>) {
    redirect_server(200, "").await
}

#[tokio::test]
async fn relative_and_absolute_locations_are_followed() {
    for location in ["/next", "next", "?q=1", "./a/../next#part"] {
        let (server, requests) = redirect_server(302, location).await;
        let observation = check(&server.url("/"), json!({ "expect": { "body": "there" } })).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!((observation.redirects, observation.status), (1, Some(200)), "{location}");
        let last_request = requests.lock().expect("the log").pop().expect("a request");
        assert!(!last_request.contains("part"), "a fragment is never sent: {last_request}");
    }

    let (other_server, _) = recording_server().await;
    let (server, _) = redirect_server(308, &other_server.url("/whole")).await;
    let observation = check(&server.url("/"), json!({ "expect": { "body": "there" } })).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!(observation.address, Some(other_server.address));
}

#[tokio::test]
async fn redirect_is_not_followed_when_limit_is_zero() {
    let (server, _) = redirect_server(302, "/next").await;
    let no_redirects = json!({ "redirects": 0 });
    let observation = check(&server.url("/"), json!({ "http": no_redirects })).await;
    assert_failed(&observation, Reason::Status);
    assert_eq!(observation.status, Some(302));
    let observation =
        check(&server.url("/"), json!({ "http": no_redirects, "expect": { "status": ["302"] } }))
            .await;
    assert_outcome(&observation, Outcome::Ok, None);
}

#[tokio::test]
async fn non_redirect_3xx_is_treated_as_final_response() {
    for response in [
        &b"HTTP/1.1 302 Found\r\nContent-Length: 0\r\n\r\n"[..],
        &redirect(304, "/next"),
        &redirect(300, "/next"),
    ] {
        let server = Server::with_response(response).await;
        assert_failed(&check(&server.url("/"), json!({})).await, Reason::Status);
    }
}

#[tokio::test]
async fn redirect_loop_stops_at_limit() {
    for (location, limit) in [("/", 5), ("/", 1)] {
        let (server, requests) = redirect_server(302, location).await;
        let observation = check(&server.url("/"), json!({ "http": { "redirects": limit } })).await;
        assert_failed(&observation, Reason::RedirectLimit);
        assert_eq!(observation.redirects, limit);
        assert_eq!(requests.lock().expect("the log").len(), usize::from(limit) + 1);
    }
}

#[tokio::test]
async fn invalid_redirect_location_is_rejected() {
    for location in [
        "ftp://shop.test/",
        "file:///etc/passwd",
        "javascript:alert(1)",
        "http://user@shop.test/",
        "http://user:secret@shop.test/",
        "http://[::1%25lo]/",
        "http://",
        "http://a..b/",
        "http://shop.test:0/",
        "http://shop.test/%00",
        "\u{fffd}\u{0}",
    ] {
        let (server, _) = redirect_server(302, &location.replace('\0', "")).await;
        let observation = check(&server.url("/"), json!({})).await;
        if location.starts_with('\u{fffd}') {
            assert_outcome(&observation, Outcome::Ok, None);
        } else {
            assert_failed(&observation, Reason::RedirectInvalid);
            assert!(!observation.message.contains("secret"), "{}", observation.message);
        }
    }
}

#[tokio::test]
async fn non_utf8_location_is_percent_encoded() {
    // The shared server helpers take strings, but these locations aren't valid UTF-8.
    let start_server = async |location: &'static [u8]| {
        let requests = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&requests);
        let server = Server::with_handler(move |request| {
            let path = request.split(' ').nth(1).unwrap_or_default().to_owned();
            let is_root = path == "/";
            log.lock().expect("the log").push(path);
            let redirect_response =
                [b"HTTP/1.1 302 Found\r\nLocation: ", location, b"\r\n\r\n"].concat();
            if is_root { redirect_response } else { ok_response("there") }
        })
        .await;
        (server, requests)
    };

    for (location, path) in [
        (&b"/caf\xe9?q=\xfc%20x"[..], "/caf%E9?q=%FC%20x"),
        (b"/\xff\xfe", "/%FF%FE"),
        // Valid UTF-8 followed by an invalid byte.
        (b"/\xc3\xa9/\xe9", "/%C3%A9/%E9"),
        ("/caf\u{e9}".as_bytes(), "/caf%C3%A9"),
    ] {
        let (server, requests) = start_server(location).await;
        let observation = check(&server.url("/"), json!({ "expect": { "body": "there" } })).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(*requests.lock().expect("the log"), ["/", path]);
    }

    // Invalid UTF-8 isn't allowed in the host name.
    let (server, _) = start_server(b"http://caf\xe9.test/").await;
    assert_failed(&check(&server.url("/"), json!({})).await, Reason::RedirectInvalid);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn redirect_to_denied_address_is_blocked_by_egress_policy() {
    let listener = DeniedListener::bind(DENIED_IP);
    let port = listener.address.port();
    for location in [
        format!("http://{DENIED_IP}:{port}/latest/meta-data/"),
        format!("http://2139095041:{port}/"),
        format!("//{DENIED_IP}:{port}/"),
        format!("http://[{DENIED_MAPPED_IP}]:{port}/"),
        format!("http:\\\\{DENIED_IP}:{port}/"),
    ] {
        let (server, _) = redirect_server(302, &location).await;
        let observation = check(&server.url("/"), json!({})).await;
        assert_outcome(&observation, Outcome::Policy, Some(Reason::PolicyAddress));
        assert_eq!(observation.redirects, 0);
    }
    listener.assert_not_contacted();
}

#[tokio::test]
async fn redirects_change_method_like_browsers() {
    for (status, method, expected_method, expected_body) in [
        (301, "POST", "GET", ""),
        (302, "POST", "GET", ""),
        (303, "POST", "GET", ""),
        (303, "PUT", "GET", ""),
        (307, "POST", "POST", "x=1"),
        (308, "POST", "POST", "x=1"),
        (302, "PUT", "PUT", "x=1"),
        (303, "HEAD", "HEAD", ""),
        (302, "GET", "GET", ""),
        (301, "HEAD", "HEAD", ""),
    ] {
        let (server, requests) = redirect_server(status, "/next").await;
        let request_body =
            if matches!(method, "GET" | "HEAD") { Value::Null } else { json!("x=1") };
        let http = json!({ "method": method, "body": request_body });
        assert_outcome(&check(&server.url("/"), json!({ "http": http })).await, Outcome::Ok, None);
        let last_request = requests.lock().expect("the log").pop().expect("a request");
        assert!(
            last_request.starts_with(&format!("{expected_method} /next HTTP/1.1\r\n")),
            "{status} {method}: {last_request}"
        );
        assert!(
            last_request.ends_with(&format!("\r\n\r\n{expected_body}")),
            "{status} {method}: {last_request}"
        );
    }
}

#[tokio::test]
async fn sensitive_headers_are_stripped_on_cross_origin_redirect() {
    let options = json!({ "headers": {
        "Authorization": "Bearer hunter2", "Cookie": "session=hunter2", "X-Api-Key": "hunter2",
        "x-token": "hunter2", "User-Agent": "Acme/1", "accept": "application/json",
    } });
    let (other_server, other_requests) = recording_server().await;
    let (server, requests) = redirect_server(302, &other_server.url("/next")).await;
    assert_outcome(&check(&server.url("/"), json!({ "http": options })).await, Outcome::Ok, None);
    assert_eq!(requests.lock().expect("the log")[0].matches("hunter2").count(), 4);

    let request = other_requests.lock().expect("the log").pop().expect("a request");
    assert!(!request.contains("hunter2"), "{request}");
    assert_eq!(header(&request, "user-agent").as_deref(), Some("Acme/1"));
    assert_eq!(header(&request, "accept").as_deref(), Some("application/json"));
    assert_eq!(header(&request, "host"), Some(other_server.address.to_string()));

    // A same-origin redirect keeps the headers.
    let (server, requests) = redirect_server(302, "/next").await;
    assert_outcome(&check(&server.url("/"), json!({ "http": options })).await, Outcome::Ok, None);
    assert_eq!(requests.lock().expect("the log")[1].matches("hunter2").count(), 4);
}

#[tokio::test]
async fn disabled_default_headers_are_not_sent_after_redirect() {
    let (other_server, other_requests) = recording_server().await;
    let (server, _) = redirect_server(302, &other_server.url("/next")).await;
    let http = json!({ "headers": { "User-Agent": "", "X-Hyperverge-Check": "" } });
    assert_outcome(&check(&server.url("/"), json!({ "http": http })).await, Outcome::Ok, None);
    let request = other_requests.lock().expect("the log").pop().expect("a request");
    for name in ["user-agent", "x-hyperverge-check"] {
        assert_eq!(header(&request, name), None, "{request}");
    }
}

#[tokio::test]
async fn returning_to_origin_does_not_restore_sensitive_headers() {
    let return_url = Arc::new(Mutex::new(String::new()));
    let target = Arc::clone(&return_url);
    let other_server =
        Server::with_handler(move |_| redirect(302, &target.lock().expect("set"))).await;
    let other_url = other_server.url("/");
    let requests = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&requests);
    let server = Server::with_handler(move |request| {
        log.lock().expect("the log").push(request.to_owned());
        match request.split(' ').nth(1) {
            Some("/") => redirect(302, &other_url),
            Some("/home") => redirect(302, "/end"),
            _ => ok_response("there"),
        }
    })
    .await;
    *return_url.lock().expect("set") = server.url("/home");

    let http = json!({ "headers": { "Authorization": "hunter2" } });
    let observation = check(&server.url("/"), json!({ "http": http })).await;
    assert_outcome(&observation, Outcome::Ok, None);

    let requests = requests.lock().expect("the log");
    assert!(requests[0].contains("hunter2"));
    for (request, path) in requests[1..].iter().zip(["/home", "/end"]) {
        assert!(request.starts_with(&format!("GET {path} ")), "{request}");
        assert!(!request.contains("hunter2"), "{request}");
    }
    assert_eq!(requests.len(), 3);
}

#[tokio::test]
async fn redirect_that_drops_body_also_drops_content_headers() {
    for (status, expected_type) in [(302, None), (303, None), (307, Some("text/plain"))] {
        let (server, requests) = redirect_server(status, "/next").await;
        let headers = json!({ "Content-Type": "text/plain", "Digest": "x" });
        let http = json!({ "method": "POST", "body": "x", "headers": headers });
        assert_outcome(&check(&server.url("/"), json!({ "http": http })).await, Outcome::Ok, None);
        let last_request = requests.lock().expect("the log").pop().expect("a request");
        assert_eq!(
            header(&last_request, "content-type").as_deref(),
            expected_type,
            "{status}: {last_request}"
        );
        assert_eq!(
            header(&last_request, "digest").is_some(),
            expected_type.is_some(),
            "{status}: {last_request}"
        );
    }
}

#[tokio::test]
async fn body_is_not_resent_cross_origin() {
    let (other_server, other_requests) = recording_server().await;
    let (server, _) = redirect_server(307, &other_server.url("/next")).await;
    let http = json!({ "method": "POST", "body": "password=hunter2" });
    let observation = check(&server.url("/"), json!({ "http": http })).await;
    assert_failed(&observation, Reason::RedirectInvalid);
    assert!(other_requests.lock().expect("the log").is_empty());
}
