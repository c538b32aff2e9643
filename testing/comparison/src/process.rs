//! Starts child processes on a specific core, stops them and reads their resource usage.

use anyhow::Context;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::process::Stdio;
use std::time::Duration;
use tokio::process::{Child, Command};

/// The CPU core reserved for the process being measured.
pub(crate) const PROBER_CORE: &str = "0";
/// The CPU core for targets and all other processes.
pub(crate) const TARGET_CORE: &str = "1";

/// A child process that is killed on drop.
#[derive(Debug)]
pub(crate) struct ChildProcess {
    child: Child,
    pub(crate) pid: u32,
}

/// Returns a command that runs `program` pinned to `core`.
pub(crate) fn pinned_command(core: &str, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("taskset");
    command.args(["-c", core]).arg(program).stdin(Stdio::null()).kill_on_drop(true);
    command
}

impl ChildProcess {
    pub(crate) fn start(command: &mut Command) -> anyhow::Result<Self> {
        let child = command.spawn().with_context(|| format!("cannot start {command:?}"))?;
        let pid = child.id().context("a process without an id")?;
        Ok(Self { child, pid })
    }

    /// Sends `SIGTERM` and waits for the process to exit.
    pub(crate) async fn terminate(mut self) -> anyhow::Result<()> {
        if let Some(pid) = rustix::process::Pid::from_raw(i32::try_from(self.pid)?) {
            rustix::process::kill_process(pid, rustix::process::Signal::TERM)?;
        }
        let exit = tokio::time::timeout(Duration::from_secs(20), self.child.wait()).await;
        exit.context("a program does not end")??;
        Ok(())
    }

    /// Waits for the process to exit and returns its standard output.
    pub(crate) async fn output(self) -> anyhow::Result<String> {
        let output = self.child.wait_with_output().await?;
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

/// Returns the user and kernel CPU time of `pid` in seconds, including all threads and reaped
/// children.
pub(crate) fn cpu_secs(pid: u32) -> anyhow::Result<f64> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))
        .with_context(|| format!("process {pid} is gone"))?;
    let fields: Vec<&str> =
        stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    let cpu_fields = fields.get(11..15).context("a strange /proc/PID/stat")?;
    let ticks: f64 = cpu_fields.iter().filter_map(|text| text.parse::<f64>().ok()).sum();
    Ok(ticks / rustix::param::clock_ticks_per_second() as f64)
}

/// Returns the current and peak resident memory of `pid`, in MB.
pub(crate) fn memory_mb(pid: u32) -> anyhow::Result<(f64, f64)> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status"))?;
    let field_mb = |key: &str| {
        let line = status.lines().find(|line| line.starts_with(key))?;
        let kb: f64 = line.split_whitespace().nth(1)?.parse().ok()?;
        Some(kb / 1_024.0)
    };
    field_mb("VmRSS:").zip(field_mb("VmHWM:")).context("a strange /proc/PID/status")
}

/// Describes which kinds of ICMP socket `pid` has open.
pub(crate) fn ping_socket_kind(pid: u32) -> anyhow::Result<&'static str> {
    let mut socket_inodes = BTreeSet::new();
    for entry in std::fs::read_dir(format!("/proc/{pid}/fd"))? {
        // Skip descriptors that were closed since the directory was listed.
        let Ok(link) = std::fs::read_link(entry?.path()) else { continue };
        let link = link.to_string_lossy();
        let inode = link.strip_prefix("socket:[").and_then(|rest| rest.strip_suffix(']'));
        socket_inodes.extend(inode.map(str::to_owned));
    }

    let has_socket = |protocol: &str| -> anyhow::Result<bool> {
        let text = std::fs::read_to_string(format!("/proc/net/{protocol}"))?;
        let inode = |line: &str| line.split_whitespace().nth(9).map(str::to_owned);
        Ok(text.lines().skip(1).filter_map(inode).any(|inode| socket_inodes.contains(&inode)))
    };
    Ok(match (has_socket("icmp")?, has_socket("raw")?) {
        (true, false) => "a ping socket",
        (false, true) => "a raw socket",
        (false, false) => "no socket at all",
        (true, true) => "both kinds of sockets",
    })
}
