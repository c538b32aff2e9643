//! Tests the probes that log in against servers from Debian packages.

use crate::conformance::http_site::{SITE_HOST, check_id};
use crate::conformance::servers::logins::{self, PASSWORD, Postfix, USER, start_hanging_server};
use crate::conformance::servers::reserved_port;
use crate::support::certificates::TestCa;
use crate::support::serving::roots_with_pem;
use hyperverge_agent::probe::{self, PreparedMonitor, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_trust::Roots;
use serde_json::{Value, json};

/// A greeting that is invalid in every protocol tested here.
const INVALID_GREETING: &[u8] = b"HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n";

fn new_context(roots: Roots) -> ProbeContext {
    let allow = vec!["127.0.0.0/8".parse().expect("a network")];
    let settings =
        ProbeSettings { egress: EgressPolicy { allow }, roots, ..ProbeSettings::default() };
    ProbeContext::new(settings).expect("a context")
}

fn monitor(kind: &str, port: u16, overrides: Value) -> MonitorSpec {
    let mut spec = json!({
        "name": "server", "kind": kind, "target": format!("{SITE_HOST}:{port}"), "timeout": "10s",
        "network": { "addresses": ["127.0.0.1"] },
    });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a good monitor")
}

/// Runs a check and returns its failure reason and message, or an empty string on success. Also
/// asserts that the result doesn't contain the password.
async fn check_reason(context: &ProbeContext, kind: &str, port: u16, overrides: Value) -> String {
    let observation =
        probe::run(context, &monitor(kind, port, overrides.clone()), &check_id()).await;
    let debug_output = format!("{observation:?}");
    assert!(!debug_output.contains("s3cret"), "{kind} {overrides}: {debug_output}");
    match observation.outcome {
        Outcome::Ok => String::new(),
        _ => format!("{} {}", observation.reason.expect("a reason").as_str(), observation.message),
    }
}

fn login_options(kind: &str, security: &str, password: &str) -> Value {
    let mut login = json!({ "security": security, "username": USER, "password": password });
    if kind == "postgres" {
        // PostgreSQL defaults to a database named after the user, which doesn't exist.
        login["database"] = json!("postgres");
    }
    json!({ "login": login })
}

/// Asserts that a valid login succeeds with the given `security` mode, and that each kind of
/// failure has a distinct reason.
async fn assert_failure_reasons(ca: &TestCa, kind: &str, port: u16, security: &str) {
    let trusted_context = new_context(roots_with_pem(ca.pem().as_bytes()));
    let check = async |port, overrides| check_reason(&trusted_context, kind, port, overrides).await;
    assert_eq!(check(port, json!({})).await, "", "{kind} without a login");
    assert_eq!(check(port, login_options(kind, security, PASSWORD)).await, "", "{kind}");
    let rejection = check(port, login_options(kind, security, "s3cret-wrong")).await;
    assert!(rejection.starts_with(&format!("{kind}_login ")), "{kind}: {rejection}");

    for (port, expected) in [
        (reserved_port(), "connect_refused"),
        (start_hanging_server(b""), "timeout_processing"),
        (start_hanging_server(INVALID_GREETING), "response"),
    ] {
        let actual = check(port, json!({ "timeout": "1s" })).await;
        assert!(actual.starts_with(expected), "{kind} {expected}: {actual}");
    }

    if security != "none" {
        let untrusted_context = new_context(Roots::default());
        let actual =
            check_reason(&untrusted_context, kind, port, login_options(kind, security, PASSWORD))
                .await;
        assert!(actual.starts_with("tls_"), "{kind}: {actual}");
    }
}

/// Returns the options for a valid login, a wrong password and no login, each with whether it
/// should succeed.
fn login_cases(kind: &str, security: &str) -> [(Value, bool); 3] {
    let with_password = |password| login_options(kind, security, password);
    [(with_password(PASSWORD), true), (with_password("s3cret-wrong"), false), (json!({}), true)]
}

/// Runs `cases` repeatedly and asserts each outcome, to show that repeated checks don't get the
/// agent blocked.
async fn assert_not_blocked(
    context: &ProbeContext,
    kind: &str,
    port: u16,
    cases: [(Value, bool); 3],
) {
    let check_count =
        std::env::var("HYPERVERGE_TEST_CHECKS").map_or(12, |text| text.parse().expect("a number"));
    let prepared_cases = cases.map(|(overrides, should_succeed)| {
        (PreparedMonitor::new(context, &monitor(kind, port, overrides)), should_succeed)
    });
    for number in 0..check_count {
        let (probe, should_succeed) = &prepared_cases[number % 3];
        let observation = probe.run(context, &check_id()).await;
        assert_eq!(
            observation.outcome == Outcome::Ok,
            *should_succeed,
            "{kind}, check {number}: {observation:?}"
        );
    }
}

#[tokio::test]
async fn imap_probe_interoperates_with_dovecot() {
    let ca = TestCa::new();
    let (_dovecot, [imap_port, imaps_port, _]) = logins::start_dovecot(&ca);
    let context = new_context(roots_with_pem(ca.pem().as_bytes()));
    assert_failure_reasons(&ca, "imap", imap_port, "starttls").await;
    assert_not_blocked(&context, "imap", imap_port, login_cases("imap", "starttls")).await;
    assert_eq!(
        check_reason(&context, "imap", imaps_port, login_options("imap", "tls", PASSWORD)).await,
        ""
    );
}

#[tokio::test]
async fn smtp_probe_interoperates_with_postfix() {
    let ca = TestCa::new();
    let (_dovecot, [_, _, auth_port]) = logins::start_dovecot(&ca);
    let postfix = Postfix::start(&ca, auth_port);
    let context = new_context(roots_with_pem(ca.pem().as_bytes()));
    assert_failure_reasons(&ca, "smtp", postfix.port, "starttls").await;
    assert_not_blocked(&context, "smtp", postfix.port, login_cases("smtp", "starttls")).await;
}

#[tokio::test]
async fn database_probes_log_in_to_mariadb_postgres_and_redis() {
    let ca = TestCa::new();
    let (_mariadb, mysql_port) = logins::start_mariadb(&ca);
    let (_postgres, postgres_port) = logins::start_postgres(&ca);
    let (_redis, [redis_port, redis_tls_port]) = logins::start_redis(&ca);
    let context = new_context(roots_with_pem(ca.pem().as_bytes()));

    for (kind, port) in [("mysql", mysql_port), ("postgres", postgres_port)] {
        assert_failure_reasons(&ca, kind, port, "starttls").await;
        assert_not_blocked(&context, kind, port, login_cases(kind, "none")).await;
        let with_database = |database| json!({ "login": { "username": USER, "password": PASSWORD, "database": database } });
        let existing_database = if kind == "mysql" { "shop" } else { "postgres" };
        assert_eq!(check_reason(&context, kind, port, with_database(existing_database)).await, "");
        let missing_database_error =
            check_reason(&context, kind, port, with_database("nowhere")).await;
        assert!(
            missing_database_error.starts_with(&format!("{kind}_login ")),
            "{missing_database_error}"
        );
        let version_assertion = json!({ "assert": [format!("{kind}.version.matches(\"^1[0-9]\")")], "login": with_database(existing_database)["login"] });
        assert_eq!(check_reason(&context, kind, port, version_assertion).await, "");
    }

    for (user, password, security) in
        [("md5", PASSWORD, "none"), ("plain", PASSWORD, "starttls"), ("unicode", "pä²ss", "none")]
    {
        let login = json!({ "security": security, "username": user, "password": password, "database": "postgres" });
        assert_eq!(
            check_reason(&context, "postgres", postgres_port, json!({ "login": login })).await,
            "",
            "{user}"
        );
    }

    let plaintext_login = json!({ "login": { "username": "plain", "password": PASSWORD } });
    assert!(
        check_reason(&context, "postgres", postgres_port, plaintext_login)
            .await
            .starts_with("unsupported_spec ")
    );

    for (port, security) in [(redis_port, "none"), (redis_tls_port, "tls")] {
        let with_password =
            |password| json!({ "login": { "security": security, "password": password } });
        assert_eq!(check_reason(&context, "redis", port, with_password(PASSWORD)).await, "");
        let rejection = check_reason(&context, "redis", port, with_password("s3cret-wrong")).await;
        assert!(rejection.starts_with("redis_login "), "{rejection}");
    }

    let with_password = |password| json!({ "login": { "password": password } });
    let cases = [
        (with_password(PASSWORD), true),
        (with_password("s3cret-wrong"), false),
        (json!({}), true),
    ];
    assert_not_blocked(&context, "redis", redis_port, cases).await;
}

#[tokio::test]
async fn ssh_probe_verifies_host_keys() {
    let context = new_context(Roots::default());
    for (key_types, kex_algorithm) in [
        (&["ed25519 -b 256"][..], "sntrup761x25519-sha512@openssh.com"),
        (&["ecdsa -b 256"], "ecdh-sha2-nistp521"),
        (&["ecdsa -b 384"], "ecdh-sha2-nistp256"),
        (&["ecdsa -b 521"], "ecdh-sha2-nistp384"),
        (&["ed25519 -b 256", "ecdsa -b 256", "rsa -b 2048"], "curve25519-sha256"),
    ] {
        let (_sshd, port, fingerprints) = logins::start_sshd(key_types, kex_algorithm);
        let first_fingerprint = &fingerprints[0];
        let fingerprint = &fingerprints[key_types.len() - 1];
        let keys = json!({ "ssh": { "host_keys": [fingerprint] }, "assert": ["ssh.version.startsWith(\"OpenSSH\")"] });
        assert_eq!(check_reason(&context, "ssh", port, keys).await, "", "{key_types:?}");
        let wrong_fingerprint = format!("SHA256:{}", "A".repeat(43));
        let actual = check_reason(
            &context,
            "ssh",
            port,
            json!({ "ssh": { "host_keys": [wrong_fingerprint] } }),
        )
        .await;
        assert!(
            actual.starts_with("ssh_host_key ") && actual.contains(first_fingerprint),
            "{actual}"
        );
        let with_host_key = |key: &str| json!({ "ssh": { "host_keys": [key] } });
        let cases = [
            (with_host_key(fingerprint), true),
            (with_host_key(&wrong_fingerprint), false),
            (json!({}), true),
        ];
        assert_not_blocked(&context, "ssh", port, cases).await;
    }

    let (_sshd, legacy_port, _) =
        logins::start_sshd(&["ed25519 -b 256"], "diffie-hellman-group16-sha512");
    assert!(
        check_reason(&context, "ssh", legacy_port, json!({}))
            .await
            .starts_with("unsupported_spec ")
    );
    for (port, expected) in
        [(reserved_port(), "connect_refused"), (start_hanging_server(b""), "timeout_processing")]
    {
        let actual = check_reason(&context, "ssh", port, json!({ "timeout": "1s" })).await;
        assert!(actual.starts_with(expected), "{actual}");
    }
}
