//! Tests that a broken or blocked standard error can't crash or stall the process.

use crate::support::program::{ServerProcess, TestInstallation};
use rustix::process::{Pid, Signal, kill_process};
use std::fs::File;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream};

/// Enough requests for their log lines to overflow a 64 KiB pipe buffer.
const REQUEST_COUNT: usize = 1_000;

/// Sends many requests, each of which produces a log line.
fn flood_log(server: &ServerProcess) {
    let mut stream = TcpStream::connect(server.address).unwrap();
    let request = b"GET /api/v1/monitors HTTP/1.1\r\nhost: test\r\n\r\n";
    let mut response = [0; 4_096];
    for _ in 0..REQUEST_COUNT {
        stream.write_all(request).unwrap();
        assert!(stream.read(&mut response).unwrap() > 0);
    }
}

#[test]
fn stalled_log_reader_does_not_block_server() {
    let installation = TestInstallation::new();
    let server = installation.serve(&["--set", "log.level=debug"]);
    flood_log(&server);
    assert_eq!(server.get("/ready").0, 200);
    server.signal(Signal::TERM);
    assert_eq!(server.wait_without_reading_log(), Some(0));
}

#[test]
fn closed_log_pipe_does_not_crash_server() {
    let installation = TestInstallation::new();
    let mut server = installation.serve(&["--set", "log.level=debug"]);
    server.close_log();
    flood_log(&server);
    assert_eq!(server.get("/ready").0, 200);
    server.signal(Signal::TERM);
    assert_eq!(server.wait_without_reading_log(), Some(0));
}

#[cfg(target_os = "linux")]
#[test]
fn server_runs_when_log_disk_is_full() {
    let installation = TestInstallation::new();
    let dev_full = || File::options().write(true).open("/dev/full").unwrap();
    // The port can't be read from the log, so use a fixed port on a loopback address unique to this
    // process.
    let [_, a, b, c] = std::process::id().to_be_bytes();
    let listen_setting = format!("server.listen={}:4987", Ipv4Addr::new(127, a, b, c));
    let mut serve = installation.command(&["serve", "--set", &listen_setting]);
    let mut child = serve.stderr(dev_full()).spawn().unwrap();
    let is_healthy =
        || installation.run(&["healthcheck", "--set", &listen_setting], &[], "").code == Some(0);
    while !is_healthy() {
        assert_eq!(child.try_wait().unwrap(), None, "it ended");
    }
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(0));

    let mut invalid_command = installation.command(&["serve", "--set", "log.level=loud"]);
    assert_eq!(invalid_command.stderr(dev_full()).status().unwrap().code(), Some(1));
}
