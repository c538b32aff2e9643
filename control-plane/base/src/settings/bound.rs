//! The addresses on which a process really listens.

use super::{Settings, Sources};
use crate::one_host::{OneHost, host_address};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Where this process listens. If the port is 0 in the settings, this has the one that was picked.
#[derive(Debug, Clone, Copy)]
pub struct Bound {
    pub server: SocketAddr,
    /// `None` without the role `gateway`.
    pub link: Option<SocketAddr>,
}

impl Bound {
    /// Returns `settings` with these addresses, and with the public URL that follows from them,
    /// unless one is set.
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

/// `outside` stands for a listener on all addresses. Without it, loopback does.
fn public_url(bound: SocketAddr, tls: bool, outside: Option<IpAddr>) -> String {
    let scheme = if tls { "https" } else { "http" };
    let host = match bound.ip() {
        ip if ip.is_unspecified() => outside.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)),
        ip => ip,
    };
    format!("{scheme}://{}", SocketAddr::new(host, bound.port()))
}
