//! The static host table (`hosts(5)`), whose entries replace DNS for both address families.

use super::failure::Failure;
use hyperverge_platform::text::decode_lossy;
use hyperverge_protocol::monitor::Family;
use hyperverge_protocol::outcome::Reason;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::Path;

/// IP addresses by host name, which is in lower case and has no trailing dot.
#[derive(Debug, Default)]
pub(super) struct HostsFile(HashMap<String, Vec<IpAddr>>);

impl HostsFile {
    /// Reads `file`, which is treated as empty if it is missing or unreadable.
    pub(super) fn load(file: &Path) -> Self {
        Self::parse(&std::fs::read(file).unwrap_or_default())
    }

    /// Skips invalid lines, so that a typo or a comment in Latin-1 doesn't hide other entries.
    fn parse(contents: &[u8]) -> Self {
        let mut entries: HashMap<String, Vec<IpAddr>> = HashMap::new();
        for line in decode_lossy(contents).lines() {
            let mut words = line.split('#').next().unwrap_or_default().split_whitespace();
            let Some(Ok(address)) = words.next().map(str::parse) else { continue };
            for name in words {
                let addresses = entries.entry(normalise(name)).or_default();
                if !addresses.contains(&address) {
                    addresses.push(address);
                }
            }
        }

        // Many files list `localhost` for only one family, but it always has both (RFC 6761).
        let localhost = entries.entry("localhost".to_owned()).or_default();
        for loopback in [IpAddr::from(Ipv6Addr::LOCALHOST), Ipv4Addr::LOCALHOST.into()] {
            if localhost.iter().all(|address| address.is_ipv4() != loopback.is_ipv4()) {
                localhost.push(loopback);
            }
        }
        Self(entries)
    }

    /// Returns the addresses of `name` in `family`, or `None` if the file doesn't list `name`.
    pub(super) fn resolve(
        &self,
        name: &str,
        family: Family,
    ) -> Option<Result<Vec<IpAddr>, Failure>> {
        let mut addresses = self.0.get(&normalise(name))?.clone();
        addresses.retain(|address| match family {
            Family::Any => true,
            Family::Ipv4 => address.is_ipv4(),
            Family::Ipv6 => address.is_ipv6(),
        });
        if addresses.is_empty() {
            let version = if family == Family::Ipv4 { "IPv4" } else { "IPv6" };
            let message = format!("{name} has no {version} address in the agent's hosts file");
            return Some(Err(Failure::target(Reason::DnsNoAddress, message)));
        }
        Some(Ok(addresses))
    }
}

fn normalise(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_settles_both_address_families() {
        let hosts = HostsFile::parse(
            b"\xef\xbb\xbf192.0.2.1\tShop.Test db_1 # b\xfcro old\r\n\
              typo shop.test\n192.0.2.1 shop.test\n2001:db8::1 six.test.\n127.0.0.1 localhost",
        );
        for (name, family, expected) in [
            ("SHOP.test.", Family::Any, Some(Ok("192.0.2.1"))),
            ("db_1", Family::Ipv4, Some(Ok("192.0.2.1"))),
            ("six.test", Family::Any, Some(Ok("2001:db8::1"))),
            ("localhost", Family::Ipv6, Some(Ok("::1"))),
            ("shop.test", Family::Ipv6, Some(Err(Reason::DnsNoAddress))),
            ("six.test", Family::Ipv4, Some(Err(Reason::DnsNoAddress))),
            ("old", Family::Any, None),
        ] {
            let parse = |text: &str| vec![text.parse::<IpAddr>().expect("an IP address")];
            let actual =
                hosts.resolve(name, family).map(|result| result.map_err(|failure| failure.reason));
            assert_eq!(actual, expected.map(|result| result.map(parse)), "{name} {family:?}");
        }
    }
}
