//! Orders a name's addresses for connection attempts.

use hyperverge_agent_core::family::{AddressPair, prefers_ipv4};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

/// Port used for route lookups. The value is arbitrary because nothing is sent.
const ROUTE_LOOKUP_PORT: u16 = 9;

/// Interleaves IPv6 and IPv4 addresses, so that IPv4 is tried even if a name has many unreachable
/// IPv6 addresses. The host's source addresses determine which family comes first.
pub(super) fn interleave_families(addresses: &[IpAddr]) -> impl Iterator<Item = IpAddr> {
    let mut v6 = addresses.iter().copied().filter(IpAddr::is_ipv6);
    let mut v4 = addresses.iter().copied().filter(IpAddr::is_ipv4);
    let mut use_v6 = match (v6.clone().next(), v4.clone().next()) {
        (Some(v6), Some(v4)) => prefers_ipv4(lookup_route(v6), lookup_route(v4)),
        _ => false,
    };
    std::iter::from_fn(move || {
        use_v6 = !use_v6;
        if use_v6 { v6.next().or_else(|| v4.next()) } else { v4.next().or_else(|| v6.next()) }
    })
}

/// Finds the source address for `destination` by connecting a UDP socket, which consults the
/// routing table without sending anything.
fn lookup_route(destination: IpAddr) -> AddressPair {
    let unspecified: IpAddr = if destination.is_ipv6() {
        Ipv6Addr::UNSPECIFIED.into()
    } else {
        Ipv4Addr::UNSPECIFIED.into()
    };
    let source = UdpSocket::bind(SocketAddr::new(unspecified, 0)).and_then(|socket| {
        socket.connect(SocketAddr::new(destination, ROUTE_LOOKUP_PORT))?;
        socket.local_addr()
    });
    AddressPair { destination, source: source.ok().map(|address| address.ip()) }
}
