//! `[egress]`: where the control plane's own requests may go, and by which way.

use super::Secret;
use super::check::Checker;
use hyperverge_protocol::egress::{Proxy, ProxyScheme, no_proxy, parse_proxy};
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
    pub fn parsed_proxy(&self) -> Result<Option<Proxy>, InvalidProxyUrl> {
        let url = self.proxy.expose().trim();
        if url.is_empty() {
            return Ok(None);
        }
        let proxy = parse_proxy(url).ok().filter(|proxy| proxy.scheme != ProxyScheme::Socks5);
        proxy.map(Some).ok_or(InvalidProxyUrl)
    }

    /// Whether `no_proxy` lists the host, a domain above it, or one of its addresses.
    pub fn is_direct(&self, host: &str, addresses: &[IpAddr]) -> bool {
        no_proxy::lists(&self.no_proxy, host, addresses)
    }

    pub(super) fn check(&self, checker: &mut Checker<'_>) {
        checker.networks(&self.allow, "egress.allow");
        checker.networks(&self.subscribers, "egress.subscribers");
        checker.judge(self.parsed_proxy(), "egress.proxy");
        for entry in &self.no_proxy {
            let rule = format!("entry {entry:?} must be a domain, an address or a network");
            checker.require(no_proxy::is_entry(entry), "egress.no_proxy", rule);
        }
    }
}

/// The `egress.proxy` setting is not the URL of an HTTP proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "must be http:// or https:// with a host and a port, such as \
     http://user:password@proxy.example.com:3128"
)]
pub struct InvalidProxyUrl;
