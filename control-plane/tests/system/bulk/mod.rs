//! Tests that a process limited to 512 MiB serves or rejects every bulk request and stays ready.
//! `make campaign NAME=bulk` runs these tests with maximum-size bodies.

mod payloads;

use crate::support::client::{Client, RawResponse, TestSite};
use crate::support::program::{ServerProcess, with_ulimit};
use hyperverge_control_base::clock;
use payloads::Payload;
use serde_json::{Value, json};
use std::io::Write;
use std::net::TcpStream;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread::scope;
use std::time::Duration;

const APPLY_PATH: &str = "/api/v1/apply";
/// How often the simulated load balancer polls `/ready`.
const PROBE_INTERVAL: Duration = Duration::from_millis(200);

fn is_full_size() -> bool {
    std::env::var_os("HYPERVERGE_TEST_FULL_SIZE").is_some()
}

/// Returns `full_size` if `HYPERVERGE_TEST_FULL_SIZE` is set, and `small_size` in a normal
/// `make test-system` run.
fn pick_size(small_size: usize, full_size: usize) -> usize {
    if is_full_size() { full_size } else { small_size }
}

/// Starts a server limited to 512 MiB. The limit covers all allocated memory, including pages that
/// haven't been touched.
fn serve_with_memory_limit(site: &TestSite) -> ServerProcess {
    ServerProcess::start(with_ulimit(&site.command(&[]), "-d 524288"))
}

/// Runs `work`, and asserts that `/ready` returns HTTP 200 throughout and afterwards.
#[expect(clippy::print_stdout, reason = "the campaign shows these figures")]
fn assert_ready_during<T>(server: &ServerProcess, name: &str, work: impl FnOnce() -> T) -> T {
    let (done_tx, done_rx) = channel::<()>();
    let client = server.client();
    let start = clock::monotonic();
    let result = scope(|scope| {
        scope.spawn(move || {
            while done_rx.recv_timeout(PROBE_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                assert_eq!(client.get("/ready").status, 200, "{name}");
            }
        });
        let _done_tx = done_tx;
        work()
    });

    assert_eq!(server.get("/ready").0, 200, "after {name}");
    println!("{name}: {:.1?}, peak {} MiB", start.elapsed(), server.peak_memory_kib() / 1024);
    result
}

