//! Tests STARTTLS negotiation and the TLS probe against scripted servers.

use crate::probe::tcp::check;
use crate::probe::tls::{accept_tls, context_with_ca};
use crate::support::certificates::TestCa;
use crate::support::serving::{Server, assert_failed, assert_outcome};
use hyperverge_protocol::outcome::{Outcome, Reason};
use serde_json::json;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// A server's greeting, followed by its reply to each client message.
type Script = &'static [&'static [u8]];

const MYSQL_GREETING: &[u8] =
    b"\x1d\x00\x00\x00\x0a8.0\0\x01\0\0\0challeng\0\xff\xff\x2d\x02\0\xff\xff\x15aaa";
const MYSQL_GREETING_NO_TLS: &[u8] =
    b"\x1d\x00\x00\x00\x0a8.0\0\x01\0\0\0challeng\0\xff\xf7\x2d\x02\0\xff\xff\x15aaa";
const LDAP_SUCCESS: &[u8] = b"\x30\x0c\x02\x01\x01\x78\x07\x0a\x01\x00\x04\x00\x04\x00";
const LDAP_UNAVAILABLE: &[u8] = b"\x30\x0c\x02\x01\x01\x78\x07\x0a\x01\x34\x04\x00\x04\x00";

/// Starts a server that follows `script` and then, if `start_tls` is set, performs a TLS handshake.
async fn scripted_server(ca: &TestCa, script: Script, start_tls: bool) -> Server {
    let acceptor = Arc::new(ca.acceptor(&["good.test"]));
    Server::spawn(move |mut stream| {
        let acceptor = Arc::clone(&acceptor);
        async move {
            let mut buffer = [0; 512];
            for (index, line) in script.iter().enumerate() {
                if index > 0 && !stream.read(&mut buffer).await.is_ok_and(|count| count > 0) {
                    return;
                }
                drop(stream.write_all(line).await);
            }
            if start_tls {
                // A MySQL client starts the handshake right after its TLS request, so read only
                // that request.
                if script.first() == Some(&MYSQL_GREETING) {
                    drop(stream.read_exact(&mut buffer[..36]).await);
                }
                let mut stream = accept_tls(&acceptor, stream).await;
                while stream.read(&mut buffer).await.is_ok_and(|count| count > 0) {}
            } else {
                while stream.read(&mut buffer).await.is_ok_and(|count| count > 0) {}
            }
        }
    })
    .await
}

#[tokio::test]
async fn starttls_succeeds_for_every_protocol() {
    let ca = TestCa::new();
    let context = context_with_ca(&ca);
    let cases: [(&str, Script); 9] = [
        ("smtp", &[b"220-hi\r\n220 there\r\n", b"250-me\r\n250 STARTTLS\r\n", b"220 go\r\n"]),
        ("imap", &[b"* OK hi\r\n", b"* CAPABILITY\r\na OK go\r\n"]),
        ("imap", &[b"* OK hi\r\n* CAPABILITY IMAP4rev1\r\n", b"a OK go\r\n"]),
        ("smtp", &[b"220 hi\r\n220 there\r\n", b"250 me\r\n", b"220 go\r\n"]),
        ("pop3", &[b"+OK hi\r\n", b"+OK go\r\n"]),
        ("ftp", &[b"220 hi\r\n", b"234 go\r\n"]),
        ("ldap", &[b"", LDAP_SUCCESS]),
        ("postgres", &[b"", b"S"]),
        ("mysql", &[MYSQL_GREETING]),
    ];

    for (protocol, script) in cases {
        let server = scripted_server(&ca, script, true).await;
        let tls = json!({ "tls": { "starttls": protocol } });
        for kind in ["tls", "tcp"] {
            let observation = check(&context, kind, &server, tls.clone()).await;
            assert_eq!(observation.outcome, Outcome::Ok, "{protocol}: {observation:?}");
            let phases = observation.phases;
            assert!(
                phases.processing.is_some() && phases.tls.is_some(),
                "{protocol}: {observation:?}"
            );
            assert!(observation.details.is_some_and(|details| details.tls.is_some()), "{protocol}");
        }
    }
}

