//! Chooses between IPv6 and IPv4 (RFC 6724, section 6).
//!
//! A host can have an IPv6 route without IPv6 internet access, for example a container with only a
//! private IPv6 address. Always preferring IPv6 would make healthy targets look unreachable from
//! such a host.

use std::net::{IpAddr, Ipv6Addr};

/// A destination and the source address that this host would use for it. `source` is `None` if
/// there is no route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AddressPair {
    pub destination: IpAddr,
    pub source: Option<IpAddr>,
}

/// The default policy table (RFC 6724, section 2.1), as
/// `(prefix, prefix length, precedence, label)`.
const POLICIES: [(Ipv6Addr, u32, u8, u8); 9] = [
    (Ipv6Addr::LOCALHOST, 128, 50, 0),
    (Ipv6Addr::new(0, 0, 0, 0, 0, 0xffff, 0, 0), 96, 35, 4),
    (Ipv6Addr::UNSPECIFIED, 96, 1, 3),
    (Ipv6Addr::new(0x2001, 0, 0, 0, 0, 0, 0, 0), 32, 5, 5),
    (Ipv6Addr::new(0x2002, 0, 0, 0, 0, 0, 0, 0), 16, 30, 2),
    (Ipv6Addr::new(0x3ffe, 0, 0, 0, 0, 0, 0, 0), 16, 1, 12),
    (Ipv6Addr::new(0xfec0, 0, 0, 0, 0, 0, 0, 0), 10, 1, 11),
    (Ipv6Addr::new(0xfc00, 0, 0, 0, 0, 0, 0, 0), 7, 3, 13),
    (Ipv6Addr::UNSPECIFIED, 0, 40, 1),
];

/// Converts an address to the IPv6 form used in the policy table.
fn to_ipv6(address: IpAddr) -> Ipv6Addr {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    }
}

fn precedence_and_label(address: IpAddr) -> (u8, u8) {
    let bits = to_ipv6(address).to_bits();
    let matches_prefix = |(prefix, length, ..): &&(Ipv6Addr, u32, u8, u8)| {
        (bits ^ prefix.to_bits()).checked_shr(128 - length).unwrap_or(0) == 0
    };
    POLICIES.iter().find(matches_prefix).map_or((40, 1), |policy| (policy.2, policy.3))
}

/// Returns `true` if the address has link-local scope (RFC 6724, section 3.1).
fn has_link_local_scope(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => address.is_loopback() || address.is_link_local(),
        IpAddr::V6(address) => address.is_loopback() || address.is_unicast_link_local(),
    }
}

/// Returns `true` if a host's IPv4 address should be tried before its IPv6 address.
pub fn prefers_ipv4(v6: AddressPair, v4: AddressPair) -> bool {
    // Apply rules 1, 2, 5 and 6 of RFC 6724, section 6. The higher rank wins.
    let rank = |pair: AddressPair| {
        let (precedence, label) = precedence_and_label(pair.destination);
        let source = pair.source;
        (
            source.is_some(),
            source.is_some_and(|source| {
                has_link_local_scope(source) == has_link_local_scope(pair.destination)
            }),
            source.is_some_and(|source| precedence_and_label(source).1 == label),
            precedence,
        )
    };
    rank(v4) > rank(v6)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ipv6_is_preferred_only_with_usable_source_address() {
        let pair = |to: &str, from: &str| AddressPair {
            destination: to.parse().expect("an address"),
            source: from.parse().ok(),
        };
        let public_ipv4 = pair("93.184.215.14", "192.168.1.7");
        for (v6, v4, expects_ipv4) in [
            (pair("2606:2800::1", "2a02:8070::7"), public_ipv4, false),
            // Containers and home networks often have only a private IPv6 address.
            (pair("2606:2800::1", "fd00::7"), public_ipv4, true),
            (pair("2606:2800::1", "none"), public_ipv4, true),
            (pair("2606:2800::1", "fe80::7"), public_ipv4, true),
            (pair("2606:2800::1", "2a02:8070::7"), pair("93.184.215.14", "none"), false),
            // Both destinations are on the private network.
            (pair("fd00::1", "fd00::7"), pair("10.0.0.1", "10.0.0.7"), true),
            (pair("::1", "::1"), pair("127.0.0.1", "127.0.0.1"), false),
            // Teredo and 6to4 are the last resort.
            (pair("2001::1", "2001::7"), public_ipv4, true),
        ] {
            assert_eq!(prefers_ipv4(v6, v4), expects_ipv4, "{v6:?} {v4:?}");
        }
    }
}
