//! Tests for redacting and restoring monitor secrets.

use super::*;
use proptest::prelude::*;
use serde_json::{Value, json};

fn spec(parts: Value) -> MonitorSpec {
    let mut spec = json!({"name": "a", "target": "https://a.test/x"});
    for (name, value) in parts.as_object().expect("an object") {
        spec[name] = value.clone();
    }
    serde_json::from_value(spec).expect("a specification")
}

/// Returns a monitor with a secret in every field that can hold one.
fn full() -> MonitorSpec {
    spec(json!({
        "target": "https://a.test/x?q=1&api_key=s3cret-1",
        "http": {
            "method": "POST",
            "headers": {"X-Api-Key": "s3cret-2", "Accept": "text/html"},
            "body": "{\"user\": \"me\", \"password\": \"s3cret-3\", \"pin\": 12345}",
            "auth": {"basic": {"username": "s3cret-4", "password": "s3cret-5"}},
            "proxy": "http://me:s3cret-6@proxy.test:3128",
        },
        "tcp": {"steps": [{"send": "AUTH s3cret-7\r\n"}]},
        "tls": {"certificate": "public", "key": "s3cret-8"},
        "dns": {"server": "https://dns.test/q?token=s3cret-9"},
        "login": {"username": "me", "password": "s3cret-10"},
    }))
}

#[test]
fn nothing_secret_is_shown_and_the_rest_is() {
    let shown = serde_json::to_string(&redact(&full())).expect("JSON");
    assert!(!shown.contains("s3cret") && !shown.contains("12345"), "{shown}");
    for open in ["q=1", "api_key=", "text/html", "user", "me", "proxy.test:3128", "public"] {
        assert!(shown.contains(open), "{open} in {shown}");
    }
}

#[test]
fn what_is_shown_comes_back_as_it_was() {
    let full = full();
    assert_eq!(restore(redact(&full), Some(&full)), Ok(full.clone()));

    let mut changed = redact(&full);
    changed.target = changed.target.replace("q=1", "q=2");
    changed.http.body = changed.http.body.map(|body| body.replace("me", "you"));
    changed.http.headers.insert("Accept".into(), "text/plain".into());
    let restored = restore(changed, Some(&full)).expect("the same destination");
    assert_eq!(restored.target, "https://a.test/x?q=2&api_key=s3cret-1");
    let body = restored.http.body.expect("a body");
    assert_eq!(body, "{\"user\": \"you\", \"password\": \"s3cret-3\", \"pin\": 12345}");
}

#[test]
fn a_new_monitor_cannot_ask_for_a_stored_secret() {
    let fields: Vec<String> = restore(redact(&full()), None)
        .expect_err("refused")
        .into_iter()
        .map(|problem| problem.field)
        .collect();
    for field in ["target", "http.auth.basic.password", "http.headers.X-Api-Key", "tls.key"] {
        assert!(fields.iter().any(|other| other == field), "{field} in {fields:?}");
    }
}

#[test]
fn a_secret_does_not_move_to_another_name() {
    let stored = spec(json!({"http": {
        "method": "POST", "headers": {"X-Token": "a"}, "body": "token=b&x=1",
    }}));
    for http in [
        json!({"headers": {"X-Other": MARKER}}),
        json!({"headers": {"X-Secret": MARKER}}),
        json!({"headers": {"X-Token": format!("a {MARKER}")}}),
        json!({"body": format!("secret={MARKER}")}),
        json!({"body": format!("x={MARKER}")}),
        json!({"body": format!("token={MARKER}&token={MARKER}")}),
        json!({"auth": {"bearer": MARKER}}),
        json!({"method": "POST", "body": format!("{{\"max token\": {MARKER}\n}}")}),
    ] {
        let refused = restore(spec(json!({"http": http})), Some(&stored));
        assert_eq!(refused.expect_err("refused").len(), 1, "{http}");
    }

    let lower = json!({"http": {"method": "POST", "headers": {"x-token": MARKER}}});
    let kept = restore(spec(lower), Some(&stored)).expect("the same header");
    assert_eq!(kept.http.headers["x-token"], "a");
}

