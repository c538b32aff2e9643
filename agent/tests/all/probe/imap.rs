//! Tests how the IMAP probe classifies failed logins, using scripted servers.

use crate::probe::tcp::check;
use crate::probe::tls::{accept_tls, context_with_ca};
use crate::support::certificates::TestCa;
use crate::support::serving::Server;
use hyperverge_protocol::outcome::{Observation, Outcome};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

/// Logs in to a server that sends the next of `replies` for each line that it receives.
async fn log_in(replies: &'static [&'static str]) -> Observation {
    let ca = TestCa::new();
    let acceptor = ca.acceptor(&["good.test"]);
    let server = Server::spawn(move |stream| {
        let acceptor = acceptor.clone();
        async move {
            let mut stream = BufReader::new(accept_tls(&acceptor, stream).await);
            for reply in ["* OK ready\r\n"].iter().chain(replies) {
                drop(stream.write_all(reply.as_bytes()).await);
                drop(stream.read_line(&mut String::new()).await);
            }
        }
    })
    .await;

    let login = json!({ "security": "tls", "username": "monitor", "password": "example" });
    check(&context_with_ca(&ca), "imap", &server, json!({ "login": login })).await
}

#[tokio::test]
async fn server_without_plain_authentication_is_unsupported() {
    let observation =
        log_in(&["b NO no such mechanism\r\n", "* CAPABILITY IMAP4rev1 AUTH=XOAUTH2\r\nc OK\r\n"])
            .await;
    assert_eq!(observation.outcome, Outcome::Unsupported, "{observation:?}");
}

#[tokio::test]
async fn rejected_login_differs_from_server_error() {
    let cases: [(&[&str], &str); 6] = [
        (&["+\r\n", "b NO [AUTHENTICATIONFAILED] wrong password\r\n"], "imap_login"),
        (&["b NO not now\r\n", "* CAPABILITY IMAP4rev1 auth=plain\r\nc OK\r\n"], "imap_login"),
        (&["b NO not now\r\n", "c BAD not now\r\n"], "imap_login"),
        (&["b NO not now\r\n"], "imap_login"),
        (&["+\r\n", "b NO [LIMIT] too many connections\r\n"], "response"),
        (&["b NO [UNAVAILABLE] try later\r\n", "* CAPABILITY IMAP4rev1\r\nc OK\r\n"], "response"),
    ];

    for (replies, expected) in cases {
        let observation = log_in(replies).await;
        let reason = observation.reason.expect("a reason").as_str();
        assert_eq!((observation.outcome, &*reason), (Outcome::Fail, expected), "{replies:?}");
    }
}
