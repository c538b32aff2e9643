//! Tests that valid monitors are accepted, and that errors identify the offending field and rule.

use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Kind, MonitorSpec, Quorum};
use proptest::prelude::*;
use serde_json::{Value, json};

fn minimal_spec() -> Value {
    json!({ "name": "checkout-api", "target": "https://api.example.com/health" })
}

/// Returns the minimal monitor with `value` set at the slash-separated path `pointer`.
pub(super) fn spec_with(pointer: &str, value: Value) -> Value {
    let mut spec = minimal_spec();
    let mut node = &mut spec;
    for key in pointer.split('/') {
        node = &mut node[key];
    }
    *node = value;
    spec
}

/// Returns a monitor's validation errors, each formatted as `<field> <rule>`.
pub(super) fn validation_errors(spec: &Value) -> Vec<String> {
    match MonitorSpec::from_json(&serde_json::to_vec(spec).expect("JSON")) {
        Ok(_) => Vec::new(),
        Err(problems) => problems.iter().map(ToString::to_string).collect(),
    }
}

fn assert_rejected(pointer: &str, value: Value, expected: &str) {
    let errors = validation_errors(&spec_with(pointer, value.clone()));
    assert!(
        errors.iter().any(|problem| problem == expected),
        "{pointer} = {value}: wanted {expected:?}, found {errors:?}"
    );
}

fn assert_accepted(pointer: &str, value: Value) {
    let errors = validation_errors(&spec_with(pointer, value.clone()));
    assert!(errors.is_empty(), "{pointer} = {value}: {errors:?}");
}

#[test]
fn minimal_monitor_uses_defaults() {
    let spec = MonitorSpec::from_json(minimal_spec().to_string().as_bytes()).expect("good");
    assert_eq!(spec.interval, Span::from_secs(60));
    assert_eq!(spec.timeout(), Span::from_secs(10));
    assert_eq!(spec.stale_after(), Span::from_secs(180));
    assert_eq!(spec.policy.quorum, Quorum::Majority);
    assert!(spec.runs_in_all_regions() && spec.enabled && spec.http.verify);

    let reparsed = MonitorSpec::from_json(&serde_json::to_vec(&spec).expect("JSON")).expect("good");
    assert_eq!(reparsed, spec);
}

#[test]
fn fully_specified_monitor_is_accepted() {
    let spec = json!({
        "name": "checkout-api", "kind": "http", "target": "https://api.example.com/health",
        "interval": "30s", "timeout": "10s", "regions": ["eu-west", "us-east"],
        "http": { "method": "POST", "headers": { "Accept": "text/html", "User-Agent": "" },
                  "body": "{}", "redirects": 0, "verify": false },
        "expect": { "status": ["200-299", "404"], "latency": "2s", "body": "ok", "certificate_days": 7 },
        "warn": { "latency": "800ms", "certificate_days": 30 },
        "invert": true,
        "policy": { "quorum": { "count": 2 }, "fail_after": 3, "recover_after": 1, "stale_after": "5m" },
        "notify": ["payments-oncall"], "labels": { "team": "payments" }, "enabled": false
    });
    assert_eq!(validation_errors(&spec), Vec::<String>::new());
}

