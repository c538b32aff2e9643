//! Orders a name's addresses for connection attempts.

use hyperverge_agent_core::family::{AddressPair, prefers_ipv4};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

/// Port used for route lookups. The value is arbitrary because nothing is sent.
const PORT: u16 = 9;

/// Interleaves IPv6 and IPv4 addresses, so that IPv4 is tried even if a name has many unreachable
/// IPv6 addresses. The host's source addresses determine which family comes first.
pub(super) fn in_order(addresses: &[IpAddr]) -> impl Iterator<Item = IpAddr> {
    let mut v6 = addresses.iter().copied().filter(IpAddr::is_ipv6);
    let mut v4 = addresses.iter().copied().filter(IpAddr::is_ipv4);
    let mut turn = match (v6.clone().next(), v4.clone().next()) {
        (Some(v6), Some(v4)) => prefers_ipv4(way(v6), way(v4)),
        _ => false,
    };
    std::iter::from_fn(move || {
        turn = !turn;
        if turn { v6.next().or_else(|| v4.next()) } else { v4.next().or_else(|| v6.next()) }
    })
}

/// Finds the source address for `destination` by connecting a UDP socket, which consults the
/// routing table without sending anything.
fn way(to: IpAddr) -> AddressPair {
    let any: IpAddr =
        if to.is_ipv6() { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() };
    let from = UdpSocket::bind(SocketAddr::new(any, 0)).and_then(|socket| {
        socket.connect(SocketAddr::new(to, PORT))?;
        socket.local_addr()
    });
    AddressPair { destination: to, source: from.ok().map(|address| address.ip()) }
}
