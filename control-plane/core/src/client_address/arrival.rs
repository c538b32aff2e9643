//! Decides what a request may do, based on how it reached the control plane.
//!
//! A client can forge headers, so they never grant access to data. They may allow plain HTTP,
//! because a client that forges them exposes only its own credentials.

use hyperverge_protocol::egress::Cidr;
use std::net::{IpAddr, SocketAddr};
use url::{Host, Url};

/// How a request reached the control plane.
#[derive(Debug, Clone)]
pub struct Arrival {
    /// The connection's remote address, in canonical form.
    pub peer: IpAddr,
    /// The connection's remote port, unless the request was made within this process.
    pub peer_port: Option<u16>,
    /// The connection's local address, in canonical form.
    pub local: SocketAddr,
    pub is_tls: bool,
    /// The `Host` header as an `http` URL, if it is valid.
    pub host: Option<Url>,
    /// Whether the request has a header that proxies add.
    pub is_forwarded: bool,
    /// Whether the request uses HTTP/1.0, as nginx does when it is configured to add no headers.
    pub is_http_1_0: bool,
}

/// The senders whose credentials are accepted over plain HTTP, besides this host.
#[derive(Debug, Clone, Default)]
pub struct PlainHttpPolicy {
    /// The proxies and networks that the operator lists.
    pub networks: Vec<Cidr>,
    /// The public URL, if a proxy terminates TLS for it.
    pub proxy_url: Option<Url>,
    /// The default gateway. In a container, the host's own requests arrive from this address.
    pub gateway: Option<IpAddr>,
}

impl Arrival {
    /// Returns `true` if a client on this host sent the request, without a proxy.
    pub fn is_direct_from_loopback(&self) -> bool {
        self.peer.is_loopback() && self.is_direct() && self.is_for_loopback()
    }

    /// Returns `true` if a client in one of `networks` sent the request, without a proxy.
    pub fn is_direct_from(&self, networks: &[Cidr]) -> bool {
        self.is_direct() && self.is_from(networks)
    }

    /// Returns `true` if the request is encrypted, stayed on this host, or came through the
    /// operator's proxy.
    pub fn may_carry_credentials(&self, policy: &PlainHttpPolicy) -> bool {
        self.is_tls
            || self.is_from_this_host(policy.gateway)
            || self.is_from(&policy.networks)
            || self.is_from_reverse_proxy(policy.proxy_url.as_ref())
    }

    /// Returns the HTTPS origin of the host and port that the client connected to.
    pub fn https_origin(&self) -> String {
        let Some(url) = &self.host else { return format!("https://{}", self.local) };
        format!("https://{}:{}", url.host_str().unwrap_or_default(), url.port().unwrap_or(80))
    }

    fn is_direct(&self) -> bool {
        !self.is_forwarded && !self.is_http_1_0
    }

    fn is_from(&self, networks: &[Cidr]) -> bool {
        networks.iter().any(|network| network.contains(self.peer))
    }

    /// Returns `true` if the `Host` header is `localhost` or a loopback address.
    pub fn is_for_loopback(&self) -> bool {
        self.host.as_ref().is_some_and(is_loopback_url)
    }

    fn is_from_this_host(&self, gateway: Option<IpAddr>) -> bool {
        // A container runtime can forward remote clients from either address, so the client must
        // also have connected to an address that doesn't leave the host.
        let is_own_address = self.peer == self.local.ip();
        let is_for_own_address = self.host.as_ref().and_then(host_ip) == Some(self.local.ip());
        self.peer.is_loopback()
            || (is_own_address && is_for_own_address)
            || ((is_own_address || gateway == Some(self.peer)) && self.is_for_loopback())
    }

    /// Recognises a reverse proxy that isn't listed. A forward proxy adds the same headers, but its
    /// clients request the control plane's own port.
    fn is_from_reverse_proxy(&self, proxy_url: Option<&Url>) -> bool {
        let Some(host) = &self.host else { return false };
        if self.is_forwarded {
            return proxy_url.is_some() || host.port_or_known_default() != Some(self.local.port());
        }
        proxy_url.is_some_and(|url| url.host() == host.host() && url.port() == host.port())
    }
}

/// Returns `true` if the URL's host is `localhost` or a loopback address.
pub fn is_loopback_url(url: &Url) -> bool {
    url.domain() == Some("localhost") || host_ip(url).is_some_and(|address| address.is_loopback())
}

fn host_ip(url: &Url) -> Option<IpAddr> {
    match url.host()? {
        Host::Domain(_) => None,
        Host::Ipv4(address) => Some(address.into()),
        Host::Ipv6(address) => Some(address.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arrival(peer: &str, host: &str, is_forwarded: bool) -> Arrival {
        Arrival {
            peer: peer.parse().expect("an address"),
            peer_port: None,
            local: SocketAddr::from(([172, 17, 0, 2], 4000)),
            is_tls: false,
            host: format!("http://{host}").parse().ok(),
            is_forwarded,
            is_http_1_0: false,
        }
    }

    #[test]
    fn plain_http_carries_credentials_only_on_this_host_or_through_a_proxy() {
        let policy = PlainHttpPolicy {
            networks: vec!["10.0.0.0/8".parse().unwrap()],
            proxy_url: None,
            gateway: "172.17.0.1".parse().ok(),
        };
        for (peer, host, is_forwarded, expected) in [
            ("127.0.0.1", "a.example", true, true),
            ("172.17.0.1", "localhost:4000", false, true),
            ("172.17.0.2", "172.17.0.2:4000", false, true),
            ("10.1.1.1", "a.example:4000", false, true),
            ("192.0.2.1", "a.example", true, true),
            ("172.17.0.1", "a.example:4000", false, false),
            ("172.17.0.2", "a.example:4000", false, false),
            ("192.0.2.1", "localhost:4000", false, false),
            ("192.0.2.1", "a.example", false, false),
            ("192.0.2.1", "a.example:4000", true, false),
        ] {
            let is_allowed = arrival(peer, host, is_forwarded).may_carry_credentials(&policy);
            assert_eq!(is_allowed, expected, "{peer} to {host}");
        }
    }

    #[test]
    fn tls_proxy_is_recognised_by_its_headers_or_its_host() {
        let proxy_url = "https://a.example".parse().ok();
        let policy = PlainHttpPolicy { proxy_url, ..PlainHttpPolicy::default() };
        let is_allowed = |host, is_forwarded| {
            arrival("192.0.2.1", host, is_forwarded).may_carry_credentials(&policy)
        };
        assert!(is_allowed("a.example", false) && is_allowed("upstream:4000", true));
        assert!(!is_allowed("a.example:4000", false));
    }

    #[test]
    fn any_sign_of_a_proxy_makes_a_loopback_request_indirect() {
        let direct = arrival("::1", "[::1]:4000", false);
        assert!(direct.is_direct_from_loopback());
        for indirect in [
            Arrival { is_http_1_0: true, ..direct },
            arrival("::1", "localhost", true),
            arrival("::1", "a.example", false),
            arrival("172.17.0.1", "localhost", false),
        ] {
            assert!(!indirect.is_direct_from_loopback(), "{indirect:?}");
        }
    }
}