#[test]
fn deserialisation_errors_include_field_path() {
    assert_rejected(
        "timeuot",
        json!("10s"),
        "timeuot is not a known field; did you mean `timeout`?",
    );
    assert_rejected(
        "http/tags",
        json!(1),
        "http.tags is not a known field; valid fields are `method`, `headers`, `body`, \
         `graphql`, `redirects`, `redirects_within`, `verify`, `version`, `auth`, `proxy`, \
         `compression`, `body_limit`, `stream`, `identify`, `node_header`, `challenge`, \
         `placeholders`",
    );
    assert_rejected(
        "http/metod",
        json!("GET"),
        "http.metod is not a known field; did you mean `method`?",
    );
    assert_rejected(
        "policy/fail_after",
        json!("two"),
        "policy.fail_after must be a whole number, not a string",
    );
    assert_rejected(
        "policy/fail_after",
        json!(-1),
        "policy.fail_after must be between 1 and 100, not -1",
    );
    assert_rejected(
        "policy/quorum",
        json!("most"),
        "policy.quorum must be `any`, `majority`, `all` or a number of regions, such as 2",
    );
    assert_rejected(
        "http/redirects",
        json!(300),
        "http.redirects must be between 0 and 10, not 300",
    );
    assert_rejected(
        "http/method",
        json!("BREW"),
        "http.method must be one of `GET`, `HEAD`, `POST`, `PUT`, `PATCH`, `DELETE`, `OPTIONS`",
    );
    assert_rejected("regions", json!({}), "regions must be a list, not an object");
    assert_rejected(
        "regions",
        json!(["eu-west", 7]),
        "regions[1] must be a string, not a whole number",
    );
    assert_rejected("labels", json!({ "team": {} }), "labels.team must be a string, not an object");
    assert_rejected("labels", json!([]), "labels must be an object, not a list");
    assert_rejected("http", json!([]), "http must be an object, not a list");
    assert_rejected("enabled", json!("yes"), "enabled must be true or false");
    let kinds = Kind::ALL.map(|kind| format!("`{}`", kind.as_str())).join(", ");
    assert_rejected("kind", json!("telepathy"), &format!("kind must be one of {kinds}"));
    assert_rejected("target", json!(null), "target is required");
    assert_rejected(
        "expect/status",
        json!(["6xx"]),
        "expect.status[0] must be an HTTP status code (100 to 599) or a range, such as 204, \
         200-299 or 2xx",
    );
    assert_eq!(
        validation_errors(&json!({ "target": "https://example.com" })),
        ["name is required"]
    );
    assert_eq!(validation_errors(&json!([])), [" must be an object, not a list"]);
}