#[tokio::test]
async fn failed_starttls_negotiation_reports_reason() {
    let ca = TestCa::new();
    let context = context_with_ca(&ca);
    let cases: [(&str, Script, Reason); 18] = [
        ("smtp", &[b"220 hi\r\n", b"250 me\r\n", b"454 not now\r\n"], Reason::Starttls),
        ("smtp", &[b"554 go away\r\n"], Reason::Starttls),
        ("smtp", &[b"HTTP/1.1 400 Bad Request\r\n\r\n"], Reason::Starttls),
        ("smtp", &[b"220 hi\r\n", b"250 me\r\n", b"220 go\r\n250 injected\r\n"], Reason::Starttls),
        ("smtp", &[b""], Reason::TimeoutProcessing),
        ("smtp", &[b"220-hi\r\n"], Reason::TimeoutTransfer),
        ("imap", &[b"* PREAUTH hi\r\n"], Reason::Starttls),
        ("imap", &[b"* OK hi\r\n", b"a BAD no\r\n"], Reason::Starttls),
        ("pop3", &[b"+OK hi\r\n", b"-ERR no\r\n"], Reason::Starttls),
        ("ftp", &[b"220 hi\r\n", b"502 no\r\n"], Reason::Starttls),
        ("ldap", &[b"", LDAP_UNAVAILABLE], Reason::Starttls),
        ("ldap", &[b"", b"HTTP/1.1 400\r\n"], Reason::Starttls),
        ("postgres", &[b"", b"N"], Reason::Starttls),
        ("postgres", &[b"", b"SE"], Reason::Starttls),
        ("postgres", &[b"", b"E\0\0\0\x05"], Reason::Starttls),
        ("mysql", &[MYSQL_GREETING_NO_TLS], Reason::Starttls),
        ("mysql", &[b"\x05\0\0\0\xff\x10\x04no"], Reason::Starttls),
        ("mysql", &[b"HTTP/1.1 400 Bad Request\r\n\r\n"], Reason::Starttls),
    ];

    for (protocol, script, reason) in cases {
        let server = scripted_server(&ca, script, false).await;
        let overrides = json!({ "timeout": "2s", "tls": { "starttls": protocol } });
        let observation = check(&context, "tls", &server, overrides).await;
        assert_eq!(
            (observation.outcome, observation.reason),
            (Outcome::Fail, Some(reason)),
            "{protocol} {observation:?}"
        );
        assert!(observation.details.is_none());
    }
}

#[tokio::test]
async fn tls_probe_verifies_server_name_and_alpn() {
    let ca = TestCa::new();
    let context = context_with_ca(&ca);
    let server = scripted_server(&ca, &[], true).await;
    let observation =
        check(&context, "tls", &server, json!({ "warn": { "chain_days": 30 } })).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(observation.phases.tls.is_some() && observation.phases.processing.is_none());

    let wrong_name = json!({ "tls": { "server_name": "other.test" } });
    assert_failed(&check(&context, "tls", &server, wrong_name).await, Reason::TlsWrongHost);
    let no_verify_options = json!({ "tls": { "server_name": "other.test", "verify": false } });
    assert_outcome(&check(&context, "tls", &server, no_verify_options).await, Outcome::Ok, None);

    // The server doesn't select any of the offered ALPN protocols.
    let alpn_options = json!({ "tls": { "alpn": ["h2", "http/1.1"] } });
    assert_failed(&check(&context, "tls", &server, alpn_options).await, Reason::TlsHandshake);
}

#[tokio::test]
async fn handshake_timeout_and_reset_report_distinct_reasons() {
    let context = context_with_ca(&TestCa::new());
    let hung_server = Server::spawn(|mut stream| async move {
        let mut buffer = [0; 512];
        while stream.read(&mut buffer).await.is_ok_and(|count| count > 0) {}
    })
    .await;
    let observation = check(&context, "tls", &hung_server, json!({ "timeout": "500ms" })).await;
    assert_failed(&observation, Reason::TimeoutTls);
    assert!(observation.phases.tls.is_some() && observation.details.is_none());

    let resetting_server = Server::spawn(|mut stream| async move {
        let mut buffer = [0; 512];
        drop(stream.read(&mut buffer).await);
        drop(stream.set_zero_linger());
    })
    .await;
    let observation = check(&context, "tls", &resetting_server, json!({})).await;
    assert_failed(&observation, Reason::TlsReset);
    assert!(observation.message.contains("reset the connection"), "{observation:?}");
}
