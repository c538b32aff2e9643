//! Tests that idle connections can't lock out other clients.

use crate::support::program::{Place, Program, limited};
use rustix::process::Signal;
use std::io::Write;
use std::net::TcpStream;

/// File descriptor limit for the server, which then accepts half as many connections.
const FILES: usize = 256;

#[test]
fn silent_connections_make_room_for_new_ones() {
    let place = Place::new();
    let program = Program::start(limited(&place.command(&["serve"]), &format!("-n {FILES}")));
    let beginnings: [&[u8]; 4] =
        [b"", b"PRI * HTTP/2", b"GET / HT", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"];
    let silent: Vec<TcpStream> = (0..2 * FILES)
        .map(|number| {
            let mut stream = TcpStream::connect(program.address).unwrap();
            // Ignore write errors, because the connection may already have been evicted.
            stream.write_all(beginnings[number % beginnings.len()]).ok();
            stream
        })
        .collect();

    for path in ["/live", "/ready", "/metrics"] {
        assert_eq!(program.get(path).0, 200, "{path}");
    }

    program.signal(Signal::TERM);
    let (code, log) = program.end();
    assert_eq!(code, Some(0), "{log}");
    assert!(!log.contains("before all work was finished"), "{log}");
    drop(silent);
}