#[test]
fn malformed_json_reports_syntax_error() {
    let first_error = |text: &[u8]| MonitorSpec::from_json(text).expect_err("refused").remove(0);
    let duplicate_key_error =
        first_error(br#"{"name": "a", "name": "b", "target": "https://example.com"}"#);
    assert_eq!(
        (duplicate_key_error.field.as_str(), duplicate_key_error.rule.as_str()),
        ("name", "must not be specified more than once")
    );

    let deeply_nested = [b"{\"labels\":".to_vec(), vec![b'['; 100_000]].concat();
    for (text, expected) in [
        (&b"{"[..], "must be valid JSON: EOF while parsing an object at line 1 column 1"),
        (b"", "must be valid JSON, but is empty"),
        (b"{} x", "must be valid JSON: trailing characters"),
        (
            b"{\"name\": \"a\", \"target\": \"https://example.com\"} x",
            "must be valid JSON: trailing characters",
        ),
        (b"\xff", "must be UTF-8 encoded JSON"),
        (b"{\"interval\": 1e400}", "must be valid JSON: number out of range"),
        (b"{\"interval\": NaN}", "must be valid JSON"),
        (&deeply_nested, "must be"),
    ] {
        assert!(first_error(text).rule.contains(expected), "{}", first_error(text));
    }
}

#[test]
fn proxy_authorization_is_accepted() {
    let json = spec_with("http/headers/Proxy-Authorization", json!("Basic dTpw")).to_string();
    MonitorSpec::from_json(json.as_bytes()).expect("a valid monitor");
}

#[test]
fn out_of_range_durations_are_rejected() {
    let message = "must be a duration such as 500ms, 30s, 5m or 1h30m";
    assert_rejected("interval", json!("-1s"), &format!("interval {message}, not -1s"));
    for value in ["", "NaN", "1e400s", "inf", "99999999999999999999s"] {
        assert_rejected("interval", json!(value), &format!("interval {message}"));
        assert_rejected("timeout", json!(value), &format!("timeout {message}"));
    }

    let message = "expect.latency must have a unit, such as 500ms, 30s or 5m";
    assert_rejected("expect/latency", json!(300), message);
    assert_rejected("expect/latency", json!("300"), message);

    assert_rejected("interval", json!("999ms"), "interval must be between 1s and 1d, not 999ms");
    assert_rejected("interval", json!("0s"), "interval must be between 1s and 1d, not 0s");
    assert_rejected("interval", json!("1441m"), "interval must be between 1s and 1d, not 1441m");
    assert_rejected(
        "timeout",
        json!("99ms"),
        "timeout must be between 100ms and the interval (1m), not 99ms",
    );
    assert_rejected(
        "timeout",
        json!("61s"),
        "timeout must be between 100ms and the interval (1m), not 61s",
    );
    assert_rejected(
        "expect/latency",
        json!("11s"),
        "expect.latency must be between 1ms and the timeout (10s), not 11s",
    );
    assert_rejected(
        "warn/latency",
        json!("0ms"),
        "warn.latency must be between 1ms and the timeout (10s), not 0s",
    );
    assert_rejected(
        "policy/stale_after",
        json!("119s"),
        "policy.stale_after must be at least twice the interval and at most 7d, not 119s",
    );

    for interval in ["1s", "24h", "1d", "1000ms"] {
        assert_accepted("interval", json!(interval));
    }
    assert_accepted("timeout", json!("60s"));
    assert_accepted("timeout", json!("100ms"));

    let mut long_interval = spec_with("timeout", json!("61s"));
    long_interval["interval"] = json!("5m");
    assert_eq!(
        validation_errors(&long_interval),
        ["timeout must be between 100ms and 1m, not 61s"]
    );
}

#[test]
fn target_port_requirement_depends_on_kind() {
    for kind in ["tcp", "tls"] {
        let spec = |target: &str| json!({ "name": "a", "kind": kind, "target": target });
        assert_eq!(validation_errors(&spec("db.example.com:1")), Vec::<String>::new());
        assert_eq!(
            validation_errors(&spec("db.example.com")),
            ["target must include a port, such as db.example.com:5432"]
        );
    }

    let spec = |target: &str| json!({ "name": "a", "kind": "icmp", "target": target });
    assert_eq!(validation_errors(&spec("db.example.com")), Vec::<String>::new());
    assert_eq!(
        validation_errors(&spec("db.example.com:1")),
        ["target must be a host without a port"]
    );
}

#[test]
fn invalid_urls_and_cloud_metadata_targets_are_rejected() {
    for (target, message) in [
        ("not a url", "must not contain control characters, whitespace or %00"),
        (
            "example.com",
            "must be an absolute http or https URL, such as https://example.com/health",
        ),
        ("file:///etc/passwd", "must start with http:// or https://"),
        ("gopher://example.com/", "must start with http:// or https://"),
        ("https://user:secret@example.com/", "must not contain a username or password"),
        ("https:///path", "must include a host name after ://"),
        ("http://169.254.169.254/latest/meta-data/", "must not be a cloud metadata service"),
        ("http://2852039166/", "must not be a cloud metadata service"),
        ("http://[::ffff:a9fe:a9fe]/", "must not be a cloud metadata service"),
        ("http://metadata.google.internal/", "must not be a cloud metadata service"),
    ] {
        assert_rejected("target", json!(target), &format!("target {message}"));
    }
    assert_rejected(
        "target",
        json!(format!("https://example.com/{}", "a".repeat(2_048))),
        "target must be at most 2048 bytes",
    );

    // Private addresses are accepted here, because each agent's egress policy decides whether to
    // allow them.
    assert_accepted("target", json!("http://10.0.0.1:8080/health"));
    assert_accepted("target", json!("http://localhost:8080/"));
}

const SLUG_ERROR: &str = "must be 1 to 63 letters, digits and hyphens, such as my-website";

#[test]
fn invalid_name_regions_and_labels_are_rejected() {
    for name in ["", "-", "a/b", "é", "a\0b", &"a".repeat(64)] {
        assert_rejected("name", json!(name), &format!("name {SLUG_ERROR}"));
    }
    assert_accepted("name", json!("a".repeat(63)));

    assert_rejected(
        "regions",
        json!([]),
        "regions must list 1 to 64 regions, or be [\"*\"] for all regions",
    );
    assert_rejected(
        "regions",
        json!(vec!["a"; 65]),
        "regions must list 1 to 64 regions, or be [\"*\"] for all regions",
    );
    assert_rejected(
        "regions",
        json!(["*", "eu"]),
        "regions must not combine \"*\" (all regions) with other regions",
    );
    assert_rejected("regions", json!(["eu", "eu"]), "regions[1] must not be a duplicate");
    assert_rejected("regions", json!(["eu", "EU"]), "regions[1] must not be a duplicate");
    assert_rejected("regions", json!(["e/u"]), &format!("regions[0] {SLUG_ERROR}"));

    assert_rejected("notify", json!(["a", "a"]), "notify[1] must not be a duplicate");
    assert_rejected("notify", json!(["a+"]), &format!("notify[0] {SLUG_ERROR}"));
    assert_rejected("notify", json!(vec!["a"; 33]), "notify must contain at most 32 channels");

    let labels = |count: usize| -> serde_json::Map<String, Value> {
        (0..count).map(|n| (format!("label-{n}"), json!("x"))).collect()
    };
    assert_accepted("labels", json!(labels(32)));
    assert_rejected("labels", json!(labels(33)), "labels must contain at most 32 labels");
    assert_rejected(
        "labels",
        json!({ "team": "" }),
        "labels.team must have a name and a value of 1 to 63 bytes without control characters",
    );
}

#[test]
fn invalid_policy_and_dependencies_are_rejected() {
    assert_rejected(
        "policy/quorum",
        json!({ "count": 0 }),
        "policy.quorum must be between 1 and the number of regions, not 0",
    );
    assert_rejected(
        "policy/fail_after",
        json!(0),
        "policy.fail_after must be between 1 and 100, not 0",
    );
    assert_rejected(
        "policy/recover_after",
        json!(101),
        "policy.recover_after must be between 1 and 100, not 101",
    );
    assert_accepted("policy", json!({ "confirm": false, "flap": { "changes": 0 } }));
    assert_accepted("policy/flap", json!({ "changes": 32, "within": "24h", "settle": "1s" }));
    for changes in [1, 33] {
        let message =
            "policy.flap.changes must be between 2 and 32, or 0 to disable flap detection";
        assert_rejected(
            "policy/flap",
            json!({ "changes": changes }),
            &format!("{message}, not {changes}"),
        );
    }
    assert_rejected(
        "policy/flap",
        json!({ "within": "59s" }),
        "policy.flap.within must be between 1m and 1d, not 59s",
    );
    assert_rejected(
        "policy/flap",
        json!({ "settle": "25h" }),
        "policy.flap.settle must be between 1s and 1d, not 25h",
    );

    assert_accepted("depends_on", json!(["edge-gateway"]));
    assert_rejected("depends_on", json!(["a", "a"]), "depends_on[1] must not be a duplicate");
    assert_rejected("depends_on", json!(["edge+"]), &format!("depends_on[0] {SLUG_ERROR}"));
    assert_rejected(
        "depends_on",
        json!([minimal_spec()["name"]]),
        "depends_on[0] must not be the monitor itself",
    );
    assert_rejected(
        "depends_on",
        json!(vec!["a"; 17]),
        "depends_on must contain at most 16 monitors",
    );

    let mut two_regions = spec_with("policy/quorum", json!({ "count": 3 }));
    two_regions["regions"] = json!(["a", "b"]);
    assert_eq!(
        validation_errors(&two_regions),
        ["policy.quorum must be between 1 and the number of regions, not 3"]
    );
}

#[test]
fn framing_headers_and_header_injection_are_rejected() {
    for name in ["Host", "host"] {
        let message = "cannot be overridden; put the host name in target and the server's IP address in \
             network.addresses";
        assert_rejected(
            "http/headers",
            json!({ name: "x" }),
            &format!("http.headers.{name} {message}"),
        );
    }
    for name in [
        "Transfer-Encoding",
        "Content-Length",
        "Proxy-Connection",
        "Connection",
        "TE",
        "Upgrade",
        "Expect",
    ] {
        assert_rejected(
            "http/headers",
            json!({ name: "x" }),
            &format!("http.headers.{name} is a reserved header and cannot be overridden"),
        );
    }

    for name in ["a b", "a:b", "a\r\nb", "ü", "a\0"] {
        assert_rejected(
            "http/headers",
            json!({ name: "x" }),
            "http.headers.<redacted> must be a valid HTTP header name",
        );
    }
    assert_rejected(
        "http/headers",
        json!({ "": "x" }),
        "http.headers. must be a valid HTTP header name",
    );

    for value in ["a\r\nHost: internal", "a\nb", "\0", "\u{7f}"] {
        assert_rejected(
            "http/headers",
            json!({ "X-A": value }),
            "http.headers.X-A must have a value without control characters",
        );
    }

    assert_rejected(
        "http/headers",
        json!({ "X-A": "1", "x-a": "2" }),
        "http.headers.x-a duplicates another header (header names are case-insensitive)",
    );
    assert_rejected(
        "http/headers",
        json!({ "X-A": "a".repeat(1_000_000) }),
        "http.headers must be at most 16384 bytes in total",
    );

    let too_many_headers: serde_json::Map<String, Value> =
        (0..10_000).map(|n| (format!("x-{n}"), json!("1"))).collect();
    assert_eq!(
        validation_errors(&spec_with("http/headers", json!(too_many_headers))),
        ["http.headers must contain at most 64 headers"],
        "one problem, not ten thousand"
    );
    assert_accepted("http/headers", json!({ "User-Agent": "", "Accept": "a,\tb", "X-Emoji": "é" }));
}

#[test]
fn invalid_bodies_and_expectations_are_rejected() {
    assert_rejected("http/body", json!("x"), "http.body cannot be used with GET or HEAD requests");
    let mut post_spec = spec_with("http/body", json!("x".repeat(64 * 1024 + 1)));
    post_spec["http"]["method"] = json!("POST");
    assert_eq!(validation_errors(&post_spec), ["http.body must be at most 65536 bytes"]);
    assert_rejected("http/redirects", json!(11), "http.redirects must be between 0 and 10, not 11");
    assert_rejected(
        "expect/status",
        json!([]),
        "expect.status must contain 1 to 32 status codes or ranges",
    );
    assert_rejected("expect/body", json!(""), "expect.body must be 1 to 1024 bytes");
    let mut head_spec = spec_with("expect/body", json!("ok"));
    head_spec["http"] = json!({ "method": "HEAD" });
    assert_eq!(
        validation_errors(&head_spec),
        ["expect.body cannot be used with HEAD requests, because the response has no body"]
    );
    assert_rejected(
        "expect/certificate_days",
        json!(0),
        "expect.certificate_days must be between 1 and 3650, not 0",
    );
    assert_rejected(
        "warn/certificate_days",
        json!(3651),
        "warn.certificate_days must be between 1 and 3650, not 3651",
    );
}

#[test]
fn all_validation_errors_are_reported_together() {
    let errors = validation_errors(
        &json!({ "name": "+", "target": "ftp://x", "interval": "1ms", "regions": [] }),
    );
    for field in ["name ", "target ", "interval ", "regions "] {
        assert!(errors.iter().any(|error| error.starts_with(field)), "{field}: {errors:?}");
    }
}

proptest! {
    /// Any input must produce either a monitor or a non-empty list of errors.
    #[test]
    fn parsing_arbitrary_bytes_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..256)) {
        if let Err(problems) = MonitorSpec::from_json(&bytes) {
            prop_assert!(!problems.is_empty());
        }
    }

    #[test]
    fn valid_monitor_round_trips_through_json(interval in 1u64..86_400, redirects in 0u8..=10, status in 100u16..600, tail in "[a-z0-9/?=&.-]{0,20}") {
        let spec = json!({
            "name": "a", "target": format!("https://example.com/{tail}"), "interval": format!("{interval}s"),
            "http": { "redirects": redirects }, "expect": { "status": [status.to_string()] },
        });
        let result = MonitorSpec::from_json(spec.to_string().as_bytes());
        let parsed = result.map_err(|problems| TestCaseError::fail(format!("{problems:?}")))?;
        let reparsed = MonitorSpec::from_json(&serde_json::to_vec(&parsed).expect("JSON"));
        prop_assert_eq!(reparsed, Ok(parsed));
    }
}