/// Each rejected change affects who receives the secret or how it is protected in transit.
#[test]
fn a_secret_goes_nowhere_new() {
    let with = |more: Value| {
        let mut parts = json!({"http": {"auth": {"bearer": "s3cret"}}});
        for (name, value) in more.as_object().expect("an object") {
            match value.as_object().filter(|_| name == "http") {
                Some(fields) => fields.iter().for_each(|(k, v)| parts["http"][k] = v.clone()),
                None => parts[name] = value.clone(),
            }
        }
        spec(parts)
    };

    let stored = with(json!({}));
    for (change, field) in [
        (json!({"target": "http://a.test/x"}), "target"),
        (json!({"target": "https://b.test/x"}), "target"),
        (json!({"target": "https://a.test:8443/x"}), "target"),
        (json!({"network": {"addresses": ["192.0.2.1"]}}), "network"),
        (json!({"network": {"family": "ipv4"}}), "network"),
        (json!({"http": {"proxy": "http://b.test:1"}}), "http.proxy"),
        (json!({"http": {"verify": false}}), "http.verify"),
        (json!({"tls": {"ca": "another"}}), "tls"),
        (json!({"tls": {"server_name": "b.test"}}), "tls"),
        (json!({"tls": {"min_version": "1.3"}}), "tls"),
        (json!({"tls": {"pins": ["00"]}}), "tls"),
        (json!({"kind": "tcp"}), "kind"),
    ] {
        let problems = restore(redact(&with(change.clone())), Some(&stored)).expect_err("refused");
        assert_eq!(problems[0].field, "http.auth.bearer", "{change}");
        assert!(problems[0].rule.contains(&format!("because {field} changes")), "{problems:?}");
        // The change is allowed if the user supplies the secret again.
        assert!(restore(with(change), Some(&stored)).is_ok());
    }

    for harmless in [
        json!({"target": "https://A.test:443/other?y=1"}),
        json!({"interval": "30s"}),
        json!({"http": {"redirects": 0}}),
    ] {
        let kept = restore(redact(&with(harmless.clone())), Some(&stored));
        assert_eq!(kept, Ok(with(harmless)));
    }
}

/// Each list entry keeps its own secret when the list is reordered.
#[test]
fn entries_of_a_list_do_not_swap_their_secrets() {
    let body = |body: &str| spec(json!({"http": {"method": "POST", "body": body}}));
    let ann = r#"{"user":"ann","password":"a"}"#;
    let bob = r#"{"user":"bob","password":"b"}"#;
    let stored = body(&format!("[{ann},{bob}]"));
    for entries in [bob.to_owned(), format!("[{bob}, {ann}]"), format!("[{bob}]")] {
        let kept = restore(redact(&body(&entries)), Some(&stored));
        assert_eq!(kept.is_ok(), entries.starts_with('['), "{entries}");
        assert!(kept.is_err() || kept == Ok(body(&entries)));
    }

    let query =
        |query: &str| body(&json!({"variables": {"password": "a"}, "query": query}).to_string());
    let stored = query("mutation($password: String!) { login(password: $password) }");
    let given = redact(&query("mutation($password: String!) { post(text: $password) }"));
    assert!(restore(given, Some(&stored)).is_err());
}

/// Editing the text around a marker must not move the secret to a position that isn't redacted.
#[test]
fn a_secret_is_not_shown_in_another_text() {
    for (stored, given) in [
        ("{\"user\":\"me\",\"password\":\"a\"}", "{\"max password\": #\n}"),
        ("{\"user\":\"me\",\"password\":\"a\"}", "password=#"),
        ("key: |\n  a\n  b\n", "key=#"),
        ("<Password>a b</Password>", "Password=#"),
        ("{\"tokens\":[\"a\", \"b\"]}", "tokens=#"),
        ("token=a&x=1", "x=1&callback=https://b.test/?token=#"),
    ] {
        let stored = spec(json!({"http": {"method": "POST", "body": stored}}));
        let given = given.replace('#', MARKER);
        let given = spec(json!({"http": {"method": "POST", "body": given}}));
        assert!(restore(given.clone(), Some(&stored)).is_err(), "{given:?}");
    }

    let stored = spec(json!({"target": "https://a.test/x?token=a"}));
    let url = format!("https://a.test/out?to=https://b.test/?token={MARKER}");
    assert!(restore(spec(json!({"target": url})), Some(&stored)).is_err());

    let login =
        json!([{"expect": "login:"}, {"send": "me\r\n"}, {"expect": "word:"}, {"send": "a\r\n"}]);
    let stored = spec(json!({"kind": "tcp", "target": "a.test:23", "tcp": {"steps": login}}));
    let shown = json!([{"send": format!("{MARKER}\r\n")}, {"send": format!("{MARKER}\r\n")}]);
    let given = spec(json!({"kind": "tcp", "target": "a.test:23", "tcp": {"steps": shown}}));
    assert!(restore(given, Some(&stored)).is_err());
}