/// Sends each request from its own thread.
fn send_concurrently(
    clients: &[Client],
    send: impl Fn(&Client) -> RawResponse + Sync,
) -> Vec<RawResponse> {
    scope(|scope| {
        let threads: Vec<_> = clients.iter().map(|client| scope.spawn(|| send(client))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

/// Sends each payload concurrently from several clients per organisation, and asserts that the
/// server stays ready.
fn assert_survives(payloads: Vec<Payload>, clients_per_org: usize, monitor_count: usize) {
    let site = TestSite::new();
    let server = serve_with_memory_limit(&site);
    let names = &["first", "second", "third"][..pick_size(1, 3)];
    let mut clients = Vec::new();
    for name in names {
        let owner = site.create_organisation(&server, name);
        let monitor = |n| json!({ "kind": "Monitor", "name": format!("old-{n}"), "target": "https://shop.example", "labels": { "a": "b" } });
        let resources: Vec<_> = (0..monitor_count).map(monitor).collect();
        owner.post(APPLY_PATH, &json!({ "source": "old", "resources": resources })).json();
        // Use an API token, because an access token would expire during a full-size run.
        let token = owner.post("/api/v1/api-tokens", &json!({ "name": "bulk", "role": "editor" }));
        clients.extend(vec![
            owner.with_token(token.json()["token"].as_str().unwrap());
            clients_per_org
        ]);
    }

    for Payload { name, method, path, encoding, body, statuses } in payloads {
        let send = |client: &Client| {
            client.with_header("content-encoding", encoding).send(method, path, &body)
        };
        let mut responses =
            assert_ready_during(&server, &name, || send_concurrently(&clients, send));
        responses.retain(|response| response.status != 429);
        assert!(!responses.is_empty(), "{name}: none was admitted");
        for RawResponse { status, body, .. } in responses {
            // A debug build may exceed the request timeout with full-size bodies.
            let timed_out = is_full_size() && status == 503;
            assert!(timed_out || statuses.contains(&status), "{name}: {status} {body:.300}");
            let errors = body.matches("\"rule\":").count();
            let items = body.matches("\"id\":").count().max(monitor_count);
            assert!(errors <= 1_000 + items, "{name}: {errors} errors");
        }
    }
}

#[test]
fn server_stays_ready_under_heavy_apply_requests() {
    assert_survives(payloads::apply_payloads(pick_size(300_000, 32 << 20)), pick_size(1, 4), 0);
}

#[test]
fn server_stays_ready_under_memory_intensive_json_requests() {
    assert_survives(payloads::other_payloads(), pick_size(2, 16), pick_size(1, 1_000));
}

#[test]
fn server_stays_ready_during_large_valid_apply() {
    let site = TestSite::new();
    let server = serve_with_memory_limit(&site);
    let owner = site.create_organisation(&server, "first");
    // This is the largest body that a debug build can apply within the request timeout.
    let body = payloads::valid_monitors(pick_size(1 << 20, 6 << 20));
    let response = assert_ready_during(&server, "valid monitors", || {
        owner.send("POST", APPLY_PATH, body.as_bytes())
    });
    let result = response.json();
    assert_eq!(result["applied"], true);
    let items = result["items"].as_array().unwrap();
    assert_eq!(items.len(), body.matches("\"Monitor\"").count());
    assert!(items[0]["changes"]["http.body"].is_array(), "{}", items[0]);
}

#[test]
fn apply_caps_number_of_resources_and_reported_errors() {
    let site = TestSite::new();
    let server = serve_with_memory_limit(&site);
    let owner = site.create_organisation(&server, "first");
    let apply = |resources: Vec<Value>| {
        owner.post(APPLY_PATH, &json!({ "source": "a", "strict": false, "resources": resources }))
    };
    let repeat_kind = |kind: &str, count| vec![json!({ "kind": kind }); count];
    let tiny_resources =
        format!(r#"{{"source":"a","resources":[{}0]}}"#, r#"{"a":0},"#.repeat(1_500_000));
    for (response, expected_message) in [
        (owner.send("POST", APPLY_PATH, tiny_resources.as_bytes()), "at most 16000 resources"),
        (apply(repeat_kind("Monitor", 10_001)), "at most 10000 Monitor resources"),
        (owner.post(APPLY_PATH, &json!({ "source": "a", "resources": "x" })), "must be a list"),
        (apply(repeat_kind("Route", 201)), "at most 200 Route resources"),
    ] {
        assert!(response.status == 422 && response.body.contains(expected_message), "{response:?}");
    }

    let result = apply([repeat_kind("Monitor", 10_000), repeat_kind("Route", 200)].concat()).json();
    let items = result["items"].as_array().unwrap();
    let errors: usize = items.iter().map(|item| item["errors"].as_array().unwrap().len()).sum();
    assert_eq!((errors, &result["truncated"]), (1_000, &json!(true)));
    assert_eq!(apply(repeat_kind("Monitor", 3)).json().get("truncated"), None);
}

#[test]
fn stalled_anonymous_uploads_do_not_starve_authenticated_requests() {
    let site = TestSite::new();
    let server = serve_with_memory_limit(&site);
    let owner = site.create_organisation(&server, "first");
    let head = "POST /auth/login HTTP/1.1\r\nhost: a\r\ncontent-type: application/json\r\n\
        content-length: 1048576\r\n\r\n";
    let partial_request = format!("{head}{}", " ".repeat(1_000_000));
    let upload = |_| {
        let mut stream = TcpStream::connect(server.address).unwrap();
        stream.write_all(partial_request.as_bytes()).unwrap();
        stream
    };

    let uploads: Vec<_> =
        assert_ready_during(&server, "uploads", || (0..600).map(upload).collect());
    let body = payloads::valid_monitors(200_000);
    assert_eq!(owner.send("POST", APPLY_PATH, body.as_bytes()).status, 200);
    assert!(!server.get("/metrics").1.contains("limited_total{limit=\"memory\"} 0\n"));
    drop(uploads);
}
