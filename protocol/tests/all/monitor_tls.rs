//! Validation tests for the `tls` section and for TCP and TLS monitors.

use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Value, json};

const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
const KEY: &str = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";

/// Returns the validation errors for a monitor of `kind`, each formatted as `<field> <message>`.
fn validation_errors(kind: &str, overrides: &Value) -> Vec<String> {
    let target = match kind {
        "http" => "https://example.com/",
        "icmp" | "dns" => "example.com",
        _ => "example.com:443",
    };
    let mut spec = json!({ "name": "a", "kind": kind, "target": target });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }

    match MonitorSpec::from_json(&serde_json::to_vec(&spec).expect("JSON")) {
        Ok(_) => Vec::new(),
        Err(problems) => problems.iter().map(ToString::to_string).collect(),
    }
}

#[track_caller]
fn assert_accepted(kind: &str, overrides: Value) {
    assert_eq!(validation_errors(kind, &overrides), Vec::<String>::new(), "{overrides}");
}

#[track_caller]
fn assert_rejected(kind: &str, overrides: Value, expected: &str) {
    let errors = validation_errors(kind, &overrides);
    assert!(errors.iter().any(|problem| problem == expected), "{overrides}: found {errors:?}");
}

#[test]
fn tls_options_require_tls_connection() {
    let options = json!({ "server_name": "a.test" });
    assert_accepted("http", json!({ "tls": options }));
    assert_accepted("tls", json!({ "tls": options }));
    assert_accepted("tcp", json!({ "tls": options, "tcp": { "tls": true } }));
    assert_accepted("tcp", json!({ "tls": options, "tcp": { "steps": ["starttls"] } }));
    assert_accepted("tcp", json!({ "tls": { "starttls": "smtp", "server_name": "a.test" } }));
    for transport in ["tls", "https", "quic"] {
        let dns = json!({ "transport": transport, "server": "192.0.2.53" });
        assert_accepted("dns", json!({ "tls": options, "dns": dns }));
    }

    let no_tls_error = "tls is only supported for checks that use TLS";
    assert_rejected("icmp", json!({ "tls": options }), no_tls_error);
    assert_rejected("dns", json!({ "tls": options }), no_tls_error);
    assert_rejected("tcp", json!({ "tls": options }), no_tls_error);

    assert_accepted("tls", json!({ "tls": { "verify": false } }));
    assert_accepted("http", json!({ "tls": { "verify": false } }));
    for field in ["starttls", "alpn"] {
        let value = if field == "alpn" { json!(["h2"]) } else { json!("smtp") };
        assert_accepted("tls", json!({ "tls": { field: value } }));
        let message = format!("tls.{field} is only supported for tcp and tls checks");
        assert_rejected("http", json!({ "tls": { field: value } }), &message);
    }
}

#[test]
fn byte_order_marks_are_removed_from_pem() {
    let bundle =
        format!("\u{feff}{CERTIFICATE}\u{feff}{}\u{feff}{CERTIFICATE}", CERTIFICATE.trim());
    let tls = json!({ "ca": bundle, "certificate": bundle, "key": format!("\u{feff}{KEY}") });
    let spec = json!({ "name": "a", "kind": "tls", "target": "example.com:443", "tls": tls });
    let tls = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("valid").tls;
    assert_eq!(tls.ca, Some(CERTIFICATE.repeat(3)));
    assert_eq!(tls.certificate, tls.ca);
    assert_eq!(tls.key.as_deref(), Some(KEY));
}

#[test]
fn indented_and_joined_pem_is_repaired() {
    let bundle = format!("  {}{CERTIFICATE}", CERTIFICATE.trim().replace('\n', "\n\t "));
    let spec =
        json!({ "name": "a", "kind": "tls", "target": "example.com:443", "tls": { "ca": bundle } });
    let tls = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("valid").tls;
    assert_eq!(tls.ca, Some(CERTIFICATE.repeat(2)));
}

