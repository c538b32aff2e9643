//! Determines whether targets share a site or network, independently of the production code.

use crate::world::topology::{MonitorIndex, Topology};
use std::collections::BTreeSet;

/// Number of unrelated failing targets needed to distinguish an agent fault from target faults.
pub(super) const MIN_UNRELATED_TARGETS: usize = 3;

/// Counts the targets that share neither a site nor a network.
pub(super) fn count_unrelated(topology: &Topology, monitors: &[MonitorIndex]) -> usize {
    let target = |monitor: &MonitorIndex| &topology.monitors[*monitor].monitor;
    let sites: BTreeSet<String> = monitors.iter().map(|index| site(&target(index).host)).collect();
    let networks: BTreeSet<&str> =
        monitors.iter().map(|index| network(&target(index).address)).collect();
    sites.len().min(networks.len())
}

/// Returns the last two labels of a host name. An IP address is returned unchanged.
fn site(host: &str) -> String {
    if host.parse::<std::net::IpAddr>().is_ok() {
        return host.to_owned();
    }
    let labels: Vec<&str> = host.split('.').collect();
    labels[labels.len().saturating_sub(2)..].join(".")
}

/// Returns the first three octets of an IPv4 address.
fn network(address: &str) -> &str {
    address.rfind('.').map_or(address, |end| &address[..end])
}