#[test]
fn network_addresses_are_validated() {
    assert_accepted("network", json!({ "family": "ipv4", "addresses": ["192.0.2.1", "10.0.0.1"] }));
    assert_accepted("network", json!({ "addresses": ["192.0.2.1", "2001:db8::1"] }));
    let too_many_addresses: Vec<String> = (0..17).map(|n| format!("192.0.2.{n}")).collect();
    assert_rejected(
        "network/addresses",
        json!(too_many_addresses),
        "network.addresses must contain at most 16 addresses",
    );
    assert_rejected(
        "network",
        json!({ "family": "ipv6", "addresses": ["192.0.2.1"] }),
        "network.addresses[0] must be an IPv6 address to match network.family",
    );
    assert_rejected(
        "network/addresses",
        json!(["192.0.2.1", "192.0.2.1"]),
        "network.addresses[1] must not be a duplicate",
    );
    for metadata_address in ["169.254.169.254", "::ffff:169.254.169.254", "fd00:ec2::254"] {
        assert_rejected(
            "network/addresses",
            json!([metadata_address]),
            "network.addresses[0] must not be a cloud metadata service",
        );
    }
}

#[test]
fn unsupported_http_versions_are_rejected() {
    for version in ["auto", "1.1", "2", "3"] {
        assert_accepted("http", json!({ "version": version }));
    }

    let cleartext_errors = |version: &str| {
        let mut spec = spec_with("http", json!({ "version": version }));
        spec["target"] = json!("http://api.example.com/");
        validation_errors(&spec)
    };
    assert_eq!(cleartext_errors("2"), Vec::<String>::new());
    assert_eq!(cleartext_errors("3"), ["http.version can only be 3 for https targets"]);
    assert_rejected(
        "http",
        json!({ "version": "1.0" }),
        "http.version must be one of `auto`, `1.1`, `2`, `3`",
    );
}

