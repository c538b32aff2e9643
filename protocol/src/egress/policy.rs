//! The per-host policy that determines which destinations may be connected to.

use super::address;
use super::cidr::Cidr;
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use url::{Host, Url};

/// The destinations allowed in addition to the public internet. This is the `[egress]` section of
/// each binary's configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct EgressPolicy {
    /// Non-public networks to allow, e.g. `["10.0.0.0/8", "::1"]`.
    pub allow: Vec<Cidr>,
}

/// The reason a destination was rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EgressViolation {
    #[error("{0} is a cloud metadata address, which is always blocked")]
    Metadata(IpAddr),
    #[error("{0} is a cloud metadata host name, which is always blocked")]
    MetadataName(String),
    #[error("{0} is not a public address; add it to [egress] allow to permit connections")]
    NotPublic(IpAddr),
}

/// A URL host that has passed the checks that need no DNS lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Destination {
    /// The allowed addresses of an IP literal or `localhost`.
    Addresses(Vec<IpAddr>),
    /// A domain name. The caller must resolve it and check every resulting address.
    Name(String),
}

impl EgressPolicy {
    /// Returns a policy that allows everything except metadata addresses, for servers configured by
    /// the operator.
    pub fn allow_all() -> Self {
        Self { allow: ["0.0.0.0/0", "::/0"].iter().filter_map(|cidr| cidr.parse().ok()).collect() }
    }

    /// Checks whether connecting to `address` is allowed.
    ///
    /// Metadata addresses are always rejected. Other addresses must be public or listed in `allow`.
    pub fn check_address(&self, address: IpAddr) -> Result<(), EgressViolation> {
        if address::is_metadata(address) {
            return Err(EgressViolation::Metadata(address));
        }
        if address::is_public(address) || self.allow.iter().any(|net| net.contains(address)) {
            return Ok(());
        }
        Err(EgressViolation::NotPublic(address))
    }

    /// Checks every address that a name resolved to, and fails if any is not allowed.
    ///
    /// A mix of public and internal addresses indicates an attack or a misconfiguration, and the
    /// result must not depend on the order of the DNS records.
    pub fn check_addresses(&self, addresses: &[IpAddr]) -> Result<(), EgressViolation> {
        addresses.iter().try_for_each(|address| self.check_address(*address))
    }

    /// Checks the host of a URL returned by [`super::parse_url`].
    ///
    /// `localhost` and its subdomains are never looked up (RFC 6761). They map to whichever of the
    /// two loopback addresses the policy allows.
    pub fn check_url_host(&self, url: &Url) -> Result<Destination, EgressViolation> {
        let check_literal = |address: IpAddr| {
            self.check_address(address).map(|()| Destination::Addresses(vec![address]))
        };
        match url.host() {
            Some(Host::Ipv4(address)) => check_literal(IpAddr::V4(address)),
            Some(Host::Ipv6(address)) => check_literal(IpAddr::V6(address)),
            Some(Host::Domain(name)) if address::is_metadata_name(name) => {
                Err(EgressViolation::MetadataName(name.to_owned()))
            }
            Some(Host::Domain(name)) if is_localhost(name) => self.check_localhost(),
            Some(Host::Domain(name)) => Ok(Destination::Name(name.to_owned())),
            None => Ok(Destination::Name(String::new())),
        }
    }

    fn check_localhost(&self) -> Result<Destination, EgressViolation> {
        let v4 = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let loopbacks = [IpAddr::V6(Ipv6Addr::LOCALHOST), v4];
        let allowed_addresses: Vec<IpAddr> =
            loopbacks.into_iter().filter(|ip| self.check_address(*ip).is_ok()).collect();
        if allowed_addresses.is_empty() {
            Err(EgressViolation::NotPublic(v4))
        } else {
            Ok(Destination::Addresses(allowed_addresses))
        }
    }
}

fn is_localhost(name: &str) -> bool {
    let name = name.strip_suffix('.').unwrap_or(name);
    name == "localhost" || name.ends_with(".localhost")
}
