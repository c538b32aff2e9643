use super::*;
use crate::secrets::{redact, restore};
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Value, json};

fn monitor(fields: Value) -> MonitorSpec {
    let mut spec = json!({ "name": "a", "target": "https://api.test/" });
    for (name, value) in fields.as_object().into_iter().flatten() {
        spec[name] = value.clone();
    }
    serde_json::from_value(spec).expect("a monitor")
}

fn secret(value: &str, hosts: &[&str]) -> NamedSecrets {
    let hosts = hosts.iter().map(ToString::to_string).collect();
    [("key".to_owned(), NamedSecret { name: "KEY".into(), hosts, value: value.into() })].into()
}

fn flow(steps: Value) -> Value {
    json!({ "kind": "flow", "flow": { "steps": steps } })
}

/// Returns test cases of monitor fields, the JSON pointer to the reference, and the expected value
/// after substitution.
fn places() -> Vec<(Value, &'static str, &'static str)> {
    let (key, form) =
        ("{{secret.KEY}}", json!({ "Content-Type": "application/x-www-form-urlencoded" }));
    let post = |headers: &Value, body: &str| json!({ "http": { "method": "POST", "headers": headers, "body": body } });
    vec![
        (
            json!({ "http": { "auth": { "basic": { "username": "a", "password": "{{ secrets.key }}" } } } }),
            "/http/auth/basic/password",
            "a&\"b",
        ),
        (
            json!({ "http": { "headers": { "Authorization": "Token {{secret.KEY}}" } } }),
            "/http/headers/Authorization",
            "Token a&\"b",
        ),
        (
            json!({ "target": "https://api.test/?token={{secret.KEY}}" }),
            "/target",
            "https://api.test/?token=a%26%22b",
        ),
        (
            post(&json!({}), r#"{"password":"{{secret.KEY}}"}"#),
            "/http/body",
            r#"{"password":"a&\"b"}"#,
        ),
        (post(&form, "u=1&password={{secret.KEY}}"), "/http/body", "u=1&password=a%26%22b"),
        (
            post(&json!({ "content-type": "application/json" }), "\"{{secret.KEY}}\""),
            "/http/body",
            r#""a&\"b""#,
        ),
        (
            post(&json!({ "content-type": "text/plain" }), "[a] b={{secret.KEY}}"),
            "/http/body",
            "[a] b=a&\"b",
        ),
        (post(&json!({}), key), "/http/body", "a&\"b"),
        (
            json!({ "http": { "proxy": "http://me:{{secret.KEY}}@api.test:3128" } }),
            "/http/proxy",
            "http://me:a%26%22b@api.test:3128",
        ),
        (
            json!({ "kind": "redis", "target": "api.test:6379", "login": { "password": key } }),
            "/login/password",
            "a&\"b",
        ),
        (
            json!({ "kind": "tcp", "target": "api.test:1", "tcp": { "steps": [{ "send": "AUTH {{secret.KEY}}\r\n" }] } }),
            "/tcp/steps/0/send",
            "AUTH a&\"b\r\n",
        ),
        (
            flow(json!([{ "name": "a", "path": "/{{uuid}}?key={{secret.KEY}}" }])),
            "/flow/steps/0/path",
            "/{{uuid}}?key=a%26%22b",
        ),
        (
            flow(
                json!([{ "name": "a", "path": "/", "auth": { "basic": { "username": "a", "password": key } } }]),
            ),
            "/flow/steps/0/auth/basic/password",
            "a&\"b",
        ),
        (
            flow(json!([{ "name": "a", "path": "/", "headers": { "X-Key": key } }])),
            "/flow/steps/0/headers/X-Key",
            "a&\"b",
        ),
    ]
}

#[test]
fn value_is_escaped_for_its_place() {
    for (fields, pointer, expected) in places() {
        let spec = monitor(fields);
        assert_eq!(check_monitor(&spec, None, Vec::new()), [], "{pointer}");
        let whole = fill_monitor(&spec, &secret("a&\"b", &["api.test"])).expect(pointer);
        assert_eq!(json!(whole).pointer(pointer), Some(&json!(expected)));
    }
}

#[test]
fn reference_stays_readable_and_goes_to_no_other_host() {
    for (fields, pointer, _) in places() {
        let spec = monitor(fields);
        assert_eq!(json!(redact(&spec)).pointer(pointer), json!(spec).pointer(pointer));
        assert_eq!(restore(spec.clone(), None).as_ref(), Ok(&spec));
        let refused = fill_monitor(&spec, &secret("a", &["other.test"])).expect_err(pointer);
        assert!(refused[0].rule.contains("KEY to another host"), "{refused:?}");
    }
}

#[test]
fn text_beside_a_reference_is_hidden() {
    let spec = monitor(json!({ "http": { "auth": { "bearer": "hunter2:{{secret.KEY}}" } } }));
    assert_eq!(json!(redact(&spec))["http"]["auth"]["bearer"], MARKER);
}

#[test]
fn reference_is_refused_where_results_would_show_it() {
    for (fields, field) in [
        (json!({ "target": "https://{{secret.KEY}}.api.test/" }), "target"),
        (
            json!({ "http": { "headers": { "User-Agent": "{{secret.KEY}}" } } }),
            "http.headers.User-Agent",
        ),
        (json!({ "assert": ["response.status == 200 || 'a' == '{{secret.KEY}}'"] }), "assert[0]"),
    ] {
        let spec = monitor(fields);
        assert_eq!(check_monitor(&spec, None, Vec::new()), [misplaced(field)]);
    }
}

#[test]
fn error_never_quotes_the_value() {
    let spec = monitor(flow(json!([{ "name": "a", "path": "/", "body": "{{{{secret.KEY}}}}" }])));
    let refused = fill_monitor(&spec, &secret("hunter2", &["api.test"])).expect_err("refused");
    assert!(!format!("{refused:?}").contains("hunter2"), "{refused:?}");
}

#[test]
fn step_cannot_borrow_the_host_of_another() {
    let spec = monitor(flow(json!([
        { "name": "a", "path": "/" },
        { "name": "a].x", "url": "https://other.test/", "body": "{{secret.KEY}}" },
    ])));
    let refused = fill_monitor(&spec, &secret("a", &["api.test"])).expect_err("refused");
    assert_eq!(refused[0].field, "flow.steps[1].body");
}

#[test]
fn only_admins_open_another_way() {
    let (auth, secrets) = (json!({ "bearer": "{{secret.KEY}}" }), secret("a", &["api.test"]));
    let client = json!({ "oauth2": { "token_url": "https://api.test/token", "client_id": "a", "client_secret": "{{secret.KEY}}" } });
    let plain = monitor(json!({ "http": { "auth": auth } }));
    assert_eq!(needs_admin(&plain, None, &secrets), None);
    for (fields, field) in [
        (json!({ "http": { "auth": auth, "proxy": "http://proxy.test:1" } }), "http.proxy"),
        (json!({ "http": { "auth": auth, "verify": false } }), "http.verify"),
        (json!({ "http": { "auth": auth, "headers": { "host": "b.test" } } }), "http.headers.Host"),
        (
            json!({ "http": { "auth": auth }, "network": { "addresses": ["192.0.2.1"] } }),
            "network.addresses",
        ),
        (
            json!({ "http": { "auth": auth }, "tls": { "server_name": "b.test" } }),
            "tls.server_name",
        ),
        (json!({ "http": { "auth": client }, "target": "https://other.test/" }), "target"),
        (
            flow(
                json!([{ "name": "a", "path": "/", "auth": auth }, { "name": "b", "url": "https://other.test/" }]),
            ),
            "flow.steps",
        ),
    ] {
        let spec = monitor(fields);
        let refusal = needs_admin(&spec, Some(&plain), &secrets);
        assert_eq!(refusal.map(|problem| problem.field).as_deref(), Some(field));
        let renamed = MonitorSpec { name: "b".into(), ..spec.clone() };
        assert_eq!(needs_admin(&renamed, Some(&spec), &secrets), None, "{field}");
    }
}

#[test]
fn value_loses_its_line_end() {
    assert_eq!(normal_value("\u{feff} a b \r\n").as_deref(), Ok(" a b "));
    for wrong in ["", "\n", "a{{b}}", MARKER, &"a".repeat(VALUE_BYTES + 1)] {
        assert!(normal_value(wrong).is_err());
    }
}

#[test]
fn path_takes_only_a_value_that_results_hide() {
    let spec = monitor(json!({ "target": "https://api.test/{{secret.KEY}}/status" }));
    let fits = |bytes| fill_monitor(&spec, &secret(&"a".repeat(bytes), &["api.test"])).is_ok();
    assert_eq!([15, 16].map(fits), [false, true]);
}