#[test]
fn malformed_credentials_are_rejected() {
    assert_accepted(
        "http",
        json!({ "auth": { "basic": { "username": "", "password": "p:\u{e4}" } } }),
    );
    assert_accepted("http", json!({ "auth": { "bearer": "abc.DEF-_~+/==" } }));
    for username in ["a:b", "a\r\nX: 1", "\u{0}", &"x".repeat(4_097)] {
        assert_rejected(
            "http",
            json!({ "auth": { "basic": { "username": username, "password": "" } } }),
            "http.auth.basic.username must be at most 4096 bytes without control characters or a colon",
        );
    }
    assert_rejected(
        "http",
        json!({ "auth": { "basic": { "username": "", "password": "\n" } } }),
        "http.auth.basic.password must be at most 4096 bytes without control characters",
    );
    for token in ["", "a b", "{{token}}", "${TOKEN}", "a\r\n", "\u{e4}", &"x".repeat(4_097)] {
        assert_rejected(
            "http",
            json!({ "auth": { "bearer": token } }),
            "http.auth.bearer must be the token without the Bearer prefix: 1 to 4096 visible ASCII \
             characters, without spaces, `{{` or `${`",
        );
    }
    assert_rejected(
        "http",
        json!({ "auth": { "bearer": "t" }, "headers": { "AUTHORIZATION": "x" } }),
        "http.auth cannot be combined with an Authorization header in http.headers",
    );
}

