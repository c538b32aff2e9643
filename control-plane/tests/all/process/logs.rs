//! Tests that log targets are stable, and that a broken or blocked standard error can't crash or
//! stall the process.

use crate::support::program::{Place, Program};
use rustix::process::{Pid, Signal, kill_process};
use std::fs::File;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream};

/// Enough requests for their log lines to overflow a 64 KiB pipe buffer.
const REQUESTS: usize = 1_000;

/// Sends many requests, each of which produces a log line.
fn make_it_log(program: &Program) {
    let mut stream = TcpStream::connect(program.address).unwrap();
    let request = b"GET /api/v1/monitors HTTP/1.1\r\nhost: test\r\n\r\n";
    let mut answer = [0; 4_096];
    for _ in 0..REQUESTS {
        stream.write_all(request).unwrap();
        assert!(stream.read(&mut answer).unwrap() > 0);
    }
}

#[test]
fn released_directive_selects_lines_with_released_target() {
    let place = Place::new();
    let level = "log.level=warn,hyperverge_control_plane=info,hyperverge_control_plane::api=debug";
    let mut program = place.serve(&["--set", level]);
    assert_eq!(program.get("/api/v1/monitors").0, 401);
    assert_eq!(program.wait_for("answered")["target"], "hyperverge_control_plane::api::exchange");
    program.signal(Signal::TERM);
    assert_eq!(program.wait_for("stopped")["target"], "hyperverge_control_plane::app");
}

#[test]
fn a_reader_that_hangs_does_not_block_it() {
    let place = Place::new();
    let program = place.serve(&["--set", "log.level=debug"]);
    make_it_log(&program);
    assert_eq!(program.get("/ready").0, 200);
    program.signal(Signal::TERM);
    assert_eq!(program.end_unread(), Some(0));
}

#[test]
fn a_reader_that_is_gone_does_not_end_it() {
    let place = Place::new();
    let mut program = place.serve(&["--set", "log.level=debug"]);
    program.close_log();
    make_it_log(&program);
    assert_eq!(program.get("/ready").0, 200);
    program.signal(Signal::TERM);
    assert_eq!(program.end_unread(), Some(0));
}

#[test]
fn a_full_disk_ends_neither_its_start_nor_its_work() {
    let place = Place::new();
    let full = || File::options().write(true).open("/dev/full").unwrap();
    // The port can't be read from the log, so use a fixed port on a loopback address unique to this
    // process.
    let [_, a, b, c] = std::process::id().to_be_bytes();
    let listen = format!("server.listen={}:4987", Ipv4Addr::new(127, a, b, c));
    let mut serve = place.command(&["serve", "--set", &listen]);
    let mut child = serve.stderr(full()).spawn().unwrap();
    let healthy = || place.run(&["healthcheck", "--set", &listen], &[], "").code == Some(0);
    while !healthy() {
        assert_eq!(child.try_wait().unwrap(), None, "it ended");
    }
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(0));

    let mut wrong = place.command(&["serve", "--set", "log.level=loud"]);
    assert_eq!(wrong.stderr(full()).status().unwrap().code(), Some(1));
}
