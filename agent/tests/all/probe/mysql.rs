//! Tests that checks of a MySQL port attempt a login, because MySQL blocks hosts that disconnect
//! before logging in.

use crate::support::serving::{check_id, context_with, ended, loopback};
use hyperverge_agent::probe;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// The standard MySQL port, on a loopback address that no other local server uses.
const AT: &str = "127.30.6.1:3306";

async fn say(stream: &mut TcpStream, number: u8, payload: &[u8]) {
    let length = u8::try_from(payload.len()).expect("a short packet");
    let packet = [&[length, 0, 0, number], payload].concat();
    stream.write_all(&packet).await.expect("the client listens");
}

async fn hear(stream: &mut TcpStream) -> (u8, Vec<u8>) {
    let mut head = [0; 4];
    stream.read_exact(&mut head).await.expect("a packet");
    let mut payload = vec![0; usize::from(head[0])];
    stream.read_exact(&mut payload).await.expect("all of it");
    (head[3], payload)
}

#[tokio::test]
async fn a_login_is_gone_through_to_its_end() {
    let listener = TcpListener::bind(AT).await.expect("nobody has that address");
    let server = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.expect("a client");
        let greeting = [b"\x0a8.0.36\0", &[1, 0, 0, 0][..], b"challeng\0", &[0xff, 0xff]].concat();
        say(&mut stream, 0, &greeting).await;

        let (number, login) = hear(&mut stream).await;
        // The capability flags must include protocol 4.1 and plugin authentication, but not TLS.
        assert_eq!((number, login[0], login[1], login[2]), (1, 0x09, 0x82, 0x08));
        assert!(login[32..].starts_with(b"hyperverge-agent\0\0\0mysql_native_password\0"));

        say(&mut stream, 2, b"\xfecaching_sha2_password\0challenge").await;
        assert_eq!(hear(&mut stream).await, (3, Vec::new()));
        say(&mut stream, 4, b"\xff\x15\x04Access denied").await;
        assert_eq!(stream.read(&mut [0; 9]).await.expect("its end"), 0);
    });

    let spec = json!({ "name": "a", "kind": "tcp", "target": AT });
    let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a monitor");
    let seen = probe::run(&context_with(loopback()), &spec, &check_id()).await;
    ended(&seen, Outcome::Ok, None);
    assert_eq!((seen.phases.processing, seen.body_bytes), (None, 0));
    server.await.expect("the server got what it wanted");
}
