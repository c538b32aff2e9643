//! The rules of `[egress]` besides addresses: ports, the rate for each target, and the host's proxy.

use super::ProbeContext;
use super::failure::Failure;
use crate::clock;
use hyperverge_protocol::egress::Proxy;
use hyperverge_protocol::outcome::Reason;
use std::ops::RangeInclusive;
use std::sync::PoisonError;

/// The default allows everything, without a proxy.
#[derive(Debug, Default)]
pub struct HostRules {
    /// Empty: all.
    pub ports: Vec<RangeInclusive<u16>>,
    /// 0: any number.
    pub checks_per_minute: u32,
    pub proxy: Option<Proxy>,
    pub no_proxy: Vec<String>,
    pub forbids_traces: bool,
}

impl ProbeContext {
    /// Refuses a port that this host does not allow.
    pub(super) fn judge_port(&self, port: u16) -> Result<(), Failure> {
        let ports = &self.0.rules.ports;
        if ports.is_empty() || ports.iter().any(|range| range.contains(&port)) {
            return Ok(());
        }
        let message = format!("this agent's host does not allow port {port} ([egress] ports)");
        Err(Failure::policy(Reason::PolicyPort, message))
    }

    /// Counts a check of `host`, and refuses it above this host's rate.
    pub(super) fn judge_rate(&self, host: &str) -> Result<(), Failure> {
        let mut rate = self.0.rate.lock().unwrap_or_else(PoisonError::into_inner);
        if rate.admit(host, clock::boot_us()) {
            return Ok(());
        }
        let message = format!(
            "this agent's host allows {} checks of {host} in a minute ([egress] \
             max_checks_per_minute)",
            self.0.rules.checks_per_minute
        );
        Err(Failure::policy(Reason::PolicyRate, message))
    }
}