#[test]
fn certificates_and_keys_must_be_valid_pem() {
    assert_rejected(
        "tls",
        json!({ "tls": { "ca": CERTIFICATE.replace("CERTIFICATE", "TRUSTED CERTIFICATE") } }),
        "tls.ca is in OpenSSL's TRUSTED CERTIFICATE format; convert it with `openssl x509 -in FILE`",
    );
    assert_accepted("tls", json!({ "tls": { "ca": CERTIFICATE.repeat(64) } }));
    for label in ["PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY"] {
        let key = KEY.replace("PRIVATE KEY", label);
        assert_accepted("tls", json!({ "tls": { "certificate": CERTIFICATE, "key": key } }));
    }

    let message = "must contain 1 to 64 certificates in PEM format";
    for invalid_pem in
        ["", "nonsense", KEY, &CERTIFICATE.replace("AAAA", "A"), &CERTIFICATE.repeat(65)]
    {
        assert_rejected(
            "tls",
            json!({ "tls": { "ca": invalid_pem } }),
            &format!("tls.ca {message}"),
        );
        let pair = json!({ "certificate": invalid_pem, "key": KEY });
        assert_rejected("tls", json!({ "tls": pair }), &format!("tls.certificate {message}"));
    }
    let oversized_pem = "\n".repeat(65_537);
    assert_rejected(
        "tls",
        json!({ "tls": { "ca": oversized_pem } }),
        "tls.ca must be at most 65536 bytes",
    );

    let message =
        "tls.key must be an unencrypted private key in PEM format, of at most 65536 bytes";
    let encrypted_key = KEY.replace("PRIVATE", "ENCRYPTED PRIVATE");
    for invalid_key in
        ["", CERTIFICATE, &encrypted_key, &KEY.repeat(2), &format!("{oversized_pem}{KEY}")]
    {
        assert_rejected(
            "tls",
            json!({ "tls": { "certificate": CERTIFICATE, "key": invalid_key } }),
            message,
        );
    }
    assert_rejected(
        "tls",
        json!({ "tls": { "key": KEY } }),
        "tls.certificate is required when tls.key is set",
    );
    assert_rejected(
        "tls",
        json!({ "tls": { "certificate": CERTIFICATE } }),
        "tls.key is required when tls.certificate is set",
    );
}

#[test]
fn invalid_certificate_pins_server_name_and_alpn_are_rejected() {
    let pin = "0aF".repeat(22)[..64].to_owned();
    assert_accepted("tls", json!({ "tls": { "pins": vec![&pin; 8] } }));
    assert_accepted("tls", json!({ "tls": { "pins": [(["AF"; 32].join(":"))] } }));
    let too_many_pins = json!({ "pins": vec![&pin; 9] });
    assert_rejected(
        "tls",
        json!({ "tls": too_many_pins }),
        "tls.pins must contain at most 8 fingerprints",
    );
    for invalid_pin in ["", &pin[1..], &format!("{}g", &pin[1..]), &"é".repeat(32)] {
        assert_rejected(
            "tls",
            json!({ "tls": { "pins": [pin, invalid_pin] } }),
            "tls.pins[1] must be 64 hexadecimal digits (SHA-256)",
        );
    }

    for valid_name in [
        "a.test",
        "a.test.",
        "192.0.2.1",
        "2001:db8::1",
        "[2001:db8::1]",
        "under_score.test",
        "b\u{fc}cher.example",
    ] {
        assert_accepted("tls", json!({ "tls": { "server_name": valid_name } }));
    }
    for invalid_name in [
        "",
        "a.test:443",
        "https://a.test",
        "a b",
        "a\r\nb",
        "a-.test",
        "-a.test",
        "a$b.test",
        &"a".repeat(254),
    ] {
        let message = "tls.server_name must be a host name or an IP address";
        assert_rejected("tls", json!({ "tls": { "server_name": invalid_name } }), message);
    }

    assert_accepted("tls", json!({ "tls": { "alpn": vec!["a".repeat(255); 8] } }));
    for invalid_alpn in [json!(vec!["h2"; 9]), json!([""]), json!(["a".repeat(256)])] {
        let message = "tls.alpn must contain at most 8 protocol names of 1 to 255 bytes each";
        assert_rejected("tls", json!({ "tls": { "alpn": invalid_alpn } }), message);
    }
}

