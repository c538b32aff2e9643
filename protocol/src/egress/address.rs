//! Classifies IP addresses as public, special-purpose or cloud metadata, including IPv4 addresses
//! embedded in IPv6 addresses.
//!
//! The ranges come from IANA's special-purpose registries (RFC 6890 and successors) and cloud
//! providers' documentation. Standard library functions such as `is_private` are not enough,
//! because they vary between compiler versions and miss dangerous addresses that are not reserved.

use super::cidr::Cidr;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// IPv4 ranges that are not global unicast.
const SPECIAL_V4: [Cidr; 15] = [
    Cidr::v4(0, 0, 0, 0, 8),       // reserved for "this network" source addresses
    Cidr::v4(10, 0, 0, 0, 8),      // private
    Cidr::v4(100, 64, 0, 0, 10),   // carrier-grade NAT
    Cidr::v4(127, 0, 0, 0, 8),     // loopback
    Cidr::v4(169, 254, 0, 0, 16),  // link-local
    Cidr::v4(172, 16, 0, 0, 12),   // private
    Cidr::v4(192, 0, 0, 0, 24),    // IETF protocol assignments
    Cidr::v4(192, 0, 2, 0, 24),    // documentation
    Cidr::v4(192, 88, 99, 0, 24),  // 6to4 relays, deprecated
    Cidr::v4(192, 168, 0, 0, 16),  // private
    Cidr::v4(198, 18, 0, 0, 15),   // benchmarking
    Cidr::v4(198, 51, 100, 0, 24), // documentation
    Cidr::v4(203, 0, 113, 0, 24),  // documentation
    Cidr::v4(224, 0, 0, 0, 4),     // multicast
    Cidr::v4(240, 0, 0, 0, 4),     // reserved, broadcast
];

/// The IPv6 global unicast range.
const GLOBAL_V6: Cidr = Cidr::v6([0x2000, 0, 0, 0, 0, 0, 0, 0], 3);

/// Non-public ranges within [`GLOBAL_V6`].
///
/// Loopback, link-local, site-local, unique local, multicast, discard and segment routing addresses
/// need no entry, because they are outside global unicast.
const SPECIAL_V6: [Cidr; 4] = [
    Cidr::v6([0x2001, 0, 0, 0, 0, 0, 0, 0], 23), // protocol assignments, Teredo, ORCHID
    Cidr::v6([0x2001, 0xdb8, 0, 0, 0, 0, 0, 0], 32), // documentation
    Cidr::v6([0x2002, 0, 0, 0, 0, 0, 0, 0], 16), // 6to4
    Cidr::v6([0x3fff, 0, 0, 0, 0, 0, 0, 0], 20), // documentation
];

/// Addresses of cloud metadata services, which serve instance credentials or configuration.
const METADATA_ADDRESSES: [IpAddr; 11] = [
    v4(169, 254, 169, 254),                      // most cloud providers
    v4(169, 254, 170, 2),                        // AWS ECS task credentials
    v4(169, 254, 170, 23),                       // AWS EKS pod identity
    v4(169, 254, 0, 23),                         // Tencent
    v4(168, 63, 129, 16),                        // Azure WireServer, which has a public address
    v4(192, 0, 0, 192),                          // Oracle
    v4(100, 100, 100, 200),                      // Alibaba
    v6([0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254]),   // AWS
    v6([0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x23]),    // AWS EKS pod identity
    v6([0xfd20, 0xce, 0, 0, 0, 0, 0, 0x254]),    // Google
    v6([0xfe80, 0, 0, 0, 0, 0, 0xa9fe, 0xa9fe]), // OpenStack
];

/// Names that resolve to a metadata service inside a cloud.
const METADATA_NAMES: [&str; 4] = [
    "metadata.google.internal",
    "metadata.goog",
    "metadata.tencentyun.com",
    "instance-data.ec2.internal",
];

const fn v4(a: u8, b: u8, c: u8, d: u8) -> IpAddr {
    IpAddr::V4(Ipv4Addr::new(a, b, c, d))
}

const fn v6(segments: [u16; 8]) -> IpAddr {
    let [a, b, c, d, e, f, g, h] = segments;
    IpAddr::V6(Ipv6Addr::new(a, b, c, d, e, f, g, h))
}