#[test]
fn invalid_or_conflicting_proxy_is_rejected() {
    for proxy in ["http://proxy:3128", "https://u:p@proxy.example.com:443", "socks5://[::1]:1080/"]
    {
        assert_accepted("http", json!({ "proxy": proxy }));
    }
    assert_rejected(
        "http",
        json!({ "proxy": "proxy:3128" }),
        "http.proxy must be an http://, https:// or socks5:// URL with a host and port, such as \
         http://proxy.example.com:3128",
    );
    assert_rejected(
        "http",
        json!({ "proxy": "http://169.254.169.254:80" }),
        "http.proxy must not be a cloud metadata service",
    );
    assert_rejected(
        "http",
        json!({ "proxy": format!("http://{}:1", "x".repeat(2_048)) }),
        "http.proxy must be at most 2048 bytes",
    );
    assert_rejected(
        "http",
        json!({ "proxy": "http://proxy:3128", "version": "3" }),
        "http.proxy cannot be used with http.version 3, because HTTP/3 through a proxy is not \
         supported",
    );

    let mut spec = spec_with("http", json!({ "proxy": "http://proxy:3128" }));
    spec["network"] = json!({ "addresses": ["192.0.2.1"] });
    assert_eq!(
        validation_errors(&spec),
        ["network.addresses cannot be combined with http.proxy, because the proxy resolves \
             the target"]
    );

    let mut spec = spec_with("http", json!({ "proxy": "http://proxy:3128", "version": "2" }));
    spec["target"] = json!("http://api.example.com/");
    assert_eq!(
        validation_errors(&spec),
        ["http.proxy must be socks5:// for http.version 2 without TLS"]
    );
}

