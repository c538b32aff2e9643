//! Tests the errors for `expect`, `warn` and `assert` fields that are out of range or do not apply
//! to the monitor's kind.

use hyperverge_protocol::limits;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use proptest::prelude::*;
use serde_json::{Value, json};

fn minimal_spec(kind: Kind) -> Value {
    let target = match kind {
        Kind::Http => "https://example.com/",
        Kind::Tcp | Kind::Tls | Kind::Grpc | Kind::Udp => "example.com:443",
        Kind::Websocket => "wss://example.com/",
        Kind::Flow => "https://example.com/",
        _ => "example.com",
    };

    let mut spec = json!({ "name": "a", "kind": kind.as_str(), "target": target });
    if kind == Kind::Udp {
        spec["udp"] = json!({ "send": "x" });
    }
    if kind == Kind::Domain {
        spec["interval"] = json!("1h");
    }
    if kind == Kind::Flow {
        spec["flow"] = json!({ "steps": [{ "name": "a", "path": "/" }] });
    }
    spec
}

fn errors_with_field(kind: Kind, section: &str, field: &str, value: &Value) -> Vec<String> {
    let mut spec = minimal_spec(kind);
    if field.is_empty() {
        spec[section] = value.clone();
    } else {
        spec[section] = json!({ field: value });
    }

    match MonitorSpec::from_json(spec.to_string().as_bytes()) {
        Ok(_) => Vec::new(),
        Err(problems) => problems.iter().map(ToString::to_string).collect(),
    }
}

const REGEX_BOMB: &str = "(a{1000}){1000}";

/// Asserts that each `(kind, section, field, value, expected error)` case is rejected.
fn assert_rejected<const N: usize>(cases: [(Kind, &str, &str, Value, &str); N]) {
    for (kind, section, field, value, expected) in cases {
        let errors = errors_with_field(kind, section, field, &value);
        assert!(
            errors.iter().any(|problem| problem == expected),
            "{section}.{field}: wanted {expected:?}, found {errors:?}"
        );
    }
}

#[test]
fn invalid_status_codes_are_rejected() {
    assert_rejected([
        (
            Kind::Http,
            "expect",
            "status",
            json!(vec!["200"; 33]),
            "expect.status must contain 1 to 32 status codes or ranges",
        ),
        (
            Kind::Http,
            "expect",
            "status",
            json!(["99"]),
            "expect.status[0] must be an HTTP status code (100 to 599) or a range, such as 204, \
             200-299 or 2xx, not 99",
        ),
        (
            Kind::Http,
            "expect",
            "status",
            json!([true]),
            "expect.status[0] must be a status code such as 204 or \"200-299\", not true or false",
        ),
    ]);
}

#[test]
fn out_of_range_numbers_are_rejected() {
    assert_rejected([
        (
            Kind::Http,
            "expect",
            "latency",
            json!("0s"),
            "expect.latency must be between 1ms and the timeout (10s), not 0s",
        ),
        (
            Kind::Http,
            "expect",
            "latency",
            json!("-1s"),
            "expect.latency must be a duration such as 500ms, 30s, 5m or 1h30m, not -1s",
        ),
        (
            Kind::Http,
            "warn",
            "latency",
            json!("11s"),
            "warn.latency must be between 1ms and the timeout (10s), not 11s",
        ),
        (
            Kind::Http,
            "expect",
            "certificate_days",
            json!(0),
            "expect.certificate_days must be between 1 and 3650, not 0",
        ),
        (
            Kind::Tls,
            "expect",
            "chain_days",
            json!(3_651),
            "expect.chain_days must be between 1 and 3650, not 3651",
        ),
        (
            Kind::Tls,
            "warn",
            "certificate_days",
            json!(-1),
            "warn.certificate_days must be between 1 and 3650, not -1",
        ),
        (Kind::Icmp, "expect", "loss", json!(100), "expect.loss must be between 0 and 99, not 100"),
        (Kind::Icmp, "expect", "loss", json!(256), "expect.loss must be between 0 and 99, not 256"),
        (
            Kind::Icmp,
            "warn",
            "jitter",
            json!("0s"),
            "warn.jitter must be between 1ms and the timeout (10s), not 0s",
        ),
        (
            Kind::Icmp,
            "expect",
            "certificate_days",
            json!(7),
            "expect.certificate_days is only supported for checks that use TLS",
        ),
    ]);
}

