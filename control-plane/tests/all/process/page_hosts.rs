//! Tests that a status page's custom domain can't interfere with other organisations.

use crate::support::client::{Client, TestSite};
use crate::support::program::ServerProcess;
use serde_json::{Value, json};

const HOST: &str = "hyperverge.internal.example.com";
const SHARE_DOMAINS: &str = "server.console_on_page_hosts=true";
const PAGES_PATH: &str = "/api/v1/status-pages";

fn page_json(name: &str, host: &str) -> Value {
    json!({ "name": name, "title": name, "host": host, "published": true })
}

/// Waits until a status page is served at `host`, and returns a client for that host. The process
/// loads custom domains at startup.
fn wait_for_page(server: &ServerProcess, host: &str) -> Client {
    let visitor = server.client().with_header("host", host);
    assert!((0..100_000).any(|_| visitor.get("/").status == 200), "no page at {host}");
    visitor
}

#[test]
fn custom_domain_serves_the_console_only_if_the_operator_allows_it() {
    let site = TestSite::new();
    let server = site.serve(&[SHARE_DOMAINS]);
    let first_owner = site.create_organisation(&server, "first");
    let other_owner = site.create_organisation(&server, "other");
    let ping_path = first_owner.create_heartbeat_monitor();
    first_owner.post(PAGES_PATH, &page_json("shop", "")).json();
    other_owner.post(PAGES_PATH, &page_json("monitors", HOST)).json();
    drop(server);

    let server = site.serve(&[]);
    let visitor = wait_for_page(&server, HOST);
    for path in ["/ui/", "/metrics", "/api/v1/auth/methods", "/status/shop"] {
        assert_eq!(visitor.get(path).status, 404, "{path}");
    }
    let page = page_json("new", "new.example.com");
    assert_eq!(other_owner.with_address(server.address).post(PAGES_PATH, &page).status, 422);
    first_owner.with_address(server.address).post(PAGES_PATH, &page).json();
    drop(server);

    let server = site.serve(&[SHARE_DOMAINS]);
    let visitor = wait_for_page(&server, &format!("{}.:4000", HOST.to_uppercase()));
    for path in [&ping_path, "/ready", "/live", "/ui/", "/status/shop", "/monitors.json"] {
        assert_eq!(visitor.get(path).status, 200, "{path}");
    }
    assert_eq!(visitor.get("/acknowledge/old").status, server.get("/acknowledge/old").0);
    let owner = visitor.sign_in("owner@first.example");
    for path in ["/api/v1/monitors", "/monitors"] {
        assert_eq!(owner.get(path).json()["items"][0]["name"], "backup");
    }
}

#[test]
fn page_hosts_allowlist_restricts_custom_domains() {
    let site = TestSite::new();
    let server = site.serve(&[SHARE_DOMAINS]);
    let first_owner = site.create_organisation(&server, "first");
    let other_owner = site.create_organisation(&server, "other");
    let ping_path = first_owner.create_heartbeat_monitor();
    first_owner.post(PAGES_PATH, &page_json("shop", "status.example.com")).json();
    other_owner.post(PAGES_PATH, &page_json("taken", HOST)).json();
    drop(server);

    let server = site.serve(&["server.page_hosts=Status.Example.com."]);
    let visitor = wait_for_page(&server, "status.example.com");
    for (path, status) in [(&*ping_path, 200), ("/ready", 200), ("/metrics", 404), ("/ui/", 404)] {
        assert_eq!(visitor.get(path).status, status, "{path}");
    }
    let owner = first_owner.with_address(server.address).with_header("host", "status.example.com");
    assert_eq!(owner.get("/api/v1/monitors").status, 404);
    assert!(visitor.with_header("host", HOST).get("/").head.contains("location: /ui/"));
    let (_, html) = server.get("/status/taken");
    assert!(html.contains("/status/taken/subscribe") && !html.contains(HOST), "{html}");

    let other_owner = other_owner.with_address(server.address);
    let mut disallowed_page = page_json("new", "new.example.com");
    let create_response = other_owner.post(PAGES_PATH, &disallowed_page);
    disallowed_page["kind"] = json!("StatusPage");
    disallowed_page["name"] = json!("taken");
    let apply_response = other_owner.post(
        "/api/v1/apply",
        &json!({ "source": "a", "adopt": true, "resources": [disallowed_page] }),
    );
    for response in [create_response, apply_response] {
        assert!(response.body.contains("must be in `[server] page_hosts`"), "{response:?}");
    }
}
