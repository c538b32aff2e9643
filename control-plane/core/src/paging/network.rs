//! Maps IP addresses to network prefixes, to identify targets at the same hosting site.

use std::net::IpAddr;

/// Returns the /24 prefix of an IPv4 address, or the /48 prefix of an IPv6 address (the usual
/// assignment to one site, see RFC 6177).
pub fn network_prefix(address: &str) -> Option<String> {
    match address.parse().ok()? {
        IpAddr::V4(address) => {
            let [a, b, c, _] = address.octets();
            Some(format!("{a}.{b}.{c}.0/24"))
        }
        IpAddr::V6(address) => match address.to_ipv4_mapped() {
            Some(mapped) => network_prefix(&mapped.to_string()),
            None => {
                let [a, b, c, ..] = address.segments();
                let network = std::net::Ipv6Addr::new(a, b, c, 0, 0, 0, 0, 0);
                Some(format!("{network}/48"))
            }
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_addresses_share_network_prefix() {
        assert_eq!(network_prefix("192.0.2.7").as_deref(), Some("192.0.2.0/24"));
        assert_eq!(network_prefix("::ffff:192.0.2.7"), network_prefix("192.0.2.8"));
        assert_eq!(network_prefix("2001:db8:1:2::3").as_deref(), Some("2001:db8:1::/48"));
        assert_eq!(network_prefix("edge.example.com"), None);
    }
}
