//! `[egress]`: where the control plane's own requests may go, and by which way.

use super::Secret;
use super::check::Checker;
use hyperverge_protocol::egress::{Cidr, Proxy, ProxyScheme, parse_proxy};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// `[egress]`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EgressSettings {
    /// Private networks that channels may reach, as CIDRs.
    pub allow: Vec<String>,
    /// The same for webhooks of status page subscribers, which anybody can enter.
    pub subscribers: Vec<String>,
    /// The proxy for all HTTP requests. Empty: none. Mail does not use it.
    pub proxy: Secret,
    /// Domains, addresses and networks that are reached without the proxy.
    pub no_proxy: Vec<String>,
}

impl EgressSettings {
    /// The proxy, or the rule that its URL breaks.
    pub(crate) fn parsed_proxy(&self) -> Result<Option<Proxy>, &'static str> {
        const RULE: &str = "must be http:// or https:// with a host and a port, such as \
                            http://user:password@proxy.example.com:3128";
        let url = self.proxy.expose().trim();
        if url.is_empty() {
            return Ok(None);
        }
        let proxy = parse_proxy(url).ok().filter(|proxy| proxy.scheme != ProxyScheme::Socks5);
        proxy.map(Some).ok_or(RULE)
    }

    /// Whether `no_proxy` lists the host, a domain above it, or one of its addresses.
    pub(crate) fn is_direct(&self, host: &str, addresses: &[IpAddr]) -> bool {
        let host = format!(".{}", host.trim_end_matches('.').to_ascii_lowercase());
        self.no_proxy.iter().any(|entry| match entry.parse::<Cidr>() {
            Ok(network) => addresses.iter().any(|address| network.contains(*address)),
            Err(_) => host.ends_with(&format!(".{}", domain(entry))),
        })
    }

    pub(super) fn check(&self, checker: &mut Checker<'_>) {
        checker.networks(&self.allow, "egress.allow");
        checker.networks(&self.subscribers, "egress.subscribers");
        checker.judge(self.parsed_proxy(), "egress.proxy");
        for entry in &self.no_proxy {
            let name = domain(entry);
            let is_name = !name.is_empty()
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
            let rule = format!("entry {entry:?} must be a domain, an address or a network");
            checker.require(is_name || entry.parse::<Cidr>().is_ok(), "egress.no_proxy", rule);
        }
    }
}

/// `example.com` for `*.Example.com`.
fn domain(entry: &str) -> String {
    entry.trim().trim_start_matches('*').trim_matches('.').to_ascii_lowercase()
}
