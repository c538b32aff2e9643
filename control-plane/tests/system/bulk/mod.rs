//! Tests that a process limited to 512 MiB serves or rejects every bulk request and stays ready.
//! `make campaign NAME=bulk` runs these tests with maximum-size bodies.

mod shapes;

use crate::support::client::{Answer, Client, Site};
use crate::support::program::{Program, limited};
use hyperverge_control_base::clock;
use serde_json::{Value, json};
use shapes::Shape;
use std::io::Write;
use std::net::TcpStream;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread::scope;
use std::time::Duration;

const APPLY: &str = "/api/v1/apply";
/// How often the simulated load balancer polls `/ready`.
const PROBE_INTERVAL: Duration = Duration::from_millis(200);

fn is_full_size() -> bool {
    std::env::var_os("HYPERVERGE_TEST_FULL_SIZE").is_some()
}

/// Returns `full` in the full-size campaign, and `small` in `make test-system`.
fn size(small: usize, full: usize) -> usize {
    if is_full_size() { full } else { small }
}

/// Starts a server limited to 512 MiB. The limit covers all allocated memory, including pages that
/// haven't been touched.
fn serve(site: &Site) -> Program {
    Program::start(limited(&site.command(&[]), "-d 524288"))
}

/// Runs `work`, and asserts that `/ready` returns HTTP 200 throughout and afterwards.
#[expect(clippy::print_stdout, reason = "the campaign shows these figures")]
fn while_ready<T>(program: &Program, name: &str, work: impl FnOnce() -> T) -> T {
    let (working, ended) = channel::<()>();
    let (client, began) = (program.client(), clock::monotonic());
    let done = scope(|scope| {
        scope.spawn(move || {
            while ended.recv_timeout(PROBE_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                assert_eq!(client.get("/ready").status, 200, "{name}");
            }
        });
        let _working = working;
        work()
    });

    assert_eq!(program.get("/ready").0, 200, "after {name}");
    println!("{name}: {:.1?}, peak {} MiB", began.elapsed(), program.peak_memory_kib() / 1024);
    done
}

/// Sends each request from its own thread.
fn at_once(clients: &[Client], send: impl Fn(&Client) -> Answer + Sync) -> Vec<Answer> {
    scope(|scope| {
        let threads: Vec<_> = clients.iter().map(|client| scope.spawn(|| send(client))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

/// Sends each payload concurrently from several clients per organisation, and asserts that the
/// server stays ready.
fn survives(shapes: Vec<Shape>, copies: usize, monitors: usize) {
    let site = Site::new();
    let program = serve(&site);
    let names = &["first", "second", "third"][..size(1, 3)];
    let mut clients = Vec::new();
    for name in names {
        let owner = site.organisation(&program, name);
        let monitor = |n| json!({ "kind": "Monitor", "name": format!("old-{n}"), "target": "https://shop.example", "labels": { "a": "b" } });
        let resources: Vec<_> = (0..monitors).map(monitor).collect();
        owner.post(APPLY, &json!({ "source": "old", "resources": resources })).json();
        // Use an API token, because an access token would expire during a full-size run.
        let token = owner.post("/api/v1/api-tokens", &json!({ "name": "bulk", "role": "editor" }));
        clients.extend(vec![owner.with_token(token.json()["token"].as_str().unwrap()); copies]);
    }

    for Shape { name, method, path, encoding, body, statuses } in shapes {
        let send =
            |client: &Client| client.with("content-encoding", encoding).send(method, path, &body);
        let mut answers = while_ready(&program, &name, || at_once(&clients, send));
        answers.retain(|answer| answer.status != 429);
        assert!(!answers.is_empty(), "{name}: none was admitted");
        for Answer { status, body, .. } in answers {
            // A debug build may exceed the request timeout with full-size bodies.
            let is_late = is_full_size() && status == 503;
            assert!(is_late || statuses.contains(&status), "{name}: {status} {body:.300}");
            let errors = body.matches("\"rule\":").count();
            assert!(errors <= 1_000 + monitors, "{name}: {errors} errors");
        }
    }
}

#[test]
fn heavy_applies_leave_the_process_ready() {
    survives(shapes::apply(size(300_000, 32 << 20)), size(1, 4), 0);
}

#[test]
fn other_heavy_requests_leave_the_process_ready() {
    survives(shapes::others(), size(2, 16), size(1, 1_000));
}

#[test]
fn long_valid_apply_leaves_the_process_ready() {
    let site = Site::new();
    let program = serve(&site);
    let owner = site.organisation(&program, "first");
    // This is the largest body that a debug build can apply within the request timeout.
    let body = shapes::valid_monitors(size(1 << 20, 6 << 20));
    let answer =
        while_ready(&program, "valid monitors", || owner.send("POST", APPLY, body.as_bytes()));
    let came = answer.json();
    assert_eq!(came["applied"], true);
    let items = came["items"].as_array().unwrap();
    assert_eq!(items.len(), body.matches("\"Monitor\"").count());
    assert!(items[0]["changes"]["http.body"].is_array(), "{}", items[0]);
}

#[test]
fn apply_refuses_too_many_resources_and_caps_its_errors() {
    let site = Site::new();
    let program = serve(&site);
    let owner = site.organisation(&program, "first");
    let apply = |resources: Vec<Value>| {
        owner.post(APPLY, &json!({ "source": "a", "resources": resources }))
    };
    let many = |kind: &str, count| vec![json!({ "kind": kind }); count];
    let tiny = format!(r#"{{"source":"a","resources":[{}0]}}"#, r#"{"a":0},"#.repeat(1_500_000));
    for (refused, rule) in [
        (owner.send("POST", APPLY, tiny.as_bytes()), "at most 16000 resources"),
        (apply(many("Monitor", 10_001)), "at most 10000 of the kind Monitor"),
        (owner.post(APPLY, &json!({ "source": "a", "resources": "x" })), "must be a list"),
        (apply(many("Route", 201)), "at most 200 of the kind Route"),
    ] {
        assert!(refused.status == 422 && refused.body.contains(rule), "{refused:?}");
    }

    let came = apply([many("Monitor", 10_000), many("Route", 200)].concat()).json();
    let items = came["items"].as_array().unwrap();
    let errors: usize = items.iter().map(|item| item["errors"].as_array().unwrap().len()).sum();
    assert_eq!((errors, &came["truncated"]), (1_000, &json!(true)));
    assert_eq!(apply(many("Monitor", 3)).json().get("truncated"), None);
}

#[test]
fn unfinished_uploads_without_a_token_leave_memory_for_organisations() {
    let site = Site::new();
    let program = serve(&site);
    let owner = site.organisation(&program, "first");
    let head = "POST /auth/login HTTP/1.1\r\nhost: a\r\ncontent-type: application/json\r\n\
        content-length: 1048576\r\n\r\n";
    let start = format!("{head}{}", " ".repeat(1_000_000));
    let upload = |_| {
        let mut stream = TcpStream::connect(program.address).unwrap();
        stream.write_all(start.as_bytes()).unwrap();
        stream
    };

    let uploads: Vec<_> = while_ready(&program, "uploads", || (0..600).map(upload).collect());
    let body = shapes::valid_monitors(200_000);
    assert_eq!(owner.send("POST", APPLY, body.as_bytes()).status, 200);
    assert!(!program.get("/metrics").1.contains("limited_total{limit=\"memory\"} 0\n"));
    drop(uploads);
}