#[test]
fn out_of_range_body_limit_is_rejected() {
    for limit in [1, 65_536, 1_048_576, 16_777_216] {
        assert_accepted("http", json!({ "body_limit": limit }));
    }
    for limit in [0, 16_777_217, u32::MAX] {
        assert_rejected(
            "http",
            json!({ "body_limit": limit }),
            &format!("http.body_limit must be 1 to 16777216 bytes, not {limit}"),
        );
    }
}

#[test]
fn out_of_range_icmp_options_are_rejected() {
    let icmp_errors = |icmp: Value, overrides: Value| {
        let mut spec =
            json!({ "name": "gate", "kind": "icmp", "target": "gate.example", "icmp": icmp });
        for (key, value) in overrides.as_object().expect("an object") {
            spec[key] = value.clone();
        }
        validation_errors(&spec)
    };

    let no_overrides = json!({});
    for valid_options in [
        json!({}),
        json!({ "packets": 100, "spacing": "100ms" }),
        json!({ "packets": 1, "spacing": "10s", "size": 16, "ttl": 1, "dont_fragment": true }),
        json!({ "packets": 2, "spacing": "10ms", "size": 1472, "ttl": 255 }),
    ] {
        assert_eq!(
            icmp_errors(valid_options.clone(), no_overrides.clone()),
            Vec::<String>::new(),
            "{valid_options}"
        );
    }

    for (icmp, expected) in [
        (json!({ "packets": 0 }), "icmp.packets must be between 1 and 100, not 0"),
        (
            json!({ "packets": 101, "spacing": "10ms" }),
            "icmp.packets must be between 1 and 100, not 101",
        ),
        (json!({ "spacing": "9ms" }), "icmp.spacing must be between 10ms and 10s, not 9ms"),
        (
            json!({ "packets": 1, "spacing": "11s" }),
            "icmp.spacing must be between 10ms and 10s, not 11s",
        ),
        (
            json!({ "packets": 100, "spacing": "101ms" }),
            "icmp.packets multiplied by icmp.spacing (101ms) must fit within the timeout (10s)",
        ),
        (json!({ "size": 15 }), "icmp.size must be between 16 and 1472, not 15"),
        (json!({ "size": 1473 }), "icmp.size must be between 16 and 1472, not 1473"),
        (json!({ "ttl": 0 }), "icmp.ttl must be between 1 and 255, not 0"),
    ] {
        let errors = icmp_errors(icmp.clone(), no_overrides.clone());
        assert!(errors.iter().any(|problem| problem == expected), "{icmp}: {errors:?}");
    }

    for (thresholds, expected) in [
        (json!({ "loss": 100 }), "expect.loss must be between 0 and 99, not 100"),
        (
            json!({ "jitter": "0s" }),
            "expect.jitter must be between 1ms and the timeout (10s), not 0s",
        ),
        (
            json!({ "jitter": "11s" }),
            "expect.jitter must be between 1ms and the timeout (10s), not 11s",
        ),
    ] {
        assert_eq!(icmp_errors(json!({}), json!({ "expect": thresholds })), [expected]);
        let expected = expected.replace("expect", "warn");
        assert_eq!(icmp_errors(json!({}), json!({ "warn": thresholds })), [expected]);
    }
    assert_eq!(
        icmp_errors(json!({ "packets": 1 }), json!({ "expect": { "jitter": "1ms" } })),
        ["expect.jitter requires icmp.packets to be at least 2"]
    );
}