#[test]
fn tls_host_must_be_valid_certificate_name() {
    let message = "must be a valid TLS host name, containing only letters, digits, dots, underscores and \
         hyphens";
    for host in ["a-.test", "-a.test", "shop.b-", "a$b.test"] {
        let assert_host_rejected = |kind: &str, field: &str, overrides: Value| {
            assert_rejected(kind, overrides, &format!("{field} {message}"));
        };
        assert_host_rejected("http", "target", json!({ "target": format!("https://{host}/") }));
        assert_host_rejected("tls", "target", json!({ "target": format!("{host}:443") }));
        let tcp_with_tls = json!({ "target": format!("{host}:443"), "tcp": { "tls": true } });
        assert_host_rejected("tcp", "target", tcp_with_tls);
        assert_host_rejected(
            "http",
            "http.proxy",
            json!({ "http": { "proxy": format!("https://{host}:1") } }),
        );
        assert_host_rejected(
            "dns",
            "dns.server",
            json!({ "dns": { "server": host, "transport": "tls" } }),
        );

        // Without TLS, the host only needs to be a valid DNS name.
        assert_accepted("http", json!({ "target": format!("http://{host}/") }));
        assert_accepted("tcp", json!({ "target": format!("{host}:25") }));
    }

    for host in ["b\u{fc}cher.example", "[2001:db8::1]", "192.0.2.1", "under_score.test", "a.test."]
    {
        assert_accepted("http", json!({ "target": format!("https://{host}/") }));
        assert_accepted("tls", json!({ "target": format!("{host}:443") }));
    }
}

#[test]
fn server_name_pins_and_client_certificate_require_https_target() {
    let with_http_target = |tls: Value| json!({ "target": "http://example.com/", "tls": tls });
    let pair = json!({ "certificate": CERTIFICATE, "key": KEY });
    for (tls, fields) in [
        (json!({ "server_name": "a.test" }), &["server_name"][..]),
        (json!({ "pins": ["0".repeat(64)] }), &["pins"]),
        (pair, &["certificate", "key"]),
    ] {
        for field in fields {
            let expected = format!("tls.{field} is only supported for https targets");
            assert_rejected("http", with_http_target(tls.clone()), &expected);
        }
        assert_accepted("http", json!({ "target": "HTTPS://example.com/", "tls": tls }));
    }

    // `ca` and `min_version` are allowed with an HTTP target, because they also apply after a
    // redirect.
    assert_accepted("http", with_http_target(json!({ "ca": CERTIFICATE, "min_version": "1.3" })));
}

#[test]
fn invalid_tcp_steps_are_rejected() {
    let steps = |steps: Value| json!({ "tcp": { "steps": steps } });
    assert_accepted(
        "tcp",
        steps(json!([
            { "expect_regex": "^220 " }, { "send": "EHLO x\r\n" }, { "expect": "250" },
            { "send_hex": "00ff" }, { "expect_hex": "FF00" }, "starttls"
        ])),
    );
    assert_accepted("tcp", steps(json!(vec![json!({ "send": "x" }); 16])));
    assert_rejected(
        "tcp",
        steps(json!(vec![json!({ "send": "x" }); 17])),
        "tcp.steps must contain at most 16 steps",
    );

    let hex_error = |bytes| format!("must be 1 to {bytes} hex-encoded bytes");
    for (step, message) in [
        (json!({ "send": "" }), "must be 1 to 4096 bytes".to_owned()),
        (json!({ "send": "x".repeat(4_097) }), "must be 1 to 4096 bytes".to_owned()),
        (json!({ "expect": "" }), "must be 1 to 1024 bytes".to_owned()),
        (json!({ "expect": "x".repeat(1_025) }), "must be 1 to 1024 bytes".to_owned()),
        (json!({ "send_hex": "" }), hex_error(4_096)),
        (json!({ "send_hex": "0" }), hex_error(4_096)),
        (json!({ "send_hex": "0g" }), hex_error(4_096)),
        (json!({ "send_hex": "00".repeat(4_097) }), hex_error(4_096)),
        (json!({ "expect_hex": "00".repeat(1_025) }), hex_error(1_024)),
        (json!({ "expect_regex": "" }), "must be 1 to 1024 bytes".to_owned()),
        (
            json!({ "expect_regex": "(a{1000}){1000}" }),
            "must be a simpler regular expression; reduce nested or large repetitions".to_owned(),
        ),
    ] {
        let expected = format!("tcp.steps[1] {message}");
        assert_rejected("tcp", steps(json!([{ "send": "x" }, step])), &expected);
    }
}

#[test]
fn starting_tls_twice_is_rejected() {
    let expected =
        "tcp must start TLS only once; use one of tcp.tls, tls.starttls or a \"starttls\" step";
    assert_rejected("tcp", json!({ "tcp": { "tls": true, "steps": ["starttls"] } }), expected);
    assert_rejected("tcp", json!({ "tcp": { "steps": ["starttls", "starttls"] } }), expected);
    let options = json!({ "starttls": "imap" });
    assert_rejected("tcp", json!({ "tcp": { "tls": true }, "tls": options }), expected);
    assert_rejected("tcp", json!({ "tcp": { "steps": ["starttls"] }, "tls": options }), expected);
}
