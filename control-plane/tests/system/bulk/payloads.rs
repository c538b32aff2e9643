//! Request bodies that need a disproportionate amount of memory to process.

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::json;
use std::io::Write;

/// Just under the maximum number of values allowed in one document.
const VALUE_COUNT: usize = 19_900;

/// A request, and the status codes that are acceptable if it isn't rate limited.
pub(super) struct Payload {
    pub(super) name: String,
    pub(super) method: &'static str,
    pub(super) path: &'static str,
    pub(super) encoding: &'static str,
    pub(super) body: Vec<u8>,
    pub(super) statuses: &'static [u16],
}

fn join_items(count: usize, item: impl Fn(usize) -> String) -> String {
    (0..count).map(item).collect::<Vec<_>>().join(",")
}

/// Joins as many items as fit in `bytes`, up to `max_items`.
fn fill_with(bytes: usize, max_items: usize, item: impl Fn(usize) -> String) -> String {
    join_items((bytes / (item(99_999).len() + 1)).clamp(1, max_items), item)
}

/// Returns `count` comma-separated JSON objects, each nested 100 levels deep.
fn nested_objects(count: usize) -> String {
    join_items(count, |_| format!("{}0{}", "{\"\":".repeat(99), "}".repeat(99)))
}

/// Returns memory-intensive monitor fields that fit in `bytes` and stay within the parser's value
/// limit.
fn heavy_fields(bytes: usize) -> Vec<(&'static str, String)> {
    let text = json!(format!("[{}]", nested_objects(bytes / 720)));
    vec![
        ("deep field", format!("\"labels\":[{}]", nested_objects(VALUE_COUNT / 100))),
        ("unknown fields", join_items(VALUE_COUNT, |n| format!("\"x{n}\":0"))),
        (
            "wrong labels",
            format!("\"labels\":{{{}}}", join_items(VALUE_COUNT, |n| format!("\"!{n}\":\"\""))),
        ),
        ("wrong regions", format!("\"regions\":[{}]", join_items(VALUE_COUNT, |_| "\"!\"".into()))),
        (
            "assertions",
            format!("\"assert\":[{}]", join_items(VALUE_COUNT, |n| format!("\"{n} > 1\""))),
        ),
        ("long field names", join_items(40, |n| format!("\"{}{n}\":0", "a.".repeat(500)))),
        ("JSON in a text", format!("\"http\":{{\"method\":\"POST\",\"body\":{text}}}")),
    ]
}

