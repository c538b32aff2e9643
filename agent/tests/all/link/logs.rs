//! Tests that a failing or blocked stderr neither crashes nor blocks the agent.

use crate::link::agent::Host;
use crate::link::plane::Plane;
use crate::link::world::refused;
use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};
use rustix::process::{Pid, Signal, kill_process};
use std::io::{ErrorKind, PipeReader, PipeWriter, Write};
use std::process::Stdio;

/// Runs the agent binary with `log` as its stderr, and asserts that it reports results and exits
/// cleanly.
async fn reports_and_stops(log: impl Into<Stdio>) {
    let plane = Plane::start();
    let host = Host::enrolled(&plane).await;
    plane.state().greeting = plane.set(&host.key(), 1, vec![refused(1)]);
    let mut process = host.spawn_with(log);
    plane.until("two results", |state| state.rows().len() >= 2).await;
    let id = process.id().and_then(|id| Pid::from_raw(id.cast_signed())).expect("it runs");
    kill_process(id, Signal::TERM).expect("signalled");
    assert_eq!(process.wait().await.expect("ended").code(), Some(0));
}

/// Returns a pipe whose buffer is full, so that writes block.
fn full_pipe() -> (PipeReader, PipeWriter) {
    let (reader, mut writer) = std::io::pipe().expect("a pipe");
    let flags = fcntl_getfl(&writer).expect("its flags");
    fcntl_setfl(&writer, flags | OFlags::NONBLOCK).expect("set");
    let full = loop {
        if let Err(error) = writer.write(&[b' '; 4_096]) {
            break error;
        }
    };
    assert_eq!(full.kind(), ErrorKind::WouldBlock);
    fcntl_setfl(&writer, flags).expect("set back");
    (reader, writer)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_disk_does_not_end_it() {
    let full = std::fs::File::options().write(true).open("/dev/full").expect("there");
    reports_and_stops(full).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_that_hangs_does_not_block_it() {
    let (_unread, log) = full_pipe();
    reports_and_stops(log).await;
}
