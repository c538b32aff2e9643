//! Validation tests for DNS monitors.

use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Value, json};

fn dns_monitor(overrides: Value) -> Value {
    let mut spec = json!({ "name": "a", "kind": "dns", "target": "www.example.com" });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    spec
}

fn validation_errors(overrides: Value) -> Vec<String> {
    match MonitorSpec::from_json(dns_monitor(overrides).to_string().as_bytes()) {
        Ok(_) => Vec::new(),
        Err(problems) => problems.iter().map(ToString::to_string).collect(),
    }
}

fn assert_rejected(overrides: Value, expected: &str) {
    let errors = validation_errors(overrides.clone());
    assert!(
        errors.iter().any(|problem| problem == expected),
        "{overrides}: wanted {expected:?}, found {errors:?}"
    );
}

fn assert_accepted(overrides: Value) {
    let errors = validation_errors(overrides.clone());
    assert!(errors.is_empty(), "{overrides}: {errors:?}");
}

#[test]
fn typical_dns_monitors_are_accepted() {
    for overrides in [
        json!({}),
        json!({ "target": "_sip._tcp.example.com.", "dns": { "record": "SRV" } }),
        json!({ "target": "bücher.example", "dns": { "record": "AAAA", "recursion": false } }),
        json!({ "target": "192.0.2.1", "dns": { "record": "PTR", "server": "9.9.9.9" } }),
        json!({ "target": "1.2.0.192.in-addr.arpa", "dns": { "record": "PTR" } }),
        json!({ "target": ".", "dns": { "record": "NS", "server": "2001:500:2::c" } }),
        json!({ "dns": { "server": "ns1.example.com:5353", "transport": "tcp" } }),
        json!({ "dns": { "server": "dns.example.net", "transport": "tls" }, "tls": { "min_version": "1.3" },
                "expect": { "certificate_days": 7 }, "warn": { "chain_days": 7 } }),
        json!({ "dns": { "server": "https://dns.example.net/q", "transport": "https" } }),
        json!({ "dns": { "server": "dns.example.net", "transport": "https" } }),
        json!({ "dns": { "server": "[2001:db8::1]:8853", "transport": "quic" } }),
        json!({ "expect": { "rcode": ["NOERROR", "NXDOMAIN"], "answers": ["192.0.2.1"], "answers_only": true,
                            "ttl": "1m", "authoritative": true,
                            "authority": ["ns1.example.com", "a. b. 1 2 3 4 5"] },
                "warn": { "ttl": "1h" } }),
    ] {
        assert_accepted(overrides);
    }
}

#[test]
fn target_must_be_valid_domain_name() {
    let cases = [
        ("", "target must be a domain name: it has an empty label"),
        ("a..b", "target must be a domain name: it has an empty label"),
        ("https://a.example", "target must be a domain name, such as example.com, not a URL"),
        (
            "192.0.2.1",
            "target must be a domain name; to look up an IP address, set dns.record to PTR",
        ),
        (
            "2001:db8::1",
            "target must be a domain name; to look up an IP address, set dns.record to PTR",
        ),
    ];
    for (target, expected) in cases {
        assert_rejected(json!({ "target": target }), expected);
    }

    let long_label = format!("{}.example", "a".repeat(64));
    assert_rejected(
        json!({ "target": long_label }),
        "target must be a domain name: a label is longer than 63 bytes",
    );
    assert_rejected(
        json!({ "target": "a.".repeat(128) }),
        "target must be a domain name: it is longer than 255 bytes",
    );
}

#[test]
fn dns_server_address_must_suit_transport() {
    let server = |server: &str, transport: &str| json!({ "dns": { "server": server, "transport": transport } });
    let invalid_endpoint_message = "dns.server must be a host or host:port, such as db.example.com:5432 or \
         [2001:db8::1]:443, not a URL";
    for transport in ["udp", "tcp", "tls", "quic"] {
        assert_rejected(server("https://dns.example.net/q", transport), invalid_endpoint_message);
    }
    assert_rejected(server("http://dns.example.net/q", "https"), "dns.server must be an https URL");
    for url in ["https://dns.example.net/q{?dns}", "https://dns.example.net/q?dns=1"] {
        assert_rejected(
            server(url, "https"),
            "dns.server must be a URL without a query string or URI template",
        );
    }
    assert_rejected(
        server("169.254.169.254", "udp"),
        "dns.server must not be a cloud metadata service",
    );
    assert_rejected(server("a:0", "udp"), "dns.server must have a port between 1 and 65535");
    assert_rejected(server(&"a".repeat(2_049), "udp"), "dns.server must be at most 2048 bytes");

    for transport in ["tls", "https", "quic"] {
        assert_rejected(
            json!({ "dns": { "transport": transport } }),
            "dns.server is required when dns.transport is tls, https or quic",
        );
    }
    for transport in ["udp", "tcp"] {
        assert_rejected(
            json!({ "dns": { "transport": transport }, "tls": { "verify": false } }),
            "tls is only supported for checks that use TLS",
        );
    }
    assert_rejected(
        json!({ "expect": { "certificate_days": 7 } }),
        "expect.certificate_days is only supported for checks that use TLS",
    );
    assert_rejected(
        json!({ "network": { "addresses": ["192.0.2.1"] } }),
        "network.addresses requires dns.server to be set",
    );
}

#[test]
fn invalid_dns_expectations_are_rejected() {
    let expect = |expect: Value| json!({ "expect": expect });
    for code in ["noerror", "OK", "RCODE77", ""] {
        assert_rejected(
            expect(json!({ "rcode": [code] })),
            "expect.rcode[0] must be an uppercase DNS response code, such as NOERROR or NXDOMAIN",
        );
    }
    assert_rejected(
        expect(json!({ "rcode": ["NOERROR", "NOERROR"] })),
        "expect.rcode[1] must not be a duplicate",
    );
    assert_rejected(
        expect(json!({ "rcode": vec!["NOERROR"; 33] })),
        "expect.rcode must contain at most 32 codes",
    );

    assert_rejected(
        expect(json!({ "answers": ["192.0.2.1", "www.example.com"] })),
        "expect.answers[1] must be a valid A record value, such as 192.0.2.1",
    );
    assert_rejected(
        json!({ "dns": { "record": "MX" }, "expect": { "answers": ["10 a..b"] } }),
        "expect.answers[0] must be a domain name: it has an empty label",
    );
    assert_rejected(
        expect(json!({ "answers": vec!["192.0.2.1"; 33] })),
        "expect.answers must contain at most 32 records",
    );
    assert_rejected(
        json!({ "dns": { "record": "TXT" }, "expect": { "answers": ["a".repeat(4_097)] } }),
        "expect.answers[0] must be at most 4096 bytes",
    );
    assert_rejected(
        expect(json!({ "authority": ["ns1.example.com x"] })),
        "expect.authority[0] must be a valid SOA record value, such as ns1.example.com. \
         admin.example.com. 2024010100 7200 900 1209600 300",
    );

    for ttl in ["0s", "500ms", "1500ms", "2147483648s", "100000d"] {
        let expected =
            format!("must be a whole number of seconds between 1s and 2147483647s, not {ttl}");
        assert_rejected(expect(json!({ "ttl": ttl })), &format!("expect.ttl {expected}"));
        assert_rejected(json!({ "warn": { "ttl": ttl } }), &format!("warn.ttl {expected}"));
    }
}