#[test]
fn a_dialogue_keeps_its_secret_behind_tls() {
    let tcp = |steps: Value, tls: bool| {
        let tcp = json!({"steps": steps, "tls": tls});
        spec(json!({"kind": "tcp", "target": "a.test:25", "tcp": tcp}))
    };
    let login = json!({"send": "PASS s3cret\r\n"});
    let stored = tcp(json!([{"expect": "220"}, "starttls", login]), false);
    let clear = tcp(json!([{"expect": "220"}, login]), false);
    assert!(restore(redact(&clear), Some(&stored)).is_err());
    let later = tcp(json!([login, "starttls"]), false);
    assert!(restore(redact(&later), Some(&stored)).is_err());

    let tls = tcp(json!([login]), true);
    assert!(restore(redact(&clear), Some(&tls)).is_err());
    let another = tcp(json!([{"expect": "2.."}, "starttls", login, {"expect": "ok"}]), false);
    assert_eq!(restore(redact(&another), Some(&stored)), Ok(another));
}

proptest! {
    /// For any surrounding text, the secret is redacted and the body is restored exactly.
    #[test]
    fn any_body_comes_back(
        before in "[a-z\u{fc}{}\\[\\]\"'<>=:&,;|$@%\\\\ \n/]{0,20}",
        after in "[a-z\u{fc}{}\\[\\]\"'<>=:&,;|$@%\\\\ \n/]{0,20}",
    ) {
        let body = format!("{before}\npassword=S3CRET&{after}");
        let full = spec(json!({"http": {"method": "POST", "body": body}}));
        let shown = redact(&full);
        prop_assert!(!shown.http.body.as_deref().unwrap_or_default().contains("S3CRET"));
        prop_assert_eq!(restore(shown, Some(&full)), Ok(full));
    }
}

#[test]
fn key_beside_a_placeholder_is_hidden_and_kept() {
    let headers = json!({"authorization": "Key s3cret:{{a}}", "x-token": "Bearer {{a}}"});
    let steps = json!([{"name": "a", "path": "/", "headers": headers}]);
    let stored = spec(json!({"kind": "flow", "flow": {"steps": steps}}));
    let shown = redact(&stored);
    let headers = &shown.flow.steps[0].headers;
    assert_eq!((&*headers["authorization"], &*headers["x-token"]), (MARKER, "Bearer {{a}}"));
    assert_eq!(restore(shown, Some(&stored)), Ok(stored));
}

fn flow_with(authorization: &str) -> MonitorSpec {
    let steps = json!([{"name": "a", "path": "/", "headers": {"authorization": authorization}}]);
    spec(json!({"kind": "flow", "flow": {"steps": steps}}))
}

#[test]
fn named_placeholder_stays_readable() {
    for value in ["Token token=\"{{a}}\"", "Token token={{a}}"] {
        assert_eq!(redact(&flow_with(value)), flow_with(value));
    }
}

#[test]
fn header_in_the_form_of_an_older_export_keeps_its_key() {
    let stored = flow_with("Bearer SEC123456{{a}}");
    assert_eq!(restore(flow_with("Bearer __redacted__{{a}}"), Some(&stored)), Ok(stored));
}

#[test]
fn graphql_variables_hide_and_keep_their_secrets() {
    let variables =
        json!({ "id": "7", "input": [{ "password": "s3cret" }], "key": "{{secret.A}}" });
    let whole =
        spec(json!({ "http": { "graphql": { "query": "{ a }", "variables": variables } } }));
    let shown = redact(&whole);
    let expected = json!({ "id": "7", "input": [{ "password": MARKER }], "key": "{{secret.A}}" });
    assert_eq!(json!(shown)["http"]["graphql"]["variables"], expected);
    assert_eq!(named::monitor_names(&whole).len(), 1);
    assert_eq!(restore(shown, Some(&whole)), Ok(whole));
}
