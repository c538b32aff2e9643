//! Decides when a region runs a traceroute. Routers only reply to a few in quick succession, so
//! traceroutes are used sparingly.

use super::TraceOutcome;
use hyperverge_protocol::monitor::{DnsTransport, HttpVersion, Kind, MonitorSpec};

/// Failure reasons that mean a check couldn't connect.
pub const CONNECT_FAILURES: [&str; 5] =
    ["connect_error", "connect_refused", "connect_reset", "connect_unreachable", "timeout_connect"];

/// Maximum number of traceroutes per region and incident. A limit is needed because a host name may
/// resolve to a new address on every check.
const MAX_TRACES_PER_REGION: usize = 4;

/// A traceroute that was already requested from a region for an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExistingTrace<'a> {
    pub address: &'a str,
    pub outcome: TraceOutcome,
}

pub fn is_connect_failure(reason: Option<&str>) -> bool {
    reason.is_some_and(|reason| CONNECT_FAILURES.contains(&reason))
}

/// Returns `true` if the monitor connects over TCP, so that a traceroute takes the same route as
/// its checks.
pub fn uses_tcp(spec: &MonitorSpec) -> bool {
    match spec.kind {
        Kind::Icmp | Kind::Ntp | Kind::Udp | Kind::Domain | Kind::Heartbeat => false,
        Kind::Dns => !matches!(spec.dns.transport, DnsTransport::Udp | DnsTransport::Quic),
        _ => spec.http.version != HttpVersion::Http3,
    }
}

/// Returns `true` if a region should trace `address`, which its latest check used, given its
/// `existing` traceroutes.
///
/// | Region | Traceroutes |
/// |---|---|
/// | Can connect | One, for comparison |
/// | Can't connect | One per address, and a second if the first still connected |
pub fn needs_trace(existing: &[ExistingTrace<'_>], address: &str, is_failing: bool) -> bool {
    if !is_failing {
        return existing.is_empty();
    }
    let outcomes: Vec<_> = existing
        .iter()
        .filter(|trace| trace.address == address)
        .map(|trace| trace.outcome)
        .collect();
    existing.len() < MAX_TRACES_PER_REGION && matches!(outcomes[..], [] | [TraceOutcome::Connected])
}

/// Returns `true` if a recent traceroute from the same agent to the same address can be reused. If
/// its outcome disagrees with the latest check, reachability has changed since, so it is out of
/// date.
pub fn is_reusable(outcome: TraceOutcome, is_failing: bool) -> bool {
    match outcome {
        TraceOutcome::Pending | TraceOutcome::NotTraced => true,
        TraceOutcome::Connected => !is_failing,
        TraceOutcome::Refused | TraceOutcome::Unreachable | TraceOutcome::NoAnswer => is_failing,
    }
}
