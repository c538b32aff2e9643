//! Decides when a region traces. Routers answer only a few traces in a row, so each is used well.

use super::PathEnd;
use hyperverge_protocol::monitor::{DnsTransport, HttpVersion, Kind, MonitorSpec};

/// The reasons of checks that could not connect.
pub const CONNECT_FAILURES: [&str; 5] =
    ["connect_error", "connect_refused", "connect_reset", "connect_unreachable", "timeout_connect"];

/// Traces of one region in one incident. A name may have another address at each check.
const REGION_TRACES: usize = 4;

/// A trace that a region has for an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KnownTrace<'a> {
    pub address: &'a str,
    pub end: PathEnd,
}

pub fn is_connect_failure(reason: Option<&str>) -> bool {
    reason.is_some_and(|reason| CONNECT_FAILURES.contains(&reason))
}

/// Whether the checks connect to the target by TCP, so that a trace goes the same way.
pub fn is_by_tcp(spec: &MonitorSpec) -> bool {
    match spec.kind {
        Kind::Icmp | Kind::Ntp | Kind::Udp | Kind::Domain | Kind::Heartbeat => false,
        Kind::Dns => !matches!(spec.dns.transport, DnsTransport::Udp | DnsTransport::Quic),
        _ => spec.http.version != HttpVersion::Http3,
    }
}

/// Whether a region with these traces needs one of `address`, which its newest check used.
///
/// | the region | traces |
/// |---|---|
/// | connects | once, for comparison |
/// | cannot connect | each address once, and again if the first trace still connected |
pub fn is_needed(known: &[KnownTrace<'_>], address: &str, is_failing: bool) -> bool {
    if !is_failing {
        return known.is_empty();
    }
    let ends: Vec<_> = known.iter().filter(|it| it.address == address).map(|it| it.end).collect();
    known.len() < REGION_TRACES && matches!(ends[..], [] | [PathEnd::Connected])
}

/// Whether a recent trace of the same agent and address can stand for a new one. It must not
/// contradict the check, or it was made before the change.
pub fn serves(end: PathEnd, is_failing: bool) -> bool {
    match end {
        PathEnd::Pending | PathEnd::NotTraced => true,
        PathEnd::Connected => !is_failing,
        PathEnd::Refused | PathEnd::Unreachable | PathEnd::NoAnswer => is_failing,
    }
}
