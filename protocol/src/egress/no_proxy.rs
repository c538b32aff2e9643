//! Proxy bypass lists in the style of `NO_PROXY`.

use super::Cidr;
use std::net::IpAddr;

/// Returns `true` if any entry matches the host, one of its parent domains or one of its IP
/// addresses. `*` matches every host.
pub fn matches_host(entries: &[String], host: &str, addresses: &[IpAddr]) -> bool {
    let ip_literal: Option<IpAddr> = host.trim_matches(['[', ']']).parse().ok();
    let host = format!(".{}", host.trim_end_matches('.').to_ascii_lowercase());
    entries.iter().any(|entry| match entry.parse::<Cidr>() {
        Ok(network) => {
            addresses.iter().chain(&ip_literal).any(|address| network.contains(*address))
        }
        Err(_) => entry.trim() == "*" || host.ends_with(&format!(".{}", normalise_domain(entry))),
    })
}

/// Returns `true` if `entry` is a valid domain, IP address or network.
pub fn is_entry(entry: &str) -> bool {
    let name = normalise_domain(entry);
    let is_name =
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
    is_name || entry.parse::<Cidr>().is_ok()
}

/// Normalises a domain entry, for example from `*.Example.com` to `example.com`.
fn normalise_domain(entry: &str) -> String {
    entry.trim().trim_start_matches('*').trim_matches('.').to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_proxy_entries_match_domains_and_networks() {
        let entries = [" .Example.com", "10.0.0.0/8", "::1"].map(str::to_owned);
        for host in ["example.com", "a.EXAMPLE.com.", "10.1.2.3", "[::1]"] {
            assert!(matches_host(&entries, host, &[]), "{host}");
        }
        for host in ["notexample.com", "11.0.0.1"] {
            assert!(!matches_host(&entries, host, &[]), "{host}");
            assert!(matches_host(&["*".to_owned()], host, &[]), "{host}");
        }
    }
}