#[test]
fn invalid_body_patterns_are_rejected() {
    let too_long = "x".repeat(limits::MAX_PATTERN_BYTES + 1);
    assert_rejected([
        (Kind::Http, "expect", "body", json!(""), "expect.body must be 1 to 1024 bytes"),
        (Kind::Http, "expect", "body", json!(too_long), "expect.body must be 1 to 1024 bytes"),
        (
            Kind::Http,
            "expect",
            "body_without",
            json!(""),
            "expect.body_without must be 1 to 1024 bytes",
        ),
        (
            Kind::Http,
            "expect",
            "body_regex",
            json!(too_long),
            "expect.body_regex must be 1 to 1024 bytes",
        ),
        (
            Kind::Http,
            "expect",
            "body_regex",
            json!("("),
            "expect.body_regex must be a valid regular expression: unclosed group",
        ),
        (
            Kind::Http,
            "expect",
            "body_regex",
            json!("(?=a)"),
            "expect.body_regex must be a valid regular expression: look-around, including \
             look-ahead and look-behind, is not supported",
        ),
        (
            Kind::Http,
            "expect",
            "body_regex",
            json!(REGEX_BOMB),
            "expect.body_regex must be a simpler regular expression; reduce nested or large \
             repetitions",
        ),
    ]);
}

#[test]
fn invalid_header_patterns_are_rejected() {
    let too_many_headers: Value =
        (0..65).map(|n| (format!("x-{n}"), json!("1"))).collect::<serde_json::Map<_, _>>().into();
    assert_rejected([
        (
            Kind::Http,
            "expect",
            "headers",
            json!({ "x": REGEX_BOMB }),
            "expect.headers.x must be a simpler regular expression; reduce nested or large \
             repetitions",
        ),
        (
            Kind::Http,
            "expect",
            "headers",
            json!({ "x": "" }),
            "expect.headers.x must be 1 to 1024 bytes",
        ),
        (
            Kind::Http,
            "expect",
            "headers",
            json!({ "a b": "." }),
            "expect.headers.<redacted> must be a valid HTTP header name",
        ),
        (
            Kind::Http,
            "expect",
            "headers",
            json!({ "X-A": ".", "x-a": "." }),
            "expect.headers.x-a duplicates another header (header names are case-insensitive)",
        ),
        (
            Kind::Http,
            "expect",
            "headers",
            too_many_headers,
            "expect.headers must contain at most 64 headers",
        ),
    ]);
}

#[test]
fn invalid_assertions_are_rejected() {
    assert_rejected([
        (
            Kind::Http,
            "assert",
            "",
            json!(vec!["true"; 17]),
            "assert must contain at most 16 expressions",
        ),
        (Kind::Http, "assert", "", json!(["true", ""]), "assert[1] must be 1 to 1024 bytes"),
        (Kind::Http, "assert", "", json!(["x".repeat(1_025)]), "assert[0] must be 1 to 1024 bytes"),
        (
            Kind::Http,
            "assert",
            "",
            json!(["response.statsu == 200"]),
            "assert[0] uses the unknown name `response.statsu`; did you mean `response.status`?",
        ),
        (
            Kind::Icmp,
            "assert",
            "",
            json!(["response.status == 200"]),
            "assert[0] uses `response.status`, which is not available for icmp checks",
        ),
        (
            Kind::Http,
            "assert",
            "",
            json!(["[1].all(a, [1].all(b, [1].all(c, true)))"]),
            "assert[0] must not nest all(), exists(), filter() or map() more than 2 levels deep",
        ),
        (
            Kind::Http,
            "assert",
            "",
            json!([format!("{}1 == 1", "1 + ".repeat(200))]),
            "assert[0] must not be nested or chained more than 48 levels deep",
        ),
        (
            Kind::Http,
            "assert",
            "",
            json!([format!("[]{} == []", " + [0, 1, 2, 3, 4, 5, 6, 7]".repeat(32))]),
            "assert[0] must have at most 256 names, values, operators and calls",
        ),
        (Kind::Http, "assert", "", json!({}), "assert must be a list, not an object"),
    ]);
}

