//! Tests the probes that log in against servers from Debian packages.

use crate::conformance::http_site::{NAME, id};
use crate::conformance::servers::logins::{self, PASSWORD, Postfix, USER, odd};
use crate::conformance::servers::{Authority, reserved_port, trusted};
use hyperverge_agent::probe::{self, Prepared, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_trust::Roots;
use serde_json::{Value, json};

/// A greeting that is invalid in every protocol tested here.
const ODD: &[u8] = b"HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n";

fn context(roots: Roots) -> ProbeContext {
    let allow = vec!["127.0.0.0/8".parse().expect("a network")];
    let settings =
        ProbeSettings { egress: EgressPolicy { allow }, roots, ..ProbeSettings::default() };
    ProbeContext::new(settings).expect("a context")
}

fn monitor(kind: &str, port: u16, more: Value) -> MonitorSpec {
    let mut spec = json!({
        "name": "server", "kind": kind, "target": format!("{NAME}:{port}"), "timeout": "10s",
        "network": { "addresses": ["127.0.0.1"] },
    });
    for (key, value) in more.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a good monitor")
}

/// Runs a check and returns its failure reason and message, or an empty string on success. Also
/// asserts that the result doesn't contain the password.
async fn reason(context: &ProbeContext, kind: &str, port: u16, more: Value) -> String {
    let seen = probe::run(context, &monitor(kind, port, more.clone()), &id()).await;
    let told = format!("{seen:?}");
    assert!(!told.contains("s3cret"), "{kind} {more}: {told}");
    match seen.outcome {
        Outcome::Ok => String::new(),
        _ => format!("{} {}", seen.reason.expect("a reason").as_str(), seen.message),
    }
}

fn login(kind: &str, security: &str, password: &str) -> Value {
    let mut login = json!({ "security": security, "username": USER, "password": password });
    if kind == "postgres" {
        // PostgreSQL defaults to a database named after the user, which doesn't exist.
        login["database"] = json!("postgres");
    }
    json!({ "login": login })
}

/// Asserts that a valid login succeeds with the given `security` mode, and that each kind of
/// failure has a distinct reason.
async fn shows_each_fault(authority: &Authority, kind: &str, port: u16, security: &str) {
    let trusting = context(trusted(authority.pem().as_bytes()));
    let check = async |port, more| reason(&trusting, kind, port, more).await;
    assert_eq!(check(port, json!({})).await, "", "{kind} without a login");
    assert_eq!(check(port, login(kind, security, PASSWORD)).await, "", "{kind}");
    let refused = check(port, login(kind, security, "s3cret-wrong")).await;
    assert!(refused.starts_with(&format!("{kind}_login ")), "{kind}: {refused}");

    for (port, word) in [
        (reserved_port(), "connect_refused"),
        (odd(b""), "timeout_processing"),
        (odd(ODD), "response"),
    ] {
        let found = check(port, json!({ "timeout": "1s" })).await;
        assert!(found.starts_with(word), "{kind} {word}: {found}");
    }

    if security != "none" {
        let doubting = context(Roots::default());
        let found = reason(&doubting, kind, port, login(kind, security, PASSWORD)).await;
        assert!(found.starts_with("tls_"), "{kind}: {found}");
    }
}

/// Returns the options for a valid login, a wrong password and no login, each with whether it
/// should succeed.
fn ways(kind: &str, security: &str) -> [(Value, bool); 3] {
    let of = |password| login(kind, security, password);
    [(of(PASSWORD), true), (of("s3cret-wrong"), false), (json!({}), true)]
}

/// Runs `cases` repeatedly and asserts each outcome, to show that repeated checks don't get the
/// agent blocked.
async fn stays_well(context: &ProbeContext, kind: &str, port: u16, ways: [(Value, bool); 3]) {
    let checks =
        std::env::var("HYPERVERGE_TEST_CHECKS").map_or(12, |text| text.parse().expect("a number"));
    let ways =
        ways.map(|(more, is_well)| (Prepared::new(context, &monitor(kind, port, more)), is_well));
    for number in 0..checks {
        let (probe, is_well) = &ways[number % 3];
        let seen = probe.run(context, &id()).await;
        assert_eq!(seen.outcome == Outcome::Ok, *is_well, "{kind}, check {number}: {seen:?}");
    }
}

#[tokio::test]
async fn imap_checks_agree_with_dovecot() {
    let authority = Authority::new();
    let (_dovecot, [imap, imaps, _]) = logins::dovecot(&authority);
    let context = context(trusted(authority.pem().as_bytes()));
    shows_each_fault(&authority, "imap", imap, "starttls").await;
    stays_well(&context, "imap", imap, ways("imap", "starttls")).await;
    assert_eq!(reason(&context, "imap", imaps, login("imap", "tls", PASSWORD)).await, "");
}

#[tokio::test]
async fn smtp_checks_agree_with_postfix() {
    let authority = Authority::new();
    let (_dovecot, [_, _, auth]) = logins::dovecot(&authority);
    let postfix = Postfix::start(&authority, auth);
    let context = context(trusted(authority.pem().as_bytes()));
    shows_each_fault(&authority, "smtp", postfix.port, "starttls").await;
    stays_well(&context, "smtp", postfix.port, ways("smtp", "starttls")).await;
}

#[tokio::test]
async fn databases() {
    let authority = Authority::new();
    let (_mariadb, mysql) = logins::mariadb(&authority);
    let (_postgres, postgres) = logins::postgres(&authority);
    let (_redis, [redis, rediss]) = logins::redis(&authority);
    let context = context(trusted(authority.pem().as_bytes()));

    for (kind, port) in [("mysql", mysql), ("postgres", postgres)] {
        shows_each_fault(&authority, kind, port, "starttls").await;
        stays_well(&context, kind, port, ways(kind, "none")).await;
        let of = |database| json!({ "login": { "username": USER, "password": PASSWORD, "database": database } });
        let own = if kind == "mysql" { "shop" } else { "postgres" };
        assert_eq!(reason(&context, kind, port, of(own)).await, "");
        let missing = reason(&context, kind, port, of("nowhere")).await;
        assert!(missing.starts_with(&format!("{kind}_login ")), "{missing}");
        let asserted = json!({ "assert": [format!("{kind}.version.matches(\"^1[0-9]\")")], "login": of(own)["login"] });
        assert_eq!(reason(&context, kind, port, asserted).await, "");
    }

    for (user, password, security) in
        [("md5", PASSWORD, "none"), ("plain", PASSWORD, "starttls"), ("unicode", "pä²ss", "none")]
    {
        let login = json!({ "security": security, "username": user, "password": password, "database": "postgres" });
        assert_eq!(
            reason(&context, "postgres", postgres, json!({ "login": login })).await,
            "",
            "{user}"
        );
    }

    let in_the_clear = json!({ "login": { "username": "plain", "password": PASSWORD } });
    assert!(
        reason(&context, "postgres", postgres, in_the_clear).await.starts_with("unsupported_spec ")
    );

    for (port, security) in [(redis, "none"), (rediss, "tls")] {
        let of = |password| json!({ "login": { "security": security, "password": password } });
        assert_eq!(reason(&context, "redis", port, of(PASSWORD)).await, "");
        let refused = reason(&context, "redis", port, of("s3cret-wrong")).await;
        assert!(refused.starts_with("redis_login "), "{refused}");
    }

    let of = |password| json!({ "login": { "password": password } });
    let ways = [(of(PASSWORD), true), (of("s3cret-wrong"), false), (json!({}), true)];
    stays_well(&context, "redis", redis, ways).await;
}

#[tokio::test]
async fn ssh_servers_are_known_by_their_keys() {
    let context = context(Roots::default());
    for (kind, exchange) in [
        (&["ed25519 -b 256"][..], "sntrup761x25519-sha512@openssh.com"),
        (&["ecdsa -b 256"], "ecdh-sha2-nistp521"),
        (&["ecdsa -b 384"], "ecdh-sha2-nistp256"),
        (&["ecdsa -b 521"], "ecdh-sha2-nistp384"),
        (&["ed25519 -b 256", "ecdsa -b 256", "rsa -b 2048"], "curve25519-sha256"),
    ] {
        let (_sshd, port, fingerprints) = logins::sshd(kind, exchange);
        let (first, fingerprint) = (&fingerprints[0], &fingerprints[kind.len() - 1]);
        let keys = json!({ "ssh": { "host_keys": [fingerprint] }, "assert": ["ssh.version.startsWith(\"OpenSSH\")"] });
        assert_eq!(reason(&context, "ssh", port, keys).await, "", "{kind:?}");
        let other = format!("SHA256:{}", "A".repeat(43));
        let found = reason(&context, "ssh", port, json!({ "ssh": { "host_keys": [other] } })).await;
        assert!(found.starts_with("ssh_host_key ") && found.contains(first), "{found}");
        let of = |key: &str| json!({ "ssh": { "host_keys": [key] } });
        let ways = [(of(fingerprint), true), (of(&other), false), (json!({}), true)];
        stays_well(&context, "ssh", port, ways).await;
    }

    let (_sshd, old, _) = logins::sshd(&["ed25519 -b 256"], "diffie-hellman-group16-sha512");
    assert!(reason(&context, "ssh", old, json!({})).await.starts_with("unsupported_spec "));
    for (port, word) in [(reserved_port(), "connect_refused"), (odd(b""), "timeout_processing")] {
        let found = reason(&context, "ssh", port, json!({ "timeout": "1s" })).await;
        assert!(found.starts_with(word), "{found}");
    }
}