fn monitor_json(number: usize, fields: &str) -> String {
    format!(r#"{{"kind":"Monitor","name":"m{number}","target":"https://shop.example",{fields}}}"#)
}

/// Returns payloads for `POST /apply`, each about `bytes` long.
pub(super) fn apply_payloads(bytes: usize) -> Vec<Payload> {
    let bytes = bytes - 200;
    let unlimited = usize::MAX;
    // Without `strict`, the response lists every resource, so it is as large as it can be.
    let request = |resources| {
        format!(r#"{{"source":"a","strict":false,"dry_run":true,"resources":[{resources}]}}"#)
    };
    let many_fields = || join_items(bytes / 14, |n| format!("\"{n}\":0"));
    let long_name = |n| format!(r#"{{"kind":"Monitor","name":"{n}{}"}}"#, "a".repeat(1 << 19));
    let chain = |n| monitor_json(n, &format!(r#""depends_on":["m{}"],"x":0"#, n + 1));
    let mut bodies: Vec<(&str, String, &[u16])> = vec![
        ("tiny items", request(fill_with(bytes, unlimited, |_| "0".into())), &[422]),
        ("tiny resources", request(fill_with(bytes, unlimited, |_| r#"{"a":0}"#.into())), &[422]),
        (
            "one deep resource",
            request(format!("{{\"a\":[{}]}}", nested_objects(bytes / 500))),
            &[422],
        ),
        ("one wide resource", request(format!("{{{}}}", many_fields())), &[422]),
        ("wide request", format!("{{{}}}", many_fields()), &[413]),
        ("endless nesting", request("[".repeat(bytes)), &[400]),
        ("long names", request(fill_with(bytes, unlimited, long_name)), &[200]),
        ("chain with errors", request(fill_with(bytes, 10_000, chain)), &[200]),
    ];

    let labels = join_items(32, |n| format!("\"label-{n}\":\"{}\"", "v".repeat(20)));
    let headers = join_items(60, |n| format!("\"X-Field-{n}\":\"{}\"", "v".repeat(16)));
    let valid_fields = format!(r#""labels":{{{labels}}},"http":{{"headers":{{{headers}}}}}"#);
    for (name, fields) in
        heavy_fields(1 << 19).into_iter().chain([("small valid values", valid_fields)])
    {
        bodies.push((
            name,
            request(fill_with(bytes, 10_000, |n| monitor_json(n, &fields))),
            &[200],
        ));
    }

    let to_payload = |(name, body, statuses): (&str, String, _)| {
        let name = format!("apply: {name}");
        let path = "/api/v1/apply";
        let body = body.into_bytes();
        Payload { name, method: "POST", path, encoding: "identity", body, statuses }
    };
    let mut payloads: Vec<_> = bodies.into_iter().map(to_payload).collect();

    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    gzip.write_all(&payloads[1].body).unwrap();
    let body = gzip.finish().unwrap();
    payloads.push(Payload {
        encoding: "gzip",
        body,
        ..to_payload(("compressed", String::new(), &[422]))
    });
    payloads
}

/// Returns an apply request with as many valid monitors as fit in `bytes`, each with a large
/// request body.
pub(super) fn valid_monitors(bytes: usize) -> String {
    let fields = format!(r#""http":{{"method":"POST","body":"{}"}}"#, "a".repeat(64_000));
    let resources = fill_with(bytes - 200, usize::MAX, |n| monitor_json(n, &fields));
    format!(r#"{{"source":"a","resources":[{resources}]}}"#)
}

/// Returns payloads of up to 1 MiB for the other bulk endpoints and for the unauthenticated login
/// endpoint.
pub(super) fn other_payloads() -> Vec<Payload> {
    let bytes = (1 << 20) - 200;
    let change = |fields| format!(r#"{{"select":{{"labels":{{"a":"b"}}}},"change":{{{fields}}}}}"#);
    let page = |groups| format!(r#"{{"name":"a","title":"A","groups":[{groups}]}}"#);
    let deeply_nested_field = format!("\"labels\":[{}]", nested_objects(bytes / 500));
    let ids = fill_with(bytes, VALUE_COUNT, |n| format!("\"{n:032}\""));
    let groups = join_items(VALUE_COUNT / 3, |_| r#"{"name":"","parts":[]}"#.into());
    let monitors = "/api/v1/monitors";
    let pages = "/api/v1/status-pages";
    let mut bodies: Vec<(_, _, _, _, &[u16])> = vec![
        (
            "many ids",
            "PATCH",
            monitors,
            format!(r#"{{"select":{{"ids":[{ids}]}},"change":{{}}}}"#),
            &[200],
        ),
        ("endless name", "PATCH", monitors, change(format!("\"{}\":0", "a".repeat(bytes))), &[413]),
        ("too deep", "PATCH", monitors, change(deeply_nested_field.clone()), &[413]),
        ("wrong groups", "POST", pages, page(groups), &[422]),
        (
            "too deep",
            "POST",
            "/api/v1/dead-letters/replay",
            format!("{{{deeply_nested_field}}}"),
            &[413],
        ),
        (
            "tiny items",
            "POST",
            "/auth/login",
            format!("[{}]", join_items(bytes / 2, |_| "0".into())),
            &[413],
        ),
    ];

    for (name, fields) in heavy_fields(bytes) {
        bodies.push((name, "PATCH", monitors, change(fields), &[200]));
    }
    let to_payload = |(name, method, path, body, statuses): (&str, _, _, String, _)| {
        let name = format!("{method} {path}: {name}");
        let body = body.into_bytes();
        Payload { name, method, path, encoding: "identity", body, statuses }
    };
    bodies.into_iter().map(to_payload).collect()
}