#[test]
fn expectations_of_another_monitor_kind_are_rejected() {
    let fields = [
        ("expect", "status", json!(["204"]), Kind::Http),
        ("expect", "body", json!("x"), Kind::Http),
        ("expect", "body_without", json!("x"), Kind::Http),
        ("expect", "body_regex", json!("x"), Kind::Http),
        ("expect", "headers", json!({ "x": "." }), Kind::Http),
        ("expect", "loss", json!(10), Kind::Icmp),
        ("expect", "jitter", json!("5ms"), Kind::Icmp),
        ("expect", "rcode", json!(["NXDOMAIN"]), Kind::Dns),
        ("expect", "answers", json!(["192.0.2.1"]), Kind::Dns),
        ("expect", "ttl", json!("5m"), Kind::Dns),
        ("expect", "authoritative", json!(true), Kind::Dns),
        ("expect", "authority", json!(["ns.example.com."]), Kind::Dns),
        ("warn", "loss", json!(10), Kind::Icmp),
        ("warn", "jitter", json!("5ms"), Kind::Icmp),
        ("warn", "ttl", json!("5m"), Kind::Dns),
    ];

    for (section, field, value, supported_kind) in fields {
        for kind in Kind::ALL {
            let errors = errors_with_field(kind, section, field, &value);
            let expected = format!(
                "{section}.{field} is only supported for {} checks",
                supported_kind.as_str()
            );
            assert_eq!(
                errors.contains(&expected),
                kind != supported_kind,
                "{kind:?} {section}.{field}: {errors:?}"
            );
            if kind == supported_kind {
                assert_eq!(errors, Vec::<String>::new(), "{section}.{field}");
            }
        }
    }
}

#[test]
fn config_sections_of_another_monitor_kind_are_rejected() {
    let sections = [
        ("http", json!({ "redirects": 0 }), Kind::Http),
        ("tcp", json!({ "steps": [{ "expect": "x" }] }), Kind::Tcp),
        ("icmp", json!({ "packets": 5 }), Kind::Icmp),
        ("dns", json!({ "record": "MX" }), Kind::Dns),
        ("ntp", json!({ "expect": { "stratum": 3 } }), Kind::Ntp),
    ];

    for (section, value, supported_kind) in sections {
        for kind in Kind::ALL {
            let errors = errors_with_field(kind, section, "", &value);
            let expected = format!(
                "{section} has options that are only supported for {} checks",
                supported_kind.as_str()
            );
            assert_eq!(
                errors.contains(&expected),
                kind != supported_kind,
                "{kind:?} {section}: {errors:?}"
            );
        }
    }
}

#[test]
fn body_expectations_are_rejected_for_head_requests() {
    for field in ["body", "body_without", "body_regex"] {
        let mut spec = minimal_spec(Kind::Http);
        spec["http"] = json!({ "method": "HEAD" });
        spec["expect"] = json!({ field: "x" });
        let problems = MonitorSpec::from_json(spec.to_string().as_bytes()).expect_err(field);
        let expected = format!(
            "expect.{field} cannot be used with HEAD requests, because the response has no body"
        );
        assert_eq!(problems.iter().map(ToString::to_string).collect::<Vec<_>>(), [expected]);
    }
}

/// Generates JSON values that are invalid for most or all fields.
fn arbitrary_json() -> impl Strategy<Value = Value> {
    let text = prop_oneof![
        Just(String::new()),
        Just("x".repeat(70_000)),
        Just("-1s".to_owned()),
        Just("(a{1000}){1000}".to_owned()),
        Just("\u{0}\r\n".to_owned()),
        Just("http://[::ffff:169.254.169.254]/".to_owned()),
        any::<String>(),
    ];
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<u64>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        text.prop_map(Value::from),
    ];
    leaf.prop_recursive(3, 16, 4, |inner| {
        prop_oneof![
            proptest::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            proptest::collection::btree_map("[a-z_]{0,6}", inner, 0..4)
                .prop_map(|fields| Value::Object(fields.into_iter().collect())),
        ]
    })
}

const FIELDS: [(&str, &str); 36] = [
    ("name", ""),
    ("kind", ""),
    ("target", ""),
    ("interval", ""),
    ("timeout", ""),
    ("regions", ""),
    ("assert", ""),
    ("invert", ""),
    ("notify", ""),
    ("labels", ""),
    ("enabled", ""),
    ("http", "method"),
    ("http", "headers"),
    ("http", "body"),
    ("http", "redirects"),
    ("http", "version"),
    ("http", "auth"),
    ("http", "proxy"),
    ("http", "body_limit"),
    ("tcp", "steps"),
    ("icmp", "packets"),
    ("icmp", "spacing"),
    ("dns", "server"),
    ("ntp", "expect"),
    ("ntp", "warn"),
    ("tls", "pins"),
    ("tls", "ca"),
    ("network", "addresses"),
    ("expect", "status"),
    ("expect", "body_regex"),
    ("expect", "headers"),
    ("expect", "answers"),
    ("expect", "rcode"),
    ("warn", "latency"),
    ("policy", "quorum"),
    ("policy", "stale_after"),
];

