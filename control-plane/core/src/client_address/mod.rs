//! Determines the client IP address of a request that may have passed through reverse proxies.
//!
//! | Request | Client address |
//! |---|---|
//! | The peer is not a trusted proxy | The peer (headers are ignored) |
//! | The peer is a trusted proxy | The rightmost untrusted address |
//! | Every hop is a trusted proxy | The leftmost address |
//! | No header, or the client is obfuscated or malformed | The peer |
//! | `Forwarded` and `X-Forwarded-For` disagree | The peer |
//!
//! The last rule prevents spoofing: most proxies set one of the headers and pass the other through
//! from the client unchanged.

mod arrival;
mod header;
mod network;

pub use arrival::{Arrival, PlainHttpPolicy, is_loopback_url};
pub use header::forwarded_hosts;
pub use network::Network;

use hyperverge_protocol::egress::Cidr;
use std::net::IpAddr;

/// An address reported by a proxy, or `None` if it is obfuscated or malformed.
type Hop = Option<IpAddr>;

/// The values of a request's forwarding headers, with one entry per header line in the order
/// received.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProxyHeaders {
    /// Values of the `Forwarded` header (RFC 7239).
    pub forwarded: Vec<String>,
    pub x_forwarded_for: Vec<String>,
}

/// Returns the original client's address for a request received from `peer`, the connection's
/// remote address.
pub fn client_address(peer: IpAddr, headers: &ProxyHeaders, trusted_proxies: &[Cidr]) -> IpAddr {
    let peer = peer.to_canonical();
    let is_trusted =
        |address: IpAddr| trusted_proxies.iter().any(|network| network.contains(address));
    if !is_trusted(peer) {
        return peer;
    }

    let chains = [
        header::parse_forwarded(&headers.forwarded),
        header::parse_x_forwarded_for(&headers.x_forwarded_for),
    ];
    let mut clients =
        chains.iter().filter(|hops| !hops.is_empty()).map(|hops| find_client(hops, is_trusted));
    let first_client = clients.next().flatten();
    match first_client {
        Some(client) if clients.all(|other| other == first_client) => client,
        _ => peer,
    }
}

fn find_client(hops: &[Hop], is_trusted: impl Fn(IpAddr) -> bool) -> Option<IpAddr> {
    let mut farthest_proxy = None;
    for hop in hops.iter().rev() {
        let address = (*hop)?;
        if !is_trusted(address) {
            return Some(address);
        }
        farthest_proxy = Some(address);
    }
    farthest_proxy
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROXY: &str = "10.0.0.1";

    fn lines(lines: &[&str]) -> Vec<String> {
        lines.iter().map(|line| (*line).to_owned()).collect()
    }

    /// Resolves the client address for a request from `peer`, trusting 10.0.0.0/8 and fd00::/8.
    fn resolve_client(peer: &str, forwarded: &[&str], x_forwarded_for: &[&str]) -> String {
        let headers =
            ProxyHeaders { forwarded: lines(forwarded), x_forwarded_for: lines(x_forwarded_for) };
        let trusted_proxies =
            ["10.0.0.0/8", "FD00::/8"].map(|text| text.parse().expect("a network"));
        client_address(peer.parse().expect("an address"), &headers, &trusted_proxies).to_string()
    }

    #[test]
    fn uses_rightmost_untrusted_address() {
        for (line, client) in [
            ("192.0.2.1", "192.0.2.1"),
            ("203.0.113.9, 192.0.2.1", "192.0.2.1"),
            ("203.0.113.9, 192.0.2.1, 10.0.0.2,10.0.0.3", "192.0.2.1"),
            ("nonsense, 192.0.2.1", "192.0.2.1"),
            ("10.0.0.3, 10.0.0.2", "10.0.0.3"),
            ("2001:db8::1, fd00::2", "2001:db8::1"),
        ] {
            assert_eq!(resolve_client(PROXY, &[], &[line]), client, "{line}");
        }
        assert_eq!(
            resolve_client(PROXY, &[], &["203.0.113.9", "192.0.2.1, 10.0.0.2"]),
            "192.0.2.1"
        );
        assert_eq!(resolve_client(PROXY, &["for=203.0.113.9", "for=192.0.2.1"], &[]), "192.0.2.1");
        assert_eq!(resolve_client("::ffff:10.0.0.1", &[], &["::ffff:192.0.2.1"]), "192.0.2.1");
    }

    #[test]
    fn missing_or_malformed_header_falls_back_to_peer() {
        assert_eq!(resolve_client(PROXY, &[], &[]), PROXY);
        for line in ["", ",", "unknown", "192.0.2.1, unknown", "192.0.2.1, _x, 10.0.0.2"] {
            assert_eq!(resolve_client(PROXY, &[], &[line]), PROXY, "{line}");
        }
        for line in ["for=unknown", "for=192.0.2.1, for=_hidden", "for=192.0.2.1, proto=https"] {
            assert_eq!(resolve_client(PROXY, &[line], &[]), PROXY, "{line}");
        }
    }

    #[test]
    fn ignores_headers_from_untrusted_peer() {
        let peer = "198.51.100.7";
        assert_eq!(resolve_client(peer, &["for=192.0.2.1"], &["192.0.2.1"]), peer);
        assert_eq!(resolve_client(peer, &[], &["10.0.0.1"]), peer);
    }

    #[test]
    fn conflicting_headers_fall_back_to_peer() {
        assert_eq!(resolve_client(PROXY, &["for=203.0.113.9"], &["192.0.2.1"]), PROXY);
        assert_eq!(resolve_client(PROXY, &["for=unknown"], &["192.0.2.1"]), PROXY);
        assert_eq!(
            resolve_client(PROXY, &["for=192.0.2.1"], &["192.0.2.1, 10.0.0.2"]),
            "192.0.2.1"
        );
    }
}
