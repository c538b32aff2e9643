//! Tests that checks of a MySQL port attempt a login, because MySQL blocks hosts that disconnect
//! before logging in.

use crate::support::serving::{assert_outcome, check_id, context_with, loopback_settings};
use hyperverge_agent::probe;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// The standard MySQL port, on a loopback address that no other local server uses.
const MYSQL_ADDRESS: &str = "127.30.6.1:3306";

async fn write_packet(stream: &mut TcpStream, sequence_id: u8, payload: &[u8]) {
    let length = u8::try_from(payload.len()).expect("a short packet");
    let packet = [&[length, 0, 0, sequence_id], payload].concat();
    stream.write_all(&packet).await.expect("the client listens");
}

async fn read_packet(stream: &mut TcpStream) -> (u8, Vec<u8>) {
    let mut header = [0; 4];
    stream.read_exact(&mut header).await.expect("a packet");
    let mut payload = vec![0; usize::from(header[0])];
    stream.read_exact(&mut payload).await.expect("all of it");
    (header[3], payload)
}

#[tokio::test]
async fn tcp_check_of_mysql_port_completes_login() {
    let listener = TcpListener::bind(MYSQL_ADDRESS).await.expect("nobody has that address");
    let server = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.expect("a client");
        let greeting = [b"\x0a8.0.36\0", &[1, 0, 0, 0][..], b"challeng\0", &[0xff, 0xff]].concat();
        write_packet(&mut stream, 0, &greeting).await;

        let (sequence_id, login) = read_packet(&mut stream).await;
        // The capability flags must include protocol 4.1 and plugin authentication, but not TLS.
        assert_eq!((sequence_id, login[0], login[1], login[2]), (1, 0x09, 0x82, 0x08));
        assert!(login[32..].starts_with(b"hyperverge-agent\0\0\0mysql_native_password\0"));

        write_packet(&mut stream, 2, b"\xfecaching_sha2_password\0challenge").await;
        assert_eq!(read_packet(&mut stream).await, (3, Vec::new()));
        write_packet(&mut stream, 4, b"\xff\x15\x04Access denied").await;
        assert_eq!(stream.read(&mut [0; 9]).await.expect("its end"), 0);
    });

    let spec = json!({ "name": "a", "kind": "tcp", "target": MYSQL_ADDRESS });
    let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a monitor");
    let observation = probe::run(&context_with(loopback_settings()), &spec, &check_id()).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!((observation.phases.processing, observation.body_bytes), (None, 0));
    server.await.expect("the server got what it wanted");
}