proptest! {
    /// Any value in any field must produce either a valid monitor or a non-empty list of error
    /// messages.
    #[test]
    fn parsing_arbitrary_spec_never_panics(
        kind in proptest::sample::select(Kind::ALL.to_vec()),
        fields in proptest::collection::vec((proptest::sample::select(FIELDS.to_vec()), arbitrary_json()), 1..4),
    ) {
        let mut spec = minimal_spec(kind);
        for ((section, field), value) in fields {
            if field.is_empty() {
                spec[section] = value;
            } else {
                spec[section] = json!({ field: value });
            }
        }
        if let Err(problems) = MonitorSpec::from_json(spec.to_string().as_bytes()) {
            prop_assert!(!problems.is_empty());
            prop_assert!(problems.iter().all(|problem| !problem.rule.is_empty()));
        }
    }
}

fn validation_errors(spec: Value) -> Vec<String> {
    match MonitorSpec::from_json(spec.to_string().as_bytes()) {
        Ok(_) => Vec::new(),
        Err(problems) => problems.iter().map(ToString::to_string).collect(),
    }
}

#[test]
fn certificate_expiry_thresholds_require_tls() {
    let expected = "is only supported for checks that use TLS";
    for (section, field) in
        [("expect", "certificate_days"), ("expect", "chain_days"), ("warn", "chain_days")]
    {
        let mut spec = json!({ "name": "a", "kind": "tcp", "target": "a.example:25" });
        spec[section] = json!({ field: 7 });
        assert_eq!(validation_errors(spec.clone()), [format!("{section}.{field} {expected}")]);
        spec["tcp"] = json!({ "tls": true });
        assert_eq!(validation_errors(spec.clone()), Vec::<String>::new());
        spec["tcp"] = json!({ "steps": ["starttls"] });
        assert_eq!(validation_errors(spec), Vec::<String>::new());
    }
}

#[test]
fn regex_size_limit_applies_across_whole_monitor() {
    let expected = "exceeds the monitor's limits for regular expressions (64 patterns, 4096 bytes in total, \
         1 MiB compiled)";
    let http_errors = |expect: Value, assert: Value| {
        let target = "https://example.com";
        validation_errors(
            json!({ "name": "a", "target": target, "expect": expect, "assert": assert }),
        )
    };
    let headers = |count: usize, pattern: &str| {
        let header = |n| (format!("x-{n:02}"), json!(pattern));
        Value::from((0..count).map(header).collect::<serde_json::Map<_, _>>())
    };

    let within_budget =
        http_errors(json!({ "headers": headers(63, "a+"), "body_regex": "a" }), json!([]));
    assert_eq!(within_budget, Vec::<String>::new());

    let regex_assertion = "response.body.matches('a') || response.body.matches('b')";
    for (expect, assert, field) in [
        (
            json!({ "headers": headers(64, "a+"), "body_regex": "a" }),
            json!([]),
            "expect.headers.x-63",
        ),
        (json!({ "headers": headers(63, "a+") }), json!(["true", regex_assertion]), "assert[1]"),
        (json!({ "headers": headers(9, &"a".repeat(500)) }), json!([]), "expect.headers.x-08"),
        (json!({ "headers": headers(60, r"\w{9}") }), json!([]), "expect.headers.x"),
    ] {
        let errors = http_errors(expect, assert);
        let [error] = &*errors else { panic!("{field}: {errors:?}") };
        assert!(error.starts_with(field) && error.ends_with(expected), "{field}: {error}");
    }

    let step = json!({ "expect_regex": "a".repeat(1_000) });
    let steps = json!({ "steps": vec![step; 5] });
    let tcp = json!({ "name": "a", "kind": "tcp", "target": "a.example:25", "tcp": steps });
    assert_eq!(validation_errors(tcp), [format!("tcp.steps[4] {expected}")]);
}