#[test]
fn ip_literal_must_match_address_family() {
    let errors_for = |kind: &str, target: &str, overrides: Value| {
        let mut spec = json!({ "name": "a", "kind": kind, "target": target });
        for (key, value) in overrides.as_object().expect("sections") {
            spec[key] = value.clone();
        }
        validation_errors(&spec)
    };
    let v4 = json!({ "family": "ipv4" });
    let v6 = json!({ "family": "ipv6" });
    let with_proxy = |proxy: &str| json!({ "http": { "proxy": proxy }, "network": v6 });
    let with_dns_server = |server: &str| json!({ "dns": { "server": server }, "network": v6 });

    for (kind, target, overrides, field) in [
        ("http", "http://192.0.2.1/", json!({ "network": v6 }), "target"),
        ("http", "https://[2001:db8::1]:8443/", json!({ "network": v4 }), "target"),
        ("tcp", "192.0.2.1:25", json!({ "network": v6 }), "target"),
        ("tls", "[2001:db8::1]:443", json!({ "network": v4 }), "target"),
        ("icmp", "192.0.2.1", json!({ "network": v6 }), "target"),
        ("http", "https://example.com", with_proxy("http://192.0.2.1:3128"), "http.proxy"),
        ("dns", "example.com", with_dns_server("192.0.2.1:53"), "dns.server"),
    ] {
        let expected =
            format!("network.family must match the IP version of the address in {field}");
        assert_eq!(errors_for(kind, target, overrides), [expected], "{kind} {target}");
    }

    let address_override = json!({ "network": { "family": "ipv6", "addresses": ["2001:db8::1"] } });
    for (kind, target, overrides) in [
        ("http", "http://192.0.2.1/", json!({ "network": v4 })),
        ("http", "http://example.com/", json!({ "network": v6 })),
        ("http", "http://192.0.2.1/", address_override),
        ("http", "http://192.0.2.1/", with_proxy("http://[2001:db8::1]:3128")),
        ("dns", "example.com", with_dns_server("[2001:db8::1]:53")),
    ] {
        assert_eq!(errors_for(kind, target, overrides), Vec::<String>::new(), "{kind} {target}");
    }
}
