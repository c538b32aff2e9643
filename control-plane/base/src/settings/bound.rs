//! Updates the settings with the addresses that the process actually bound.

use super::{Settings, Sources};
use crate::one_host::{OneHost, host_address};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// The addresses that this process is listening on, with port 0 resolved to the assigned port.
#[derive(Debug, Clone, Copy)]
pub struct Bound {
    pub server: SocketAddr,
    /// The agent listener's address, or `None` if this process is not a gateway.
    pub link: Option<SocketAddr>,
}

impl Bound {
    /// Writes these addresses into `settings`, and infers the public URL if it is not configured.
    pub fn complete(&self, mut settings: Settings, sources: &Sources) -> Settings {
        settings.server.listen = self.server.to_string();
        if let Some(link) = self.link {
            settings.link.listen = link.to_string();
        }

        if !sources.is_set("server.public_url") {
            let host = OneHost::of(&settings);
            let kept = host.as_ref().and_then(OneHost::public_url);
            let tls = !settings.server.tls_cert.is_empty();
            let guess = || public_url(self.server, tls, host.and_then(|_| host_address()));
            settings.server.public_url = kept.unwrap_or_else(guess);
            settings.server.is_url_guessed = true;
        }
        settings
    }
}

/// Derives a URL from the listen address. A wildcard address is replaced by `external_ip`, or by
/// loopback if that is `None`.
fn public_url(bound: SocketAddr, tls: bool, outside: Option<IpAddr>) -> String {
    let scheme = if tls { "https" } else { "http" };
    let host = match bound.ip() {
        ip if ip.is_unspecified() => outside.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)),
        ip => ip,
    };
    format!("{scheme}://{}", SocketAddr::new(host, bound.port()))
}
