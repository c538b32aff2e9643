//! Tests that a status page's custom domain can't interfere with other organisations.

use crate::support::client::{Client, Site};
use crate::support::program::Program;
use serde_json::{Value, json};

const HOST: &str = "hyperverge.internal.example.com";
const PAGES: &str = "/api/v1/status-pages";

fn page(name: &str, host: &str) -> Value {
    json!({ "name": name, "title": name, "host": host, "published": true })
}

/// Waits until a status page is served at `host`, and returns a client for that host. The process
/// loads custom domains at startup.
fn visitor(program: &Program, host: &str) -> Client {
    let visitor = program.client().with("host", host);
    assert!((0..100_000).any(|_| visitor.get("/").status == 200), "no page at {host}");
    visitor
}

#[test]
fn page_of_another_organisation_takes_no_path_of_the_control_plane() {
    let site = Site::new();
    let program = site.serve(&[]);
    let (first, other) =
        (site.organisation(&program, "first"), site.organisation(&program, "other"));
    let job = first.new_job();
    first.post(PAGES, &page("shop", "")).json();
    other.post(PAGES, &page("monitors", HOST)).json();
    drop(program);

    let program = site.serve(&[]);
    let visitor = visitor(&program, &format!("{}.:4000", HOST.to_uppercase()));
    for path in [&job, "/ready", "/live", "/metrics", "/ui/", "/status/shop", "/monitors.json"] {
        assert_eq!(visitor.get(path).status, 200, "{path}");
    }
    assert_eq!(visitor.get("/acknowledge/old").status, program.get("/acknowledge/old").0);
    let owner = visitor.sign_in("owner@first.example");
    for path in ["/api/v1/monitors", "/monitors"] {
        assert_eq!(owner.get(path).json()["items"][0]["name"], "backup");
    }
}

#[test]
fn listed_hosts_serve_only_their_page_and_others_serve_none() {
    let site = Site::new();
    let program = site.serve(&[]);
    let (first, other) =
        (site.organisation(&program, "first"), site.organisation(&program, "other"));
    let job = first.new_job();
    first.post(PAGES, &page("shop", "status.example.com")).json();
    other.post(PAGES, &page("taken", HOST)).json();
    drop(program);

    let program = site.serve(&["server.page_hosts=Status.Example.com."]);
    let visitor = visitor(&program, "status.example.com");
    for (path, status) in [(&*job, 200), ("/ready", 200), ("/metrics", 404), ("/ui/", 404)] {
        assert_eq!(visitor.get(path).status, status, "{path}");
    }
    let owner = first.at(program.address).with("host", "status.example.com");
    assert_eq!(owner.get("/api/v1/monitors").status, 404);
    assert!(visitor.with("host", HOST).get("/").head.contains("location: /ui/"));
    let (_, html) = program.get("/status/taken");
    assert!(html.contains("/status/taken/subscribe") && !html.contains(HOST), "{html}");

    let (other, mut unlisted) = (other.at(program.address), page("new", "new.example.com"));
    let created = other.post(PAGES, &unlisted);
    unlisted["kind"] = json!("StatusPage");
    unlisted["name"] = json!("taken");
    let applied = other.post("/api/v1/apply", &json!({ "source": "a", "resources": [unlisted] }));
    for answer in [created, applied] {
        assert!(answer.body.contains("must be in `[server] page_hosts`"), "{answer:?}");
    }
}
