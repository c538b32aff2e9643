//! Tests for redacting and restoring monitor secrets.

use super::*;
use proptest::prelude::*;
use serde_json::{Value, json};

fn spec_with(overrides: Value) -> MonitorSpec {
    let mut spec = json!({"name": "a", "target": "https://a.test/x"});
    for (name, value) in overrides.as_object().expect("an object") {
        spec[name] = value.clone();
    }
    serde_json::from_value(spec).expect("a specification")
}

/// Returns a monitor with a secret in every field that can hold one.
fn spec_with_all_secrets() -> MonitorSpec {
    spec_with(json!({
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
fn redact_hides_secrets_and_keeps_other_text() {
    let redacted_json = serde_json::to_string(&redact(&spec_with_all_secrets())).expect("JSON");
    assert!(
        !redacted_json.contains("s3cret") && !redacted_json.contains("12345"),
        "{redacted_json}"
    );
    for visible in ["q=1", "api_key=", "text/html", "user", "me", "proxy.test:3128", "public"] {
        assert!(redacted_json.contains(visible), "{visible} in {redacted_json}");
    }
}

#[test]
fn redact_and_restore_round_trip() {
    let stored_spec = spec_with_all_secrets();
    assert_eq!(restore(redact(&stored_spec), Some(&stored_spec)), Ok(stored_spec.clone()));

    let mut edited_spec = redact(&stored_spec);
    edited_spec.target = edited_spec.target.replace("q=1", "q=2");
    edited_spec.http.body = edited_spec.http.body.map(|body| body.replace("me", "you"));
    edited_spec.http.headers.insert("Accept".into(), "text/plain".into());
    let restored = restore(edited_spec, Some(&stored_spec)).expect("the same destination");
    assert_eq!(restored.target, "https://a.test/x?q=2&api_key=s3cret-1");
    let body = restored.http.body.expect("a body");
    assert_eq!(body, "{\"user\": \"you\", \"password\": \"s3cret-3\", \"pin\": 12345}");
}

#[test]
fn new_monitor_cannot_use_redaction_marker() {
    let fields: Vec<String> = restore(redact(&spec_with_all_secrets()), None)
        .expect_err("refused")
        .into_iter()
        .map(|problem| problem.field)
        .collect();
    for field in ["target", "http.auth.basic.password", "http.headers.X-Api-Key", "tls.key"] {
        assert!(fields.iter().any(|other| other == field), "{field} in {fields:?}");
    }
}

#[test]
fn secret_cannot_move_to_another_field() {
    let stored_spec = spec_with(json!({"http": {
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
        let result = restore(spec_with(json!({"http": http})), Some(&stored_spec));
        assert_eq!(result.expect_err("refused").len(), 1, "{http}");
    }

    let lowercase_header = json!({"http": {"method": "POST", "headers": {"x-token": MARKER}}});
    let restored =
        restore(spec_with(lowercase_header), Some(&stored_spec)).expect("the same header");
    assert_eq!(restored.http.headers["x-token"], "a");
}

/// Each rejected change affects who receives the secret or how it is protected in transit.
#[test]
fn stored_secret_is_not_reused_when_destination_changes() {
    let bearer_spec = |overrides: Value| {
        let mut merged_fields = json!({"http": {"auth": {"bearer": "s3cret"}}});
        for (name, value) in overrides.as_object().expect("an object") {
            match value.as_object().filter(|_| name == "http") {
                Some(fields) => {
                    fields.iter().for_each(|(k, v)| merged_fields["http"][k] = v.clone())
                }
                None => merged_fields[name] = value.clone(),
            }
        }
        spec_with(merged_fields)
    };

    let stored_spec = bearer_spec(json!({}));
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
        let problems =
            restore(redact(&bearer_spec(change.clone())), Some(&stored_spec)).expect_err("refused");
        assert_eq!(problems[0].field, "http.auth.bearer", "{change}");
        assert!(
            problems[0].rule.contains(&format!("because changing {field} affects")),
            "{problems:?}"
        );
        // The change is allowed if the user supplies the secret again.
        assert!(restore(bearer_spec(change), Some(&stored_spec)).is_ok());
    }

    for harmless_change in [
        json!({"target": "https://A.test:443/other?y=1"}),
        json!({"interval": "30s"}),
        json!({"http": {"redirects": 0}}),
    ] {
        let restored = restore(redact(&bearer_spec(harmless_change.clone())), Some(&stored_spec));
        assert_eq!(restored, Ok(bearer_spec(harmless_change)));
    }
}

/// Each list entry keeps its own secret when the list is reordered.
#[test]
fn reordered_list_entries_keep_their_secrets() {
    let spec_with_body = |spec_with_body: &str| {
        spec_with(json!({"http": {"method": "POST", "body": spec_with_body}}))
    };
    let ann = r#"{"user":"ann","password":"a"}"#;
    let bob = r#"{"user":"bob","password":"b"}"#;
    let stored_spec = spec_with_body(&format!("[{ann},{bob}]"));
    for entries in [bob.to_owned(), format!("[{bob}, {ann}]"), format!("[{bob}]")] {
        let restored = restore(redact(&spec_with_body(&entries)), Some(&stored_spec));
        assert_eq!(restored.is_ok(), entries.starts_with('['), "{entries}");
        assert!(restored.is_err() || restored == Ok(spec_with_body(&entries)));
    }

    let with_query = |query: &str| {
        spec_with_body(&json!({"variables": {"password": "a"}, "query": query}).to_string())
    };
    let stored_spec = with_query("mutation($password: String!) { login(password: $password) }");
    let edited_spec = redact(&with_query("mutation($password: String!) { post(text: $password) }"));
    assert!(restore(edited_spec, Some(&stored_spec)).is_err());
}

/// Editing the text around a marker must not move the secret to a position that isn't redacted.
#[test]
fn editing_surrounding_text_cannot_reveal_secret() {
    for (stored_body, edited_body) in [
        ("{\"user\":\"me\",\"password\":\"a\"}", "{\"max password\": #\n}"),
        ("{\"user\":\"me\",\"password\":\"a\"}", "password=#"),
        ("key: |\n  a\n  b\n", "key=#"),
        ("<Password>a b</Password>", "Password=#"),
        ("{\"tokens\":[\"a\", \"b\"]}", "tokens=#"),
        ("token=a&x=1", "x=1&callback=https://b.test/?token=#"),
    ] {
        let stored_spec = spec_with(json!({"http": {"method": "POST", "body": stored_body}}));
        let edited_body = edited_body.replace('#', MARKER);
        let edited_spec = spec_with(json!({"http": {"method": "POST", "body": edited_body}}));
        assert!(restore(edited_spec.clone(), Some(&stored_spec)).is_err(), "{edited_spec:?}");
    }

    let stored_spec = spec_with(json!({"target": "https://a.test/x?token=a"}));
    let url = format!("https://a.test/out?to=https://b.test/?token={MARKER}");
    assert!(restore(spec_with(json!({"target": url})), Some(&stored_spec)).is_err());

    let login =
        json!([{"expect": "login:"}, {"send": "me\r\n"}, {"expect": "word:"}, {"send": "a\r\n"}]);
    let stored_spec =
        spec_with(json!({"kind": "tcp", "target": "a.test:23", "tcp": {"steps": login}}));
    let redacted_steps =
        json!([{"send": format!("{MARKER}\r\n")}, {"send": format!("{MARKER}\r\n")}]);
    let edited_spec =
        spec_with(json!({"kind": "tcp", "target": "a.test:23", "tcp": {"steps": redacted_steps}}));
    assert!(restore(edited_spec, Some(&stored_spec)).is_err());
}

#[test]
fn tcp_password_is_not_restored_after_tls_downgrade() {
    let tcp_spec = |steps: Value, tls: bool| {
        let tcp = json!({"steps": steps, "tls": tls});
        spec_with(json!({"kind": "tcp", "target": "a.test:25", "tcp": tcp}))
    };
    let login = json!({"send": "PASS s3cret\r\n"});
    let stored_spec = tcp_spec(json!([{"expect": "220"}, "starttls", login]), false);
    let plaintext = tcp_spec(json!([{"expect": "220"}, login]), false);
    assert!(restore(redact(&plaintext), Some(&stored_spec)).is_err());
    let late_starttls = tcp_spec(json!([login, "starttls"]), false);
    assert!(restore(redact(&late_starttls), Some(&stored_spec)).is_err());

    let implicit_tls = tcp_spec(json!([login]), true);
    assert!(restore(redact(&plaintext), Some(&implicit_tls)).is_err());
    let edited_expectations =
        tcp_spec(json!([{"expect": "2.."}, "starttls", login, {"expect": "ok"}]), false);
    assert_eq!(restore(redact(&edited_expectations), Some(&stored_spec)), Ok(edited_expectations));
}

proptest! {
    /// For any surrounding text, the secret is redacted and the body is restored exactly.
    #[test]
    fn arbitrary_body_round_trips(
        before in "[a-z\u{fc}{}\\[\\]\"'<>=:&,;|$@%\\\\ \n/]{0,20}",
        after in "[a-z\u{fc}{}\\[\\]\"'<>=:&,;|$@%\\\\ \n/]{0,20}",
    ) {
        let body = format!("{before}\npassword=S3CRET&{after}");
        let stored = spec_with(json!({"http": {"method": "POST", "body": body}}));
        let redacted_spec = redact(&stored);
        prop_assert!(!redacted_spec.http.body.as_deref().unwrap_or_default().contains("S3CRET"));
        prop_assert_eq!(restore(redacted_spec, Some(&stored)), Ok(stored));
    }
}

#[test]
fn api_key_next_to_placeholder_is_redacted_and_restored() {
    let headers = json!({"authorization": "Key s3cret:{{a}}", "x-token": "Bearer {{a}}"});
    let steps = json!([{"name": "a", "path": "/", "headers": headers}]);
    let stored_spec = spec_with(json!({"kind": "flow", "flow": {"steps": steps}}));
    let redacted_spec = redact(&stored_spec);
    let headers = &redacted_spec.flow.steps[0].headers;
    assert_eq!((&*headers["authorization"], &*headers["x-token"]), (MARKER, "Bearer {{a}}"));
    assert_eq!(restore(redacted_spec, Some(&stored_spec)), Ok(stored_spec));
}

fn flow_with_authorization(authorization: &str) -> MonitorSpec {
    let steps = json!([{"name": "a", "path": "/", "headers": {"authorization": authorization}}]);
    spec_with(json!({"kind": "flow", "flow": {"steps": steps}}))
}

#[test]
fn placeholder_parameter_is_not_redacted() {
    for value in ["Token token=\"{{a}}\"", "Token token={{a}}"] {
        assert_eq!(redact(&flow_with_authorization(value)), flow_with_authorization(value));
    }
}

#[test]
fn legacy_redacted_header_is_restored() {
    let stored_spec = flow_with_authorization("Bearer SEC123456{{a}}");
    assert_eq!(
        restore(flow_with_authorization("Bearer __redacted__{{a}}"), Some(&stored_spec)),
        Ok(stored_spec)
    );
}

#[test]
fn graphql_variables_are_redacted_and_restored() {
    let input = json!([{ "password": "s3cret" }, { "password": 1234, "max_tokens": 9 }]);
    let variables = json!({ "id": "7", "input": input, "key": "{{secret.A}}" });
    let stored_spec =
        spec_with(json!({ "http": { "graphql": { "query": "{ a }", "variables": variables } } }));
    let redacted_spec = redact(&stored_spec);
    let input = json!([{ "password": MARKER }, { "password": MARKER, "max_tokens": 9 }]);
    let expected = json!({ "id": "7", "input": input, "key": "{{secret.A}}" });
    assert_eq!(json!(redacted_spec)["http"]["graphql"]["variables"], expected);
    assert_eq!(named::monitor_references(&stored_spec).len(), 1);
    assert_eq!(restore(redacted_spec, Some(&stored_spec)), Ok(stored_spec));
}

#[test]
fn placeholder_with_sensitive_name_is_not_redacted() {
    let flow = |body: &str| {
        let steps = json!([
            { "name": "a", "path": "/", "take": { "sid": "response.json().sid" } },
            { "name": "b", "path": "/?token={{sid}}", "method": "POST", "body": body },
        ]);
        spec_with(json!({ "kind": "flow", "flow": { "steps": steps } }))
    };
    for body in
        [r#"{"key":"{{uuid}}","pw":"@"}"#, r#"{"key":{{unix}},"pw":"@"}"#, "key={{sid}}&pw=@"]
    {
        for secret in ["s3cret", "s3cret{{uuid}}", "{{s3cret}}"] {
            let stored_spec = flow(&body.replace('@', secret));
            let exported_spec = flow(&body.replace('@', MARKER));
            assert_eq!(redact(&stored_spec), exported_spec);
            assert_eq!(restore(exported_spec, Some(&stored_spec)), Ok(stored_spec));
        }
    }

    let stored_spec = flow(r#"{"key":"{{uuid}}"}"#);
    let older_export = flow(r#"{"key":"__redacted__"}"#);
    assert_eq!(restore(older_export, Some(&stored_spec)), Ok(stored_spec));
}

const KEY: &str = "k4Jq81LmZx7Pw2Rt9Vy5";

#[test]
fn keys_without_sensitive_names_are_redacted_and_restored() {
    let url = format!("https://a.test/v3/{KEY}/?q=London&id={KEY}");
    let headers = json!({"X-Licence": KEY});
    let body = json!({"licence": KEY, "hooks": [{"url": url, "password": "a"}]}).to_string();
    let step = json!({"name": "a", "path": format!("/{KEY}"), "url": url, "headers": headers, "body": body});
    let stored_spec = spec_with(json!({
        "target": url,
        "http": {
            "headers": headers, "body": body, "redirects_within": url,
            "graphql": {"query": "{ a }", "variables": {"licence": KEY}},
        },
        "flow": {"steps": [step]},
        "dns": {"server": url},
        "grpc": {"metadata": headers},
        "websocket": {"headers": headers, "send": body},
        "tcp": {"steps": [{"send": format!("USE {KEY}\r\n")}]},
    }));

    let redacted_spec = redact(&stored_spec);
    assert!(!json!(redacted_spec).to_string().contains(KEY), "{redacted_spec:?}");
    assert_eq!(redact(&redacted_spec), redacted_spec);
    assert_eq!(restore(redacted_spec.clone(), Some(&stored_spec)), Ok(stored_spec.clone()));

    let edit = |mut spec: MonitorSpec| {
        spec.target = spec.target.replace("v3", "v4").replace("/?q=London", "/up?q=Paris");
        spec.http.body = spec.http.body.map(|body| body.replacen('{', r#"{"new": 1, "#, 1));
        spec
    };
    assert_eq!(restore(edit(redacted_spec), Some(&stored_spec)), Ok(edit(stored_spec)));
}

#[test]
fn path_key_cannot_move_to_another_host_or_place() {
    let stored_spec = spec_with(json!({"target": format!("https://a.test/users/{KEY}")}));
    for target in ["https://b.test/users/", "https://a.test/orders/", "https://a.test/users/?q="] {
        let edited_spec = spec_with(json!({"target": format!("{target}{MARKER}")}));
        assert!(restore(edited_spec, Some(&stored_spec)).is_err(), "{target}");
    }
}
