//! The state reported by `/ready` and `/status`.

use hyperverge_agent_core::routes::Route;
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Time in milliseconds after which unacknowledged results are reported as a problem.
const ACK_OVERDUE_MS: i64 = 60_000;

/// The agent's shared status. Each component updates its own fields.
#[derive(Debug, Default)]
pub struct Status {
    /// Version of the current assignment set, or 0 if there is none.
    pub assignments_version: AtomicU64,
    /// When the assignment set expires, in milliseconds on the boot clock.
    pub assignments_expiry_boot_ms: AtomicI64,
    /// Number of monitors in the assignment set.
    pub monitor_count: AtomicU64,
    /// Whether the last attempt to write to the spool dropped any results.
    pub spool_failing: AtomicBool,
    pub probes_in_flight: AtomicU32,
    link: Mutex<LinkState>,
}

/// The state of the connection to the control plane. Times use the boot clock.
#[derive(Debug, Clone, Default)]
pub struct LinkState {
    pub agent: String,
    pub region: String,
    /// The route and start time of the current session, if connected.
    pub session: Option<(Route, i64)>,
    /// The error that ended the last connection attempt or session.
    pub last_error: Option<String>,
    /// Whether `last_error` means that the control plane rejected this agent.
    pub is_rejected: bool,
    pub last_ack_ms: Option<i64>,
    pub waiting_batches: usize,
}

impl LinkState {
    /// Records that a session has been established.
    pub fn mark_connected(&mut self, route: Route, region: String, boot_ms: i64) {
        self.session = Some((route, boot_ms));
        self.region = region;
        self.last_error = None;
        self.is_rejected = false;
    }
}

/// The response body of `/status`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StatusReport {
    pub agent: String,
    pub region: String,
    pub version: String,
    /// `quic` or `websocket`, or `None` if not connected.
    pub transport: Option<String>,
    pub address: Option<String>,
    pub monitors: u64,
    /// Number of result batches that the control plane hasn't acknowledged.
    pub waiting_batches: usize,
    pub acknowledged_seconds_ago: Option<i64>,
    /// Human-readable descriptions of current problems. Empty if the agent is healthy.
    pub problems: Vec<String>,
}

impl Status {
    pub fn link(&self) -> MutexGuard<'_, LinkState> {
        self.link.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a description of each problem that prevents the agent from running checks.
    pub fn readiness_problems(&self, boot_ms: i64) -> Vec<&'static str> {
        let link = self.link();
        let mut reasons = Vec::new();
        if link.is_rejected {
            reasons.push("the control plane rejected this agent");
        }
        if self.assignments_version.load(Relaxed) == 0 {
            reasons.push("waiting for monitor assignments from the control plane");
        } else if boot_ms >= self.assignments_expiry_boot_ms.load(Relaxed) {
            reasons.push("the monitor assignments have expired");
        }
        if self.spool_failing.load(Relaxed) && link.session.is_none() {
            reasons.push("not connected to the control plane, and cannot buffer results on disk");
        }
        reasons
    }

    /// Builds a user-facing report, including any problems that prevent results from being
    /// delivered.
    pub fn report(&self, boot_ms: i64) -> StatusReport {
        let link = self.link().clone();
        let mut problems = Vec::new();
        match &link.session {
            None => {
                problems.push(link.last_error.clone().unwrap_or_else(|| "connecting".to_owned()))
            }
            Some((_, connected_at_ms)) => {
                let last_progress_ms = link.last_ack_ms.unwrap_or_default().max(*connected_at_ms);
                if link.waiting_batches > 0 && boot_ms - last_progress_ms > ACK_OVERDUE_MS {
                    problems.push(
                        "the control plane is not acknowledging results; check its logs".to_owned(),
                    );
                }
            }
        }
        if self.spool_failing.load(Relaxed) {
            problems.push(
                "results are being dropped; check the free disk space in state_dir".to_owned(),
            );
        }
        if problems.is_empty() {
            problems.extend(self.readiness_problems(boot_ms).into_iter().map(str::to_owned));
        }

        let route = link.session.as_ref().map(|(route, _)| route);
        let transport = |route: &Route| if route.is_websocket() { "websocket" } else { "quic" };
        StatusReport {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            transport: route.map(|route| transport(route).to_owned()),
            address: route.map(|route| route.address().to_owned()),
            monitors: self.monitor_count.load(Relaxed),
            waiting_batches: link.waiting_batches,
            acknowledged_seconds_ago: link.last_ack_ms.map(|ack_ms| (boot_ms - ack_ms) / 1_000),
            problems,
            agent: link.agent,
            region: link.region,
        }
    }
}

impl std::fmt::Display for StatusReport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        writeln!(f, "agent     {}\nregion    {}", self.agent, self.region)?;
        writeln!(f, "version   {}", self.version)?;
        match self.transport.as_ref().zip(self.address.as_ref()) {
            Some((transport, address)) => writeln!(f, "link      {transport} to {address}")?,
            None => writeln!(f, "link      not connected")?,
        }
        writeln!(f, "monitors  {}", self.monitors)?;
        let noun = if self.waiting_batches == 1 { "batch" } else { "batches" };
        write!(f, "results   {} {noun} pending", self.waiting_batches)?;
        if let Some(seconds) = self.acknowledged_seconds_ago {
            write!(f, "; last delivered {seconds}s ago")?;
        }
        self.problems.iter().try_for_each(|problem| write!(f, "\nPROBLEM   {problem}"))
    }
}