/// Returns `true` if `address`, or an IPv4 address embedded in it, belongs to a metadata service.
pub(super) fn is_metadata(address: IpAddr) -> bool {
    let is_listed = |ip: IpAddr| METADATA_ADDRESSES.contains(&ip);
    match address {
        IpAddr::V4(_) => is_listed(address),
        IpAddr::V6(ipv6) => {
            is_listed(address)
                || embedded_ipv4_addresses(ipv6).any(|ipv4| is_listed(IpAddr::V4(ipv4)))
        }
    }
}

/// Returns `true` if `name`, which must be lower case, belongs to a metadata service.
pub(super) fn is_metadata_name(name: &str) -> bool {
    let name = name.strip_suffix('.').unwrap_or(name);
    METADATA_NAMES.contains(&name)
}

/// Returns `true` if `address` and any IPv4 addresses embedded in it are public.
pub(super) fn is_public(address: IpAddr) -> bool {
    let ipv6 = match address {
        IpAddr::V4(ipv4) => return is_public_v4(ipv4),
        IpAddr::V6(ipv6) => ipv6,
    };

    // IPv4-mapped and NAT64 (DNS64) addresses are routed to the IPv4 internet, so they can be
    // public too.
    let routes_to_v4 = ipv6.to_ipv4_mapped().is_some() || NAT64.contains(address);
    let is_global_unicast =
        GLOBAL_V6.contains(address) && !SPECIAL_V6.iter().any(|network| network.contains(address));
    (routes_to_v4 || is_global_unicast) && embedded_ipv4_addresses(ipv6).all(is_public_v4)
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    !SPECIAL_V4.iter().any(|network| network.contains(IpAddr::V4(address)))
}

const NAT64: Cidr = Cidr::v6([0x64, 0xff9b, 0, 0, 0, 0, 0, 0], 96);
const NAT64_LOCAL: Cidr = Cidr::v6([0x64, 0xff9b, 1, 0, 0, 0, 0, 0], 48);
const SIX_TO_FOUR: Cidr = Cidr::v6([0x2002, 0, 0, 0, 0, 0, 0, 0], 16);
const TEREDO: Cidr = Cidr::v6([0x2001, 0, 0, 0, 0, 0, 0, 0], 32);
const IPV4_COMPATIBLE: Cidr = Cidr::v6([0; 8], 96);

/// Returns the embedded IPv4 addresses that a packet sent to `ipv6` may reach.
fn embedded_ipv4_addresses(ipv6: Ipv6Addr) -> impl Iterator<Item = Ipv4Addr> {
    let bits = ipv6.to_bits();
    let ipv4_at = |shift: u32| Ipv4Addr::from_bits(low32(bits >> shift));
    let is_in_network = |network: Cidr| network.contains(IpAddr::V6(ipv6));
    let is_isatap = matches!((bits >> 32) as u32, 0x0000_5efe | 0x0200_5efe);
    let embeds_in_low_bits = ipv6.to_ipv4_mapped().is_some()
        || is_in_network(IPV4_COMPATIBLE)
        || is_in_network(NAT64)
        || is_isatap;
    let is_local_nat64 = is_in_network(NAT64_LOCAL);

    // RFC 6052 splits the IPv4 address around a zero octet. The position depends on the operator's
    // prefix length, so check every possible position.
    let split_ipv4_at = |head_shift: u32, head_bits: u32, tail_shift: u32| {
        let head = low32(bits >> head_shift) & low32((1u128 << head_bits) - 1);
        let tail = low32(bits >> tail_shift) & low32((1u128 << (32 - head_bits)) - 1);
        Ipv4Addr::from_bits((head << (32 - head_bits)) | tail)
    };

    [
        (embeds_in_low_bits || is_local_nat64).then(|| ipv4_at(0)),
        is_local_nat64.then(|| split_ipv4_at(64, 16, 40)),
        is_local_nat64.then(|| split_ipv4_at(64, 8, 32)),
        is_local_nat64.then(|| ipv4_at(24)),
        is_in_network(SIX_TO_FOUR).then(|| ipv4_at(80)),
        is_in_network(TEREDO).then(|| ipv4_at(64)),
        is_in_network(TEREDO).then(|| Ipv4Addr::from_bits(!low32(bits))),
    ]
    .into_iter()
    .flatten()
}

/// Returns the lowest 32 bits.
const fn low32(bits: u128) -> u32 {
    (bits & 0xffff_ffff) as u32
}
