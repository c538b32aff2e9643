//! Decides when a region runs a traceroute. Routers only reply to a few in quick succession, so
//! traceroutes are used sparingly.

use super::PathEnd;
use hyperverge_protocol::monitor::{DnsTransport, HttpVersion, Kind, MonitorSpec};

/// Failure reasons that mean a check couldn't connect.
pub const CONNECT_FAILURES: [&str; 5] =
    ["connect_error", "connect_refused", "connect_reset", "connect_unreachable", "timeout_connect"];

/// Maximum number of traceroutes per region and incident. A limit is needed because a host name may
/// resolve to a new address on every check.
const REGION_TRACES: usize = 4;

/// A traceroute that was already requested from a region for an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KnownTrace<'a> {
    pub address: &'a str,
    pub end: PathEnd,
}

pub fn is_connect_failure(reason: Option<&str>) -> bool {
    reason.is_some_and(|reason| CONNECT_FAILURES.contains(&reason))
}

/// Returns `true` if the monitor connects over TCP, so that a traceroute takes the same route as
/// its checks.
pub fn is_by_tcp(spec: &MonitorSpec) -> bool {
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
pub fn is_needed(known: &[KnownTrace<'_>], address: &str, is_failing: bool) -> bool {
    if !is_failing {
        return known.is_empty();
    }
    let ends: Vec<_> = known.iter().filter(|it| it.address == address).map(|it| it.end).collect();
    known.len() < REGION_TRACES && matches!(ends[..], [] | [PathEnd::Connected])
}

/// Returns `true` if a recent traceroute from the same agent to the same address can be reused. A
/// traceroute that contradicts the check must predate the change in reachability.
pub fn serves(end: PathEnd, is_failing: bool) -> bool {
    match end {
        PathEnd::Pending | PathEnd::NotTraced => true,
        PathEnd::Connected => !is_failing,
        PathEnd::Refused | PathEnd::Unreachable | PathEnd::NoAnswer => is_failing,
    }
}
