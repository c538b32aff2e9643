//! Tests that a failing or blocked stderr neither crashes nor blocks the agent.

use crate::link::agent::TestHost;
use crate::link::control_plane::MockControlPlane;
use crate::link::world::closed_port_monitor;
use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};
use rustix::process::{Pid, Signal, kill_process};
use std::io::{ErrorKind, PipeReader, PipeWriter, Write};
use std::process::Stdio;

/// Runs the agent binary with `log` as its stderr, and asserts that it reports results and exits
/// cleanly.
async fn assert_reports_and_exits(log: impl Into<Stdio>) {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    server.state().initial_frames =
        server.assignment_frames(&host.key(), 1, vec![closed_port_monitor(1)]);
    let mut process = host.spawn_with_stderr(log);
    server.wait_until("two results", |state| state.rows().len() >= 2).await;
    let pid = process.id().and_then(|pid| Pid::from_raw(pid.cast_signed())).expect("it runs");
    kill_process(pid, Signal::TERM).expect("signalled");
    assert_eq!(process.wait().await.expect("ended").code(), Some(0));
}

/// Returns a pipe whose buffer is full, so that writes block.
fn full_pipe() -> (PipeReader, PipeWriter) {
    let (reader, mut writer) = std::io::pipe().expect("a pipe");
    let flags = fcntl_getfl(&writer).expect("its flags");
    fcntl_setfl(&writer, flags | OFlags::NONBLOCK).expect("set");
    let write_error = loop {
        if let Err(error) = writer.write(&[b' '; 4_096]) {
            break error;
        }
    };
    assert_eq!(write_error.kind(), ErrorKind::WouldBlock);
    fcntl_setfl(&writer, flags).expect("set back");
    (reader, writer)
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn full_log_disk_does_not_crash_agent() {
    let dev_full = std::fs::File::options().write(true).open("/dev/full").expect("there");
    assert_reports_and_exits(dev_full).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn blocked_log_reader_does_not_block_agent() {
    let (_reader, log) = full_pipe();
    assert_reports_and_exits(log).await;
}
