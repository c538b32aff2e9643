//! Measures a process's CPU time against the number of requests that the target counted.

use crate::nginx::Nginx;
use crate::{clock, process};
use anyhow::Context;
use std::time::Duration;

/// The CPU time and traffic in one measurement window.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Window {
    pub(crate) seconds: f64,
    pub(crate) cpu_secs: f64,
    pub(crate) requests: u64,
    pub(crate) connections: u64,
    /// Number of ICMP echo requests received by this host's kernel.
    pub(crate) echo_requests: u64,
}

impl Window {
    /// Returns the number of requests per second that the target served.
    pub(crate) fn rate(&self) -> f64 {
        self.requests as f64 / self.seconds
    }

    /// Returns the CPU time per request, in microseconds.
    pub(crate) fn cpu_us_per_request(&self) -> f64 {
        self.cpu_secs * 1e6 / self.requests as f64
    }

    /// Returns the CPU time per connection, in microseconds.
    pub(crate) fn cpu_us_per_connection(&self) -> f64 {
        self.cpu_secs * 1e6 / self.connections as f64
    }

    /// Returns the CPU time per echo request, in microseconds.
    pub(crate) fn cpu_us_per_echo(&self) -> f64 {
        self.cpu_secs * 1e6 / self.echo_requests as f64
    }

    /// Returns the CPU usage as a percentage of one core.
    pub(crate) fn cpu_percent(&self) -> f64 {
        100.0 * self.cpu_secs / self.seconds
    }
}

/// Measures process `pid` for `duration`.
pub(crate) async fn sample_process(
    pid: u32,
    nginx: &Nginx,
    duration: Duration,
) -> anyhow::Result<Window> {
    let start_sample = (
        clock::monotonic(),
        process::cpu_secs(pid)?,
        nginx.read_counters().await?,
        echo_request_count()?,
    );
    tokio::time::sleep(duration).await;
    let end_sample = (
        clock::monotonic(),
        process::cpu_secs(pid)?,
        nginx.read_counters().await?,
        echo_request_count()?,
    );
    // Subtract the connection and request used to read nginx's counters.
    Ok(Window {
        seconds: (end_sample.0 - start_sample.0).as_secs_f64(),
        cpu_secs: end_sample.1 - start_sample.1,
        requests: (end_sample.2.requests - start_sample.2.requests).saturating_sub(1),
        connections: (end_sample.2.accepted_connections - start_sample.2.accepted_connections)
            .saturating_sub(1),
        echo_requests: end_sample.3 - start_sample.3,
    })
}

/// Returns the total number of ICMP echo requests that this host has received.
pub(crate) fn echo_request_count() -> anyhow::Result<u64> {
    let snmp = std::fs::read_to_string("/proc/net/snmp")?;
    let mut lines = snmp.lines().filter(|line| line.starts_with("Icmp:"));
    let (names, values) = lines.next().zip(lines.next()).context("a strange /proc/net/snmp")?;
    let column = names.split_whitespace().position(|name| name == "InEchos");
    column
        .and_then(|column| values.split_whitespace().nth(column)?.parse().ok())
        .context("no InEchos")
}
